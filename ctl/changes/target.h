// Target: the Redis or Valkey that an export writes to. The main thread.
//
// While an export runs, one key of the target's last database has its place. Each step changes
// that key in the same transaction. So no step runs twice, whichever side fails.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/status.h"
#include "ctl/changes/records.h"
#include "ctl/frame/connection.h"
#include "values/rdb/rdb_format.h"

namespace cartwheel::ctl {

// ErrorCode::kIo means that the connection has failed, or that the target is loading.
class Target {
 public:
  // It refuses a server that cannot be a target.
  static Result<Target> Open(const Endpoint& endpoint);

  RdbFamily family() const { return family_; }
  // As of Open or CountKeys.
  uint64_t keys() const { return keys_; }
  Result<void> CountKeys();
  // Nothing if no export has left a place. It is empty while the snapshot is unfinished.
  const std::optional<std::string>& place() const { return place_; }

  // Replaces all keys. It first checks that the target has the snapshot's databases and types.
  Result<void> WriteSnapshot(const RdbSource& rdb, const std::function<void()>& on_key);
  Result<void> WriteStep(RdbSource rdb, const std::string& place);
  Result<void> DropPlace();
  void Ping() { (void)server_->Call({"PING"}); }

 private:
  Target() = default;
  Result<void> CheckFit(RdbSource rdb, const std::function<void()>& on_key);
  Result<void> Send(uint32_t db, const std::vector<std::string>& words);
  // Returns the last reply. An error reply is an error.
  Result<Reply> Collect();
  Result<void> SetPlace(const std::string& place);
  std::unexpected<Status> Refusal(const std::string& subject, const std::string& reply) const;

  std::unique_ptr<Connection> server_;
  RdbFamily family_ = RdbFamily::kRedis;
  uint64_t keys_ = 0;
  uint32_t last_db_ = 0;
  std::optional<std::string> place_;
  std::optional<uint32_t> db_;       // of the connection
  std::vector<std::string> sent_;    // describes the commands that await replies
  std::vector<std::string> queued_;  // and those of the open transaction
};

}  // namespace cartwheel::ctl
