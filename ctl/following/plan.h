// Turns a command of the source's stream into steps for the ring. Most commands run as they are.
// Where that is not surely right, the step fetches its keys from the source instead. No I/O.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "ctl/copying/databases.h"
#include "ctl/following/link.h"

namespace cartwheel::ctl {

struct PlannedStep {
  enum class Kind : uint8_t {
    kRun,
    kFetch,
    kMove,  // `words` pop from the first key, and `push` puts that element into the second
  };

  Kind kind = Kind::kRun;
  uint64_t offset = 0;
  std::vector<DbKey> keys;  // all that it reads or writes; only kFetch has several databases
  Command words;
  std::string push = {};
  bool holds_key = false;  // it writes a held deadline
  bool holds_field = false;
};

// `keys` are the command's, at least one. `is_spread` describes its database in the ring.
void PlanCommand(StreamCommand command, const std::vector<std::string>& keys, bool is_spread,
                 std::vector<PlannedStep>* steps);

// Makes a command on libraries or scripts one that may run twice.
Command RepeatableForm(Command words);

}  // namespace cartwheel::ctl
