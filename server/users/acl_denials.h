// Denials: the errors for a command that its user may not run, in Redis's words, and their entries
// in ACL LOG. A denial rests on the command's words alone, so it tells nothing about any key.
#pragma once

#include <span>
#include <string>
#include <string_view>

#include "base/clock.h"
#include "commands/execution.h"
#include "server/counters/server_counters.h"
#include "server/options/options.h"
#include "server/session/session.h"
#include "server/users/acl_log.h"
#include "server/users/rules/acl_selector.h"

namespace cartwheel {

class Denials {
 public:
  Denials(const Options* options, const Now* now, ServerCounters* counters)
      : options_(options), now_(now), counters_(counters) {}

  // These return an error line without the '-', or an empty string if the command may run.
  std::string DenyCommand(const Session& session, const Command& command,
                          std::span<const std::string_view> words);
  // For EXEC: the user's rights may have changed since the commands were queued.
  std::string DenyQueued(const Session& session);

  // A script's home has refused a command. The node of the client logs it, from the event.
  void LogScriptDenial(const Session& session, const KeyspaceEvent& event);
  void LogWrongPassword(const Session& session, std::string_view user);
  void LogUnknownCertificate(const Session& session, std::string_view name);

  AclLog& log() { return log_; }

 private:
  void LogDenial(const Session& session, const Denial& denial);
  void LogRefusal(const Session& session, std::string_view reason, std::string_view context,
                  std::string_view object, std::string_view user);

  const Options* options_;
  const Now* now_;
  ServerCounters* counters_;
  AclLog log_;
};

// For a script's home, which refuses the command.
ScriptDenial DenialInScript(const User& user, const Denial& denial);

// The reply of ACL DRYRUN.
std::string ExplainDenial(const User& user, const Denial& denial);

}  // namespace cartwheel
