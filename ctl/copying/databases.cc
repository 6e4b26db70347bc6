#include "ctl/copying/databases.h"

#include <fmt/format.h>

namespace cartwheel::ctl {

Result<Connection*> Databases::In(uint32_t db) {
  if (const auto found = connections_.find(db); found != connections_.end()) {
    return found->second.get();
  }
  return OpenAnother(db).transform([&](std::unique_ptr<Connection> opened) {
    return (connections_[db] = std::move(opened)).get();
  });
}

Result<std::unique_ptr<Connection>> Databases::OpenAnother(uint32_t db) const {
  auto connection = Connection::Open(endpoint_, timeout_ms_);
  if (!connection) return connection;
  if (prepare_) {
    if (auto ready = prepare_(connection->get()); !ready) return std::unexpected(ready.error());
  }
  if (db == 0) return connection;
  if (auto selected = (*connection)->Call({"SELECT", std::to_string(db)}); !selected) {
    return Error(selected.error().code,
                 fmt::format("cannot use database {}: {}", db, selected.error().message));
  }
  return connection;
}

void SendCommand(const Command& command, Connection* connection) {
  connection->Send(std::vector<std::string_view>(command.begin(), command.end()));
}

Result<std::vector<Reply>> Pipeline(const std::vector<Command>& commands, Connection* connection) {
  for (const Command& command : commands) SendCommand(command, connection);
  std::vector<Reply> replies;
  while (replies.size() < commands.size()) {
    auto reply = connection->Receive();
    if (!reply) return std::unexpected(reply.error());
    replies.push_back(*std::move(reply));
  }
  return replies;
}

RunCommands RunnerOf(Connection* connection) {
  return
      [connection](const std::vector<Command>& commands) { return Pipeline(commands, connection); };
}

Result<bool> HasKeys(const RunCommands& run) {
  bool has_keys = false;
  const auto scanned = ScanKeys(run, [&has_keys](const KeyPage& page) -> Result<void> {
    has_keys = !page.empty();
    if (has_keys) return Error(ErrorCode::kTooMany, "one key is enough");
    return {};
  });
  if (scanned || has_keys) return has_keys;
  return std::unexpected(scanned.error());
}

}  // namespace cartwheel::ctl
