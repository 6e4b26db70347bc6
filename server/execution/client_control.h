// The subcommands of CLIENT that act on connections: KILL, PAUSE, REPLY, UNBLOCK. Their rows are in
// server/commands/client.cc.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "server/execution/command.h"

namespace cartwheel {

enum class ClientType : uint8_t { kNormal, kMaster, kReplica, kPubSub };
std::optional<ClientType> ParseClientType(std::string_view word);
ClientType TypeOf(const Session& session);
void ReplyUnknownType(Call& call, std::string_view type);

// Closes the clients that fit, and returns their number. `current` is the one whose command is
// running, or nullptr. It still gets its reply.
int64_t CloseClients(Server* server, Session* current, const std::function<bool(Session&)>& fits);
// One line of CLIENT LIST, in Redis's fields.
std::string DescribeClient(const Session& session, const Server& server);

void ClientKillCommand(Call& call);
void ClientPauseCommand(Call& call);
void ClientUnpauseCommand(Call& call);
void ClientReplyCommand(Call& call);
void ClientUnblockCommand(Call& call);

}  // namespace cartwheel
