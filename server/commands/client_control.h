// The subcommands of CLIENT that act on connections: KILL, PAUSE, REPLY, UNBLOCK. Their rows are in
// server/commands/client.cc.
#pragma once

#include "server/execution/command.h"

namespace cartwheel {

void ClientKillCommand(Call& call);
void ClientPauseCommand(Call& call);
void ClientUnpauseCommand(Call& call);
void ClientReplyCommand(Call& call);
void ClientUnblockCommand(Call& call);

}  // namespace cartwheel
