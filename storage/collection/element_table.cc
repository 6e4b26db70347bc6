#include "storage/collection/element_table.h"

#include <algorithm>
#include <utility>

namespace cartwheel {
namespace {

constexpr size_t kBlockBytes = ElementBlock::kMostBytes;
// Smaller blocks join their neighbours.
constexpr size_t kSmallBlockBytes = kBlockBytes / 4;

enum Change : uint8_t { kEndOfChanges = 0, kPut = 1, kErase = 2 };

void PutChange(Change change, const PackedElement& element, std::string* out) {
  Writer writer(out);
  writer.Byte(change);
  writer.Fixed64(element.key.order);
  writer.Bytes(element.key.rest);
  if (change == kPut) writer.Bytes(element.data);
}

// How many elements are equal in two blocks from these indices on.
size_t CountEqual(const ElementBlock& a, size_t in_a, const ElementBlock& b, size_t in_b) {
  const size_t most = std::min(a.count() - in_a, b.count() - in_b);
  size_t count = 0;
  while (count < most && a.OrderAt(in_a + count) == b.OrderAt(in_b + count) &&
         a.BytesAt(in_a + count) == b.BytesAt(in_b + count)) {
    ++count;
  }
  return count;
}

}  // namespace

ElementTable::ElementTable(std::span<const Element> elements) {
  while (!elements.empty()) {
    size_t count = 1;
    size_t bytes = ElementBlock::BytesFor(elements[0]);
    for (; count < elements.size(); ++count) {
      bytes += ElementBlock::BytesFor(elements[count]);
      if (bytes > kBlockBytes) break;
    }
    blocks_.Append(BlockOf(elements.first(count)));
    elements = elements.subspan(count);
  }
}

ElementTable::Place ElementTable::LowerBound(const ElementKey& key) const {
  const auto spot = blocks_.Search(key);
  if (!spot) return {};
  const ElementBlock block = blocks_[*spot];
  const size_t index = block.LowerBound(key);
  if (index == block.count()) return {blocks_.After(*spot), 0};
  return {*spot, index};
}

ElementTable::Place ElementTable::After(Place place) const {
  if (++place.index < blocks_[place.block].count()) return place;
  return {blocks_.After(place.block), 0};
}

ElementTable::Place ElementTable::Before(Place place) const {
  if (place.index > 0) return {place.block, place.index - 1};
  const BlockList::Spot spot = blocks_.Before(place.block);
  return {spot, blocks_[spot].count() - 1};
}

ElementTable::Place ElementTable::Skip(Place place, size_t count) const {
  place.index += std::min(count, size());
  place.block = blocks_.Skip(place.block, &place.index);
  return place.block == blocks_.end() ? end() : place;
}

bool ElementTable::IsAt(Place place, const ElementKey& key) const {
  return place != end() && At(place).key == key;
}

void ElementTable::PutAt(Place place, const ElementKey& key, std::string_view data) {
  const Element element{key, data};
  if (empty()) return blocks_.Append(BlockOf({&element, 1}));
  const bool exists = IsAt(place, key);
  const bool is_first = place == Place();
  const bool is_last = place == end();
  // Between two blocks, a new element goes to the end of the first.
  if (!exists && place.index == 0 && !is_first) {
    place = Before(place);
    ++place.index;
  }
  const ElementBlock block = blocks_[place.block];
  const size_t old_bytes = exists ? ElementBlock::BytesFor(block.At(place.index)) : 0;
  const size_t new_size = block.bytes().size() - old_bytes + ElementBlock::BytesFor(element);
  const bool fits = new_size <= kBlockBytes;
  if (fits && !block.Contains(data) && (exists || !block.Contains(key.rest))) {
    return blocks_.EditInPlace(place.block, new_size, [&](std::string* bytes) {
      exists ? ReplaceIn(bytes, place.index, data) : InsertInto(bytes, place.index, element);
    });
  }
  const std::string fresh = BlockOf({&element, 1});
  // If elements arrive in order, the earlier blocks stay full.
  if (is_last && !fits) return blocks_.Append(fresh);
  const BlockSlice added{ElementBlock(fresh), 0, 1};
  const size_t count = block.count();
  const BlockSlice before{block, 0, place.index};
  const BlockSlice after{block, place.index + (exists ? 1 : 0), count};
  if (fits || before.count() + after.count() == 0) {
    return Exchange(place.block, BlockOf({before, added, after}));
  }
  if ((is_first && !exists) || fresh.size() > kBlockBytes / 2 || count < 4) {
    std::string parts[] = {BlockOf({before}), fresh, BlockOf({after})};
    return blocks_.Replace(place.block, parts);
  }
  std::string halves[] = {BlockOf({{block, 0, count / 2}}), BlockOf({{block, count / 2, count}})};
  blocks_.Replace(place.block, halves);
  // The caller's views may point into the block that was just replaced.
  const Element copy = added.block.At(0);
  Put(copy.key, copy.data);
}

bool ElementTable::Erase(const ElementKey& key) {
  const Place place = LowerBound(key);
  const bool exists = IsAt(place, key);
  if (exists) EraseAt(place);
  return exists;
}

void ElementTable::EraseAt(Place place) {
  const ElementBlock block = blocks_[place.block];
  if (block.count() == 1) return blocks_.Replace(place.block, {});
  blocks_.EditInPlace(place.block, block.bytes().size(),
                      [&](std::string* bytes) { EraseFrom(bytes, place.index); });
  JoinSmall(place.block);
}

void ElementTable::JoinSmall(BlockList::Spot spot) {
  if (blocks_[spot].bytes().size() > kSmallBlockBytes) return;
  const BlockList::Spot first = spot == BlockList::Spot() ? spot : blocks_.Before(spot);
  const BlockList::Spot second = blocks_.After(first);
  if (second == blocks_.end()) return;
  const ElementBlock left = blocks_[first];
  const ElementBlock right = blocks_[second];
  if (left.bytes().size() + right.bytes().size() > kBlockBytes / 4 * 3) return;
  Exchange(first, BlockOf({{left, 0, left.count()}, {right, 0, right.count()}}));
  blocks_.Replace(second, {});
}

void ElementTable::Encode(std::string* out) const {
  PutVarint(out, blocks_.CountBlocks());
  for (BlockList::Spot spot; spot != blocks_.end(); spot = blocks_.After(spot)) {
    PutBytes(out, blocks_[spot].bytes());
  }
}

bool ElementTable::Read(Reader* reader, bool checks) {
  const uint64_t count = reader->Varint();
  if (count > reader->rest().size()) return false;
  for (uint64_t i = 0; i < count; ++i) {
    const ElementBlock block(reader->Bytes());
    if (!reader->ok() || (checks && !block.IsSound())) return false;
    if (checks && i > 0 && At(Before(end())).key >= block.At(0).key) return false;
    blocks_.Append(std::string(block.bytes()));
  }
  return reader->ok();
}

bool ElementTable::EncodeChanges(const ElementTable& old, size_t most, std::string* out) const {
  Place now;
  Place was;
  while (out->size() <= most && (now != end() || was != old.end())) {
    if (now.index == 0 && was.index == 0 && blocks_.SkipShared(&now.block, old.blocks_, &was.block))
      continue;
    if (now != end() && was != old.end()) {
      const size_t equal =
          CountEqual(blocks_[now.block], now.index, old.blocks_[was.block], was.index);
      now = Skip(now, equal);
      was = old.Skip(was, equal);
      if (equal > 0) continue;
    }
    if (now == end() || (was != old.end() && old.At(was).key < At(now).key)) {
      PutChange(kErase, old.At(was), out);
      was = old.After(was);
      continue;
    }
    PutChange(kPut, At(now), out);
    if (old.IsAt(was, At(now).key)) was = old.After(was);
    now = After(now);
  }
  out->push_back(static_cast<char>(kEndOfChanges));
  return out->size() <= most;
}

bool ElementTable::ApplyChanges(Reader* reader) {
  for (uint8_t change = reader->Byte(); change != kEndOfChanges; change = reader->Byte()) {
    const ElementKey key{reader->Fixed64(), reader->Bytes()};
    const std::string_view data = change == kPut ? reader->Bytes() : std::string_view();
    if (!reader->ok() || change > kErase) return false;
    if (change == kPut) {
      Put(key, data);
    } else if (!Erase(key)) {
      return false;
    }
  }
  return reader->ok();
}

}  // namespace cartwheel
