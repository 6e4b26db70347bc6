// Refusals: the reasons why a client's command may not run now. These functions read the server and
// the session, and change nothing. Errors are lines without the leading '-'.
#pragma once

#include <span>
#include <string>
#include <string_view>

#include "server/execution/server.h"
#include "server/session/session.h"
#include "server/table/command_table.h"

namespace cartwheel {

// Returns the error that refuses the command, or an empty string if it may run.
std::string WhyRefused(const Server& server, const Session& session, const Command& command,
                       std::span<const std::string_view> words);

// Whether the present CLIENT PAUSE holds the command up.
bool PauseApplies(const Server& server, const Session& session, const Command& command,
                  std::span<const std::string_view> words);
// Whether the command may store something, so that a late checkpoint holds it up.
bool MayStore(const Server& server, const Session& session, const Command& command,
              std::span<const std::string_view> words);

std::string UnknownCommandText(std::span<const std::string_view> words);

// A web page can make a browser send such a command. We close its connection without a reply.
bool IsHttp(std::string_view name);

// The checks of Pipeline::Dispatch, without their effects, for the commands on keys that follow an
// admitted one in a run. A command that fails ends the run, and Dispatch refuses or holds it.
class Admission {
 public:
  Admission(const Server& server, const Session& session);

  bool MayBeginNow(const Command& command, std::span<const std::string_view> words) const {
    return (!checks_user_ && !checks_node_) || Passes(command, words);
  }

 private:
  bool Passes(const Command& command, std::span<const std::string_view> words) const;

  const Server& server_;
  const Session& session_;
  // Without these, the checks would admit every such command.
  bool checks_user_;
  bool checks_node_;
  bool checks_only_level_ = false;  // of all that `checks_node_` stands for
};

}  // namespace cartwheel
