// Ring: the connections of an import to the ring. If its node is away, it takes another member. If
// the ring cannot serve, it tries again until its patience ends. It stays within one site, because
// another may lack its last writes. The main thread.
//
// A write waits for its reply without a deadline. A node that stands still runs its clients'
// commands when it wakes up, so giving up on it could let an old write overtake a new one.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "base/status.h"
#include "ctl/copying/databases.h"
#include "ctl/frame/console.h"
#include "migration/loader.h"

namespace cartwheel::ctl {

class Ring {
 public:
  // Its connections carry `client_name`. A tool that only reads may give up on a node after
  // `silence_ms`.
  Ring(const Endpoint& endpoint, std::string client_name, int64_t patience_ms, Console* console,
       int64_t silence_ms = 0);
  // Fails at once if the node is away, or is no Cartwheel.
  Result<void> Open();

  // From now on, the ring counts all writes of these connections as those of this import.
  void WriteAs(std::string import);
  // The node in use, and then those to try if it fails.
  std::vector<Endpoint> Candidates() const;

  int64_t patience_ms() const { return patience_ms_; }
  uint32_t last_db() const { return last_db_; }
  int64_t replica_timeout_ms() const { return replica_timeout_ms_; }
  bool IsSpread(uint32_t db) const;
  bool evicts() const { return evicts_; }

  // For a pipeline of the caller. It lasts until the next call of a method other than In.
  Result<Connection*> In(uint32_t db) { return node_.In(db); }
  // Call it after a failure with `why`. It pauses, and then finds a node that serves.
  Result<void> Recover(std::string_view why);
  // The next failure begins a new wait.
  void NoteServed() { failing_since_ms_.reset(); }
  // Afterwards, no earlier command of a client with this name can still begin.
  void Fence();

  // For commands that may run twice. No reply is a failure of the ring, but some may be errors.
  Result<std::vector<Reply>> Run(uint32_t db, const std::vector<Command>& commands);
  RunCommands RunnerIn(uint32_t db) { return std::bind_front(&Ring::Run, this, db); }
  // The same for one command. An error reply is an error.
  Result<Reply> Call(uint32_t db, const Command& command);
  // Whether every member of the site is up. Until the next call, was_whole() repeats the answer.
  bool IsWhole();
  bool was_whole() const { return was_whole_; }
  // Deletes the keys with all versions that any replica has. Returns false if one was away.
  bool Purge(uint32_t db, const std::vector<std::string>& keys);

  struct LoadHooks {
    std::optional<uint32_t> into_db;
    std::function<Result<void>(const Loader&)> on_progress;  // its error ends the load
    // Gets each key of the file that had a write with an unknown outcome.
    std::set<DbKey>* doubted = nullptr;
  };
  Result<LoadCounts> Load(RdbSource source, LoadOptions options, const LoadHooks& hooks);

 private:
  class Loading;

  Databases NodeAt(const Endpoint& endpoint) const;
  Result<void> ReadMembers();
  int64_t ReadOption(std::string_view name, int64_t otherwise);

  Endpoint first_;
  std::string client_name_;
  std::string import_;
  int64_t patience_ms_;
  int64_t silence_ms_;
  Console* console_;
  Databases node_;
  std::unique_ptr<Connection> loader_node_;  // a Loader selects its databases itself
  std::vector<Endpoint> live_members_;
  bool was_whole_ = true;
  uint32_t last_db_ = 0;
  int64_t replica_timeout_ms_ = 0;
  std::string together_;
  bool evicts_ = false;
  std::optional<int64_t> failing_since_ms_;
};

}  // namespace cartwheel::ctl
