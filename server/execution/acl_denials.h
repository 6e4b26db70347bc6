// Denials: the errors for a command that its user may not run, in Redis's words, and their entries
// in ACL LOG. A denial rests on the command's words alone, so it tells nothing about any key.
#pragma once

#include <span>
#include <string>
#include <string_view>

#include "commands/execution.h"
#include "server/execution/acl_selector.h"
#include "server/process/server.h"

namespace cartwheel {

// These return an error line without the '-', or an empty string if the command may run.
std::string DenyCommand(Server* server, const Session& session, const Command& command,
                        std::span<const std::string_view> words);
// For EXEC: the user's rights may have changed since the command was queued.
std::string DenyQueued(Server* server, const Session& session, const QueuedCommand& queued);

// A script's home refuses the command. The node of the client logs it, from the event.
ScriptDenial DenialInScript(const Denial& denial);
void LogScriptDenial(Server* server, const Session& session, const KeyspaceEvent& event);

void LogWrongPassword(Server* server, const Session& session, std::string_view user);

// The reply of ACL DRYRUN.
std::string ExplainDenial(const Denial& denial);

}  // namespace cartwheel
