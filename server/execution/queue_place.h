// QueuePlace: a CallQueue's notes about one of its calls. The call carries them, so that the queue
// allocates nothing. Plain data.
#pragma once

#include <absl/container/inlined_vector.h>

#include <cstddef>
#include <cstdint>
#include <utility>
#include <vector>

namespace cartwheel {

class Call;
class RunInFlight;

// Counts of the commands that hold up others (server/pipeline/key_order.h).
struct ClaimCounts {
  uint32_t readers = 0;
  uint32_t writers = 0;
  uint32_t slot_writers = 0;      // those writers whose slots are known
  uint32_t all_keys_readers = 0;  // like SCAN
  uint32_t all_keys_writers = 0;  // includes all scripts
  uint32_t slot_scripts = 0;      // those whose slot is known

  uint32_t all() const { return readers + writers; }
  void Subtract(const ClaimCounts& some) {
    readers -= some.readers;
    writers -= some.writers;
    slot_writers -= some.slot_writers;
    all_keys_readers -= some.all_keys_readers;
    all_keys_writers -= some.all_keys_writers;
    slot_scripts -= some.slot_scripts;
  }
};

struct QueuePlace {
  Call* next = nullptr;
  // The run whose place the call holds, until that has finished. Or the run of the call's command:
  // such a call stands in no queue.
  RunInFlight* run = nullptr;
  uint64_t number = 0;  // rises along the queue
  uint32_t commands = 1;
  uint32_t reads = 1;  // of those, if it has reserved_bytes
  bool finished = false;
  bool ends_array = false;  // it is the last command of its EXEC
  bool waits = false;       // it holds up other calls on its keys
  bool at_home = false;     // it must run at its home, which keeps the order of the slot
  bool binds =
      false;  // it may be repeated, and no other command of its strict database may pass it
  uint8_t write_kinds = 0;    // that it has claimed (cluster/api/write_kind.h)
  size_t budget_bytes = 0;    // of the ReadBudget
  size_t held_bytes = 0;      // of its words and its buffered reply
  size_t reserved_bytes = 0;  // for the reply to a read that is in flight
  ClaimCounts claims;
  std::vector<uint64_t> key_hashes;  // of the keys that it holds up; the lowest bit: it writes them
  // The slots that it writes, and whether their homes keep the order of those writes.
  absl::InlinedVector<std::pair<uint16_t, bool>, 4> slots;

  // Keeps the memory of the hashes.
  void Reset() {
    next = nullptr;
    run = nullptr;
    commands = reads = 1;
    finished = ends_array = waits = at_home = binds = false;
    budget_bytes = held_bytes = reserved_bytes = 0;
    write_kinds = 0;
    claims = {};
    key_hashes.clear();
    slots.clear();
  }
};

}  // namespace cartwheel
