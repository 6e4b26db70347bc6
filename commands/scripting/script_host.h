// ScriptHost: what the server lends to the scripts of its node. Each function answers at once.
// Simulations and unit tests have no host. The loop's thread.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string_view>

#include "base/work_meter.h"
#include "commands/execution.h"
#include "protocol/reply_writer.h"

namespace cartwheel {

class ScriptHost {
 public:
  virtual ~ScriptHost() = default;

  // The reply of PUBLISH or SPUBLISH.
  virtual int64_t CountReceivers(bool sharded, std::string_view channel, WorkMeter* meter) = 0;
  // The time that TIME shows to a client, in microseconds.
  virtual int64_t TimeUs() = 0;
  virtual bool StaysTogether(uint32_t db) = 0;
  // The command that a script means by this name. Nothing if `rename-command` took the name away.
  virtual std::optional<std::string_view> RealName(std::string_view spoken) = 0;
  // Nothing if a user with these rights may run the command in the database.
  virtual std::optional<ScriptDenial> Deny(std::string_view rights,
                                           std::span<const std::string_view> words,
                                           uint32_t db) = 0;
  // Runs a command of the server, such as INFO. Returns false if that command would have to wait.
  virtual bool Run(std::span<const std::string_view> words, uint32_t db, ReplyWriter reply) = 0;
};

}  // namespace cartwheel
