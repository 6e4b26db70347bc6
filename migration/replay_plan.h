// Turns a command of a Redis's stream into steps for the ring. Most commands
// run as they are. Where that is not surely right, a follower fetches the keys from its source
// instead. A load from a file has no source, and runs the words of such a step. Pure functions.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "migration/command_stream.h"
#include "migration/held_deadline.h"
#include "migration/replay_effect.h"
#include "protocol/reply_parser.h"

namespace cartwheel {

struct PlannedStep {
  enum class Kind : uint8_t {
    kRun,
    kFetch,
    kMove,  // `words` pop from the first key, and `push` puts that element into the second
  };

  Kind kind = Kind::kRun;
  uint64_t offset = 0;
  std::vector<DbKey> keys;  // all that it reads or writes; only kFetch has several databases
  OwnedCommand words;
  std::string push = {};
  HeldKinds holds = {};
  EffectCheck effect = {};
};

// A replay needs held deadlines, unless the ring's clock stands for it.
enum class Deadlines : uint8_t { kHeld, kTrue };

// `keys` are the command's, at least one. `is_spread` describes its database in the ring.
void PlanCommand(StreamCommand command, const std::vector<std::string>& keys, bool is_spread,
                 std::vector<PlannedStep>* steps, Deadlines deadlines = Deadlines::kHeld);

// The error in the reply to a step, or nullptr if it has none that Redis would not have given.
const Reply* RefusalIn(const Reply& reply);

// Makes a command on libraries or scripts one that may run twice.
OwnedCommand RepeatableForm(OwnedCommand words);

}  // namespace cartwheel
