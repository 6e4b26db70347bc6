// CallBudget: under `maxmemory`, bounds the memory of all clients' unanswered commands. On a ring,
// these wait for the peers, and would take the room of keys. While the budget is used up, a client
// waits for its own commands, and then begins only a few. So it never waits for another client, and
// no command is refused. The loop's thread only.
#pragma once

#include <cstddef>
#include <cstdint>

#include "server/options/options.h"

namespace cartwheel {

class CallBudget {
 public:
  static constexpr size_t kFewCommands = 4;

  explicit CallBudget(const Options* options) : options_(*options) {}

  // The arguments and likely replies of one client's commands now take `bytes`.
  void Recount(size_t old_bytes, size_t bytes) { bytes_ = bytes_ - old_bytes + bytes; }
  // `operations` is the number that the core has not answered.
  bool IsUsedUp(size_t operations) const {
    if (!options_.BoundsProcess()) return false;
    const uint64_t most = options_.budgets().Calls();
    return bytes_ >= most || operations * kOperationBytes >= most;
  }

 private:
  static constexpr size_t kOperationBytes = 4 << 10;  // its call, and its state in the core

  const Options& options_;
  size_t bytes_ = 0;
};

}  // namespace cartwheel
