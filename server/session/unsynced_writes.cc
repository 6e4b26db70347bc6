#include "server/session/unsynced_writes.h"

#include <algorithm>

#include "base/coding.h"
#include "base/text.h"

namespace cartwheel {
namespace {

template <typename Visit>
void ForEachNotedKey(std::string_view keys, const Visit& visit) {
  for (Reader in(keys); !in.done();) {
    const auto db = static_cast<uint32_t>(in.Varint());
    visit(KeyName(db, in.Bytes()));
  }
}

}  // namespace

void UnsyncedWrites::Note(const KeyPlacement& placement, const CommandRow& command, uint32_t db,
                          std::span<const std::string_view> words, uint8_t w) {
  // DYN.PUT and DYN.DEL may bring a W of their own.
  const auto is_w = [](std::string_view word) { return EqualsIgnoreCase(word, "W"); };
  if (command.name.starts_with("dyn.") && std::ranges::any_of(words, is_w)) w = 1;
  least_w_ = std::min(least_w_, w);
  has_written_ = true;
  bool names_keys = false;
  ForEachKey(command, words, [&](size_t index) {
    names_keys = true;
    const std::string_view key = words[index];
    // A script may write other keys of the slot.
    if ((command.flags & kRunsScript) != 0 || key.size() > kMostKeyBytes) {
      ChangeSlots().set(placement.SlotOf(db, key));
      return;
    }
    if (keys_.size() + key.size() > kMostKeyBytes) KeepOnlySlots(placement);
    PutVarint(&keys_, db);
    PutBytes(&keys_, key);
  });
  if (!names_keys || (command.flags & kAllKeys) != 0) ChangeSlots().set();
}

void UnsyncedWrites::NoteKey(const KeyName& key, uint16_t slot, uint8_t w) {
  if (keys_.size() + key.bytes.size() > kMostKeyBytes) return NoteSlot(slot, w);
  least_w_ = std::min(least_w_, w);
  has_written_ = true;
  PutVarint(&keys_, key.db);
  PutBytes(&keys_, key.bytes);
}

void UnsyncedWrites::NoteSlot(uint16_t slot, uint8_t w) {
  least_w_ = std::min(least_w_, w);
  has_written_ = true;
  ChangeSlots().set(slot);
}

void UnsyncedWrites::Add(const KeyPlacement& placement, const UnsyncedWrites& later) {
  least_w_ = std::min(least_w_, later.least_w_);
  sloppy_ = sloppy_ || later.sloppy_;
  if (later.slots_ != nullptr) ChangeSlots() |= *later.slots_;
  if (!later.keys_.empty() && keys_.size() + later.keys_.size() > kMostKeyBytes)
    KeepOnlySlots(placement);
  keys_ += later.keys_;
}

void UnsyncedWrites::Clear() {
  keys_.clear();
  slots_.reset();
  least_w_ = UINT8_MAX;
  synced_copies_ = 0;
  sloppy_ = false;
}

void UnsyncedWrites::NoteSynced(const KeyPlacement& placement, uint8_t copies) {
  KeepOnlySlots(placement);
  synced_copies_ = copies;
}

std::vector<Key> UnsyncedWrites::Keys() const {
  std::vector<Key> keys;
  ForEachNotedKey(keys_, [&keys](const KeyName& key) {
    if (std::ranges::count(keys, key.Copy()) == 0) keys.push_back(key.Copy());
  });
  return keys;
}

std::vector<uint16_t> UnsyncedWrites::Slots() const {
  std::vector<uint16_t> slots;
  for (uint16_t slot = 0; slots_ != nullptr && slot < kSlotCount; ++slot) {
    if (slots_->test(slot)) slots.push_back(slot);
  }
  return slots;
}

std::bitset<kSlotCount>& UnsyncedWrites::ChangeSlots() {
  if (slots_ == nullptr) slots_ = std::make_unique<std::bitset<kSlotCount>>();
  synced_copies_ = 0;
  return *slots_;
}

void UnsyncedWrites::KeepOnlySlots(const KeyPlacement& placement) {
  ForEachNotedKey(
      keys_, [&](const KeyName& key) { ChangeSlots().set(placement.SlotOf(key.db, key.bytes)); });
  keys_.clear();
}

}  // namespace cartwheel
