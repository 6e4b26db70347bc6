// Databases: a connection for each database of one server. A SELECT inside a pipeline could fail,
// and the commands behind it would then change the wrong database. One thread.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/status.h"
#include "ctl/frame/connection.h"
#include "ctl/frame/info.h"
#include "migration/key_walks.h"

namespace cartwheel::ctl {

using Command = OwnedCommand;

class Databases {
 public:
  // Runs on each new connection, before its SELECT.
  using Prepare = std::function<Result<void>(Connection*)>;

  // `timeout_ms` is for Connection::Open.
  explicit Databases(Endpoint endpoint, Prepare prepare = {},
                     std::optional<int64_t> timeout_ms = {})
      : endpoint_(std::move(endpoint)), prepare_(std::move(prepare)), timeout_ms_(timeout_ms) {}

  const Endpoint& endpoint() const { return endpoint_; }
  // Opens the connection if there is none. It lasts until Close.
  Result<Connection*> In(uint32_t db);
  // A further connection, which belongs to the caller.
  Result<std::unique_ptr<Connection>> OpenAnother(uint32_t db) const;
  void Close() { connections_.clear(); }

 private:
  Endpoint endpoint_;
  Prepare prepare_;
  std::optional<int64_t> timeout_ms_;
  std::map<uint32_t, std::unique_ptr<Connection>> connections_;
};

void SendCommand(const Command& command, Connection* connection);
// Sends all commands at once, and returns their replies. Some of those may be errors.
Result<std::vector<Reply>> Pipeline(const std::vector<Command>& commands, Connection* connection);
RunCommands RunnerOf(Connection* connection);
// Asks SCAN, because DBSIZE and INFO are only estimates on some servers.
Result<bool> HasKeys(const RunCommands& run);

}  // namespace cartwheel::ctl
