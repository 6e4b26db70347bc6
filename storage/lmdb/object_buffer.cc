#include "storage/lmdb/object_buffer.h"

#include <algorithm>
#include <utility>

namespace cartwheel {
namespace {

constexpr size_t kFirstPlaces = 4096;
constexpr uint64_t kNumberMask = UINT32_MAX;
constexpr size_t kLargeImageBytes = 1 << 20;

// The first position of the chain, in a slot with many entries. A slot has 4096 chains for its
// keys, and as many for each node's hints.
Position ChainOf(const Position& position) {
  constexpr uint64_t kTopBits = ~(UINT64_MAX >> 12);
  if (IsHint(position)) return {position.slot, position.high, position.low & kTopBits};
  return {position.slot, position.high & kTopBits, 0};
}

}  // namespace

size_t ObjectBuffer::Probe(const Position& position) const {
  const uint64_t tag = TagOf(position);
  for (size_t place = FirstPlace(position);; place = (place + 1) & (table_.size() - 1)) {
    const uint64_t found = table_[place];
    if (found == 0) return place;
    if ((found & ~kNumberMask) != tag) continue;
    const Entry& entry = At(static_cast<uint32_t>(found & kNumberMask));
    if (entry.position() == position) return place;
  }
}

const ObjectBuffer::Entry* ObjectBuffer::Find(const Position& position) const {
  if (size_ == 0) return nullptr;
  const uint64_t found = table_[Probe(position)];
  return found == 0 ? nullptr : &At(static_cast<uint32_t>(found & kNumberMask));
}

const ObjectBuffer::Entry* ObjectBuffer::LikelyEntry(const Position& position) const {
  if (size_ == 0) return nullptr;
  const uint64_t tag = TagOf(position);
  for (size_t place = FirstPlace(position);; place = (place + 1) & (table_.size() - 1)) {
    const uint64_t found = table_[place];
    if (found == 0) {
      if (position.slot < slots_.size()) PrefetchLine(&slots_[position.slot]);
      return nullptr;
    }
    if ((found & ~kNumberMask) == tag) return &At(static_cast<uint32_t>(found & kNumberMask));
  }
}

void ObjectBuffer::Uncount(const Image& image) {
  const size_t bytes = image.held();
  image_bytes_ -= bytes;
  if (bytes >= kLargeImageBytes) large_bytes_ -= bytes;
}

[[gnu::noinline]] void ObjectBuffer::Set(const Position& position, Image image, uint64_t sequence,
                                         bool is_first) {
  const size_t bytes = image.held();
  image_bytes_ += bytes;
  if (bytes >= kLargeImageBytes) large_bytes_ += bytes;
  if (MustGrow(size_ + 1)) Grow();
  if (position.slot >= slots_.size()) slots_.resize(kEngineSlots);
  uint64_t& place = table_[Probe(position)];
  if (place != 0) {
    Entry& entry = At(static_cast<uint32_t>(place & kNumberMask));
    Uncount(entry.image);
    entry.image = std::move(image);
    entry.sequence = sequence;
    return;
  }
  if (size_ == chunks_.size() * kChunkEntries)
    chunks_.push_back(std::make_unique<Entry[]>(kChunkEntries));
  ++size_;
  const uint32_t number = unused_ != 0 ? std::exchange(unused_, At(unused_).next_in_chain) : size_;
  place = TagOf(position) | number;
  At(number) = {position.high, position.low, std::move(image), sequence, 0,
                position.slot, is_first};
  Slot& slot = slots_[position.slot];
  if (!slot.has_many() && ++slot.entries == kManyInSlot) Divide(&slot);
  Link(number);
}

void ObjectBuffer::Copy(const Position& position, std::string_view image, uint64_t sequence,
                        bool is_first) {
  auto* const entry = const_cast<Entry*>(Find(position));
  if (entry == nullptr || !entry->image.TryAssign(image))
    return Set(position, Image(image), sequence, is_first);
  entry->sequence = sequence;
}

// A chain has no links back. So its newest entry leaves it, and moves into the erased one.
[[gnu::noinline]] bool ObjectBuffer::EraseFirst(const Position& position) {
  if (size_ == 0) return false;
  const size_t place = Probe(position);
  const auto number = static_cast<uint32_t>(table_[place] & kNumberMask);
  if (number == 0 || !At(number).is_first) return false;
  Entry& entry = At(number);
  Uncount(entry.image);
  FreePlace(place);
  const uint32_t newest = UnlinkNewest(position);
  Entry& moved = At(newest);
  if (newest != number) {
    table_[Probe(moved.position())] = TagOf(moved.position()) | number;
    moved.next_in_chain = entry.next_in_chain;
    std::swap(entry, moved);
  }
  moved.image = {};
  moved.next_in_chain = std::exchange(unused_, newest);
  --size_;
  run_newest_ = 0;
  return true;
}

// Moves up the later entries whose search would end at the gap (Knuth, algorithm 6.4 R).
void ObjectBuffer::FreePlace(size_t place) {
  const size_t mask = table_.size() - 1;
  for (size_t next = (place + 1) & mask; table_[next] != 0; next = (next + 1) & mask) {
    const size_t first = table_[next] >> shift_;
    if (((next - first) & mask) < ((next - place) & mask)) continue;
    table_[place] = table_[next];
    place = next;
  }
  table_[place] = 0;
}

uint32_t ObjectBuffer::UnlinkNewest(const Position& position) {
  Slot& slot = slots_[position.slot];
  if (!slot.has_many()) {
    --slot.entries;
    return std::exchange(slot.newest, At(slot.newest).next_in_chain);
  }
  const auto chain = chains_.find(ChainOf(position));
  const uint32_t newest = std::exchange(chain->second, At(chain->second).next_in_chain);
  if (chain->second == 0) chains_.erase(chain);
  return newest;
}

// Places keep the order of the tags. So this walks both tables from end to end, and visits no
// entry.
void ObjectBuffer::Grow() {
  if (table_.empty()) slots_.resize(kSlotCount);
  const size_t places = table_.empty() ? kFirstPlaces : 2 * table_.size();
  const std::vector<uint64_t> old = std::exchange(table_, std::vector<uint64_t>(places));
  shift_ = 64 - __builtin_ctzll(places);
  for (const uint64_t entry : old) {
    if (entry == 0) continue;
    size_t place = entry >> shift_;
    while (table_[place] != 0) place = (place + 1) & (places - 1);
    table_[place] = entry;
  }
}

void ObjectBuffer::Link(uint32_t number) {
  Entry& entry = At(number);
  Slot& slot = slots_[entry.slot];
  uint32_t& newest = slot.has_many() ? chains_[ChainOf(entry.position())] : slot.newest;
  entry.next_in_chain = std::exchange(newest, number);
}

// The slot has many entries from now on.
void ObjectBuffer::Divide(Slot* slot) {
  for (uint32_t number = std::exchange(slot->newest, 0); number != 0;) {
    const uint32_t next = At(number).next_in_chain;
    Link(number);
    number = next;
  }
  run_newest_ = 0;
}

void ObjectBuffer::AppendSorted(uint32_t newest, std::vector<const Entry*>* entries) const {
  const auto begin = static_cast<ptrdiff_t>(entries->size());
  for (uint32_t number = newest; number != 0; number = entries->back()->next_in_chain) {
    entries->push_back(&At(number));
  }
  std::sort(entries->begin() + begin, entries->end(),
            [](const Entry* a, const Entry* b) { return a->position() < b->position(); });
}

std::vector<const ObjectBuffer::Entry*> ObjectBuffer::InOrder() const {
  std::vector<const Entry*> entries;
  entries.reserve(size_);
  auto chain = chains_.begin();
  for (const Slot& slot : slots_) {
    AppendSorted(slot.newest, &entries);
    if (!slot.has_many()) continue;
    const auto number = static_cast<uint16_t>(&slot - slots_.data());
    for (; chain != chains_.end() && chain->first.slot == number; ++chain) {
      AppendSorted(chain->second, &entries);
    }
  }
  return entries;
}

std::shared_ptr<const std::vector<uint32_t>> ObjectBuffer::RunOf(uint32_t newest) const {
  if (newest == run_newest_) return run_;
  auto run = std::make_shared<std::vector<uint32_t>>();
  for (uint32_t number = newest; number != 0; number = At(number).next_in_chain) {
    run->push_back(number);
  }
  std::sort(run->begin(), run->end(),
            [this](uint32_t a, uint32_t b) { return At(a).position() < At(b).position(); });
  run_newest_ = newest;
  run_ = std::move(run);
  return run_;
}

ObjectBuffer::Cursor::Cursor(const ObjectBuffer* buffer, const Position& first, uint16_t last_slot)
    : buffer_(buffer),
      slot_(first.slot),
      end_(std::min(uint32_t{last_slot} + 1, static_cast<uint32_t>(buffer->slots_.size()))),
      chain_(buffer->chains_.lower_bound(ChainOf(first))) {
  EnterSlots();
  if (!valid() || entry().position() >= first) return;
  const auto at = std::lower_bound(
      run_->begin(), run_->end(), first,
      [&](uint32_t number, const Position& p) { return buffer_->At(number).position() < p; });
  at_ = static_cast<size_t>(at - run_->begin()) - 1;
  Next();
}

// Goes to this slot's first entry from chain_ on. If there is none, tries the following slots.
void ObjectBuffer::Cursor::EnterSlots() {
  for (; valid(); ++slot_) {
    const Slot& slot = buffer_->slots_[slot_];
    if (slot.has_many() && chain_ != buffer_->chains_.end() && chain_->first.slot == slot_) {
      return EnterRun(chain_->second);
    }
    if (slot.newest != 0) return EnterRun(slot.newest);
  }
}

void ObjectBuffer::Cursor::EnterRun(uint32_t newest) {
  run_ = buffer_->RunOf(newest);
  at_ = 0;
}

const ObjectBuffer::Entry& ObjectBuffer::Cursor::entry() const { return buffer_->At((*run_)[at_]); }

void ObjectBuffer::Cursor::Next() {
  if (++at_ < run_->size()) return;
  if (buffer_->slots_[slot_].has_many()) {
    ++chain_;
  } else {
    ++slot_;
  }
  EnterSlots();
}

uint64_t ObjectBuffer::held() const {
  return image_bytes_ + chunks_.size() * kChunkEntries * sizeof(Entry) +
         table_.capacity() * sizeof(uint64_t) + slots_.capacity() * sizeof(Slot) +
         chains_.size() * sizeof(Chains::value_type);
}

uint64_t ObjectBuffer::held_soon() const {
  const bool table_grows = MustGrow(size_ + kChunkEntries);
  return held() + kChunkEntries * sizeof(Entry) +
         (table_grows ? table_.capacity() * sizeof(uint64_t) : 0);
}

}  // namespace cartwheel
