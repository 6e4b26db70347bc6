// Readings: the sources of one report, such as an INFO or a scrape. It asks each costly source at
// most once, and only if a row needs it. The loop's thread only.
#pragma once

#include <sys/resource.h>

#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>
#include <string>

#include "cluster/api/health.h"
#include "server/execution/server.h"

namespace cartwheel {

bool ServesNoDatabase(const Options& options, const Health& health);
// The core's judgement, with what only the process knows.
Health HealthOf(const Server& server);
// The members other than that master. There are none in `cluster` mode, where all are masters.
std::vector<const Member*> ReplicasBeside(const Server& server, NodeId master);
// The live ones beside this node, which INFO shows as its replicas.
std::vector<const Member*> LiveReplicas(const Server& server);
// The keys of which this node stores a value.
uint64_t StoredKeys(const Server& server);
IndexTotals IndexTotalsOf(const Server& server);
// Gives those to the core, which tells the peers.
void TellTotals(Server* server);
// 0 without imports.
uint64_t LongestImportSilenceMs(const Server& server);
// The age of each follower's last step, by its name.
std::map<std::string, int64_t> FollowerLagsMs(const Server& server);
// The time that TIME shows to clients and scripts: this node's clock, with the ring's correction.
int64_t ShownTimeUs(const Server& server);
// If a sample is due, gives this node's usage to the core, and logs that of all members.
void NoteUsage(Server* server);

class Readings {
 public:
  struct ClientTotals {
    uint64_t largest_input = 0;
    uint64_t largest_output = 0;
    uint64_t blocked = 0;
    uint64_t subscribed = 0;
    uint64_t watching = 0;
    uint64_t bytes = 0;
  };

  explicit Readings(const Server& source)
      : server(source), core(source.node->status().counters()), engine(source.engine->stats()) {}

  const ProcessMemory& memory();
  uint64_t peak_bytes() { return std::max(memory().peak_resident, memory().allocated); }
  const ClientTotals& clients();
  const Health& health();
  const rusage& usage();

  const Server& server;
  const StatusCounters& core;
  const EngineStats engine;

 private:
  std::optional<ProcessMemory> memory_;
  std::optional<ClientTotals> clients_;
  std::optional<Health> health_;
  std::optional<rusage> usage_;
};

}  // namespace cartwheel
