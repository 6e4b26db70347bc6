// Source: the server or the Redis Cluster from which an import reads, as it was at one moment.
// A shard is one master with its slots. A single server is one shard. Any thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/status.h"
#include "ctl/copying/standing.h"
#include "ctl/frame/endpoint.h"

namespace cartwheel::ctl {

// Which databases an import takes, and where it puts them.
struct DatabaseChoice {
  std::optional<uint32_t> only;
  std::optional<uint32_t> into;  // needs `only`

  bool Takes(uint32_t db) const { return !only || *only == db; }
  uint32_t Target(uint32_t db) const { return into.value_or(db); }
};

uint16_t ClusterSlotOf(std::string_view key);
// Whether this text of INFO is that of a Sentinel.
bool IsSentinel(std::string_view info);

struct Source {
  struct Shard {
    Endpoint endpoint;
    std::map<uint32_t, uint64_t> keys;  // their number in each database, as INFO says
    Standing standing = {};

    // The same, and also the databases in which only SCAN finds keys. Their number is 0.
    Result<std::map<uint32_t, uint64_t>> FindDatabases() const;
  };

  // Asks `endpoint`, or any node of `earlier` if that fails. While a cluster moves slots, a copy
  // could miss keys. So this then fails with ErrorCode::kIo, as for a server that is away.
  static Result<Source> Discover(const Endpoint& endpoint, const Source* earlier = nullptr);

  bool is_cluster() const { return !shard_of_slot.empty(); }
  size_t ShardOf(std::string_view key) const {
    return is_cluster() ? shard_of_slot[ClusterSlotOf(key)] : 0;
  }
  uint64_t CountKeys(const DatabaseChoice& choice) const;

  std::vector<Shard> shards;  // in the order of their first slots
  std::vector<uint16_t> shard_of_slot;
  // It changes whenever a slot gets another master. It is empty for a single server.
  std::string layout;
  bool is_sentinel = false;  // it has no keys then: see ctl/copying/sentinels.h
};

}  // namespace cartwheel::ctl
