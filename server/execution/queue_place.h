// QueuePlace: a CallQueue's notes about one of its calls. The call carries them, so that the queue
// allocates nothing. Plain data.
#pragma once

#include <absl/container/inlined_vector.h>

#include <cstddef>
#include <cstdint>
#include <vector>

namespace cartwheel {

class Call;
class RunInFlight;

struct QueuePlace {
  Call* next = nullptr;
  // The run whose place the call holds, until that has finished. Or the run of the call's command:
  // such a call stands in no queue.
  RunInFlight* run = nullptr;
  uint32_t commands = 1;
  bool finished = false;
  bool ends_array = false;           // it is the last command of its EXEC
  bool waits = false;                // it holds up other calls on its keys
  bool at_home = false;              // it must run at its home, which keeps the order of the slot
  size_t held_bytes = 0;             // of its words and its buffered reply
  size_t reserved_bytes = 0;         // for the reply to a read that is in flight
  std::vector<uint64_t> key_hashes;  // of the keys that it holds up
  absl::InlinedVector<uint16_t, 4> slots;  // that it writes

  // Keeps the memory of the hashes.
  void Reset() {
    next = nullptr;
    run = nullptr;
    commands = 1;
    finished = ends_array = waits = at_home = false;
    held_bytes = reserved_bytes = 0;
    key_hashes.clear();
    slots.clear();
  }
};

}  // namespace cartwheel
