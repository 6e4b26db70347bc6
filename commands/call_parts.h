// CallParts divides a transaction across slots into one call for each slot, and joins their
// outcomes to that of the whole (docs/internals/across.md). It runs nothing.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string_view>
#include <vector>

#include "base/bytes.h"
#include "commands/program_call.h"
#include "storage/position.h"

namespace cartwheel {

// Whether the command is the same as one such command for each of its keys, as MSET and DEL are.
bool GoesKeyByKey(const ProgramCall::Command& command);

class CallParts {
 public:
  struct Part {
    uint16_t slot = 0;
    Bytes call = {};  // a transaction
    size_t commands = 0;
    ProgramOutcome outcome = {};

    // Otherwise a watched key has changed, or the call was refused. `outcome` then says so.
    bool HasRun() const { return !outcome.ends.empty() || outcome.reply.empty(); }
    bool HasAllReplies() const;
  };

  // Returns nothing if a command has keys in several slots, and does not go key by key.
  // A command without keys joins the slot of the first key. A PUBLISH joins no part.
  static std::optional<CallParts> Split(const ProgramCall& call, const KeyPlacement& placement);

  std::span<Part> parts() { return parts_; }
  std::span<const Part> parts() const { return parts_; }
  bool publishes() const { return !messages_.empty(); }
  // Each part must have all its replies. This takes the outcomes away. The result has the messages,
  // and each PUBLISH replies 0.
  ProgramOutcome Join();

 private:
  enum class Joint : uint8_t { kWhole, kOk, kArray, kSum };
  // One of the call's commands. Its pieces follow each other in `pieces_`.
  struct Command {
    Joint joint;
    size_t pieces;
  };

  static Joint JointOf(const ProgramCall::Command& command);
  static void JoinReplies(Joint joint, std::span<const std::string_view> replies, std::string* out);

  std::vector<Part> parts_;
  std::vector<Command> commands_;
  std::vector<uint32_t> pieces_;  // the part of each
  std::vector<ScriptMessage> messages_;
};

}  // namespace cartwheel
