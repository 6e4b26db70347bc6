// UnsyncedWrites: writes of a connection that WAIT has not found on all replicas yet, or WAITAOF on
// all disks. It has the names of some keys, and only the slots of other writes, so its size is
// bounded. The loop's thread only.
#pragma once

#include <bitset>
#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "cluster/api/types.h"
#include "commands/command_row.h"
#include "storage/position.h"

namespace cartwheel {

class UnsyncedWrites {
 public:
  // Notes a command that may write, and whose reply waits for `w` nodes.
  void Note(const KeyPlacement& placement, const CommandRow& command, uint32_t db,
            std::span<const std::string_view> words, uint8_t w);
  // The same for a command on one key, and for a script. Past the bound they note only the slot.
  void NoteKey(const KeyName& key, uint16_t slot, uint8_t w);
  void NoteSlot(uint16_t slot, uint8_t w);
  // Takes Layouts::epoch. A write that has waited for a new layout may lie in any slot.
  void FollowLayouts(uint64_t epoch) {
    if (std::exchange(layout_epoch_, epoch) != epoch && slots_ != nullptr) ChangeSlots().set();
  }
  // A fallback has stood in for a replica.
  void NoteSloppy() { sloppy_ = true; }
  // Adds the notes of later writes, which have followed the same layouts.
  void Add(const KeyPlacement& placement, const UnsyncedWrites& later);
  // Forgets the notes, but not that the connection has written.
  void Clear();
  // All writes so far have this many copies.
  void NoteSynced(const KeyPlacement& placement, uint8_t copies);

  // Whether the connection has written since the last call.
  bool TakeHasWritten() { return std::exchange(has_written_, false); }

  std::vector<Key> Keys() const;
  std::vector<uint16_t> Slots() const;
  // Each acknowledged write has reached at least this many nodes.
  uint8_t least_w() const { return least_w_; }
  bool sloppy() const { return sloppy_; }
  // The writes that Slots() stands for have at least this many copies.
  uint8_t synced_copies() const { return synced_copies_; }

 private:
  static constexpr size_t kMostKeyBytes = 1024;

  std::bitset<kSlotCount>& ChangeSlots();
  void KeepOnlySlots(const KeyPlacement& placement);

  std::string keys_;  // { db:varint key:bytes }
  std::unique_ptr<std::bitset<kSlotCount>> slots_;
  uint64_t layout_epoch_ = 0;
  uint8_t least_w_ = UINT8_MAX;
  uint8_t synced_copies_ = 0;
  bool sloppy_ = false;
  bool has_written_ = false;
};

}  // namespace cartwheel
