// The option `sentinel-port`: the commands that its clients have, and the replies that differ from
// those of a data port. The loop's thread only.
#pragma once

#include <span>
#include <string>
#include <string_view>

#include "protocol/reply_writer.h"
#include "server/execution/server.h"
#include "server/table/command_table.h"

namespace cartwheel {

// All other commands and subcommands are unknown at that port.
bool SentinelKnows(const Command& command);

// Returns the error that refuses a known command, or an empty string if it may run.
std::string WhySentinelRefuses(const Server& server, const Session& session,
                               const Command& command);

// Strangers may read this text. So it names no file, and says nothing about the data.
std::string SentinelInfo(const Server& server, const Session& session,
                         std::span<const std::string_view> sections);
void WriteSentinelRole(const Options& options, ReplyWriter* reply);

}  // namespace cartwheel
