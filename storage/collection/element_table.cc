#include "storage/collection/element_table.h"

#include <algorithm>
#include <array>
#include <utility>
#include <vector>

namespace cartwheel {
namespace {

enum Change : uint8_t { kEndOfChanges = 0, kPut = 1, kErase = 2, kSplice = 3 };

void PutChange(Change change, const PackedElement& element, std::string* out) {
  Writer writer(out);
  writer.Byte(change);
  writer.Fixed64(element.key.order);
  writer.Bytes(element.key.rest);
  if (change == kPut) writer.Bytes(element.data);
}

// Both have the same key, and data of the same size.
void PutSplice(const PackedElement& old, const PackedElement& next, std::string* out) {
  std::string_view data = next.data;
  const auto offset = std::ranges::mismatch(data, old.data).in1 - data.begin();
  const auto behind = std::mismatch(data.rbegin(), data.rend() - offset, old.data.rbegin()).first;
  data.remove_suffix(static_cast<size_t>(behind - data.rbegin()));
  data.remove_prefix(static_cast<size_t>(offset));
  PutChange(kSplice, next, out);
  PutVarint(out, static_cast<uint64_t>(offset));
  PutBytes(out, data);
}

// A block that two tables do not share. If both add to one page, only their additions can differ.
struct Differing {
  const Held* held;
  bool only_additions = false;
};
using DifferingBlocks = absl::InlinedVector<Differing, 8>;

std::array<DifferingBlocks, 2> FindDiffering(const BlockList& a, const BlockList& b) {
  const auto [of_a, of_b] = BlockList::Compare(a, b);
  std::array<std::span<const Held* const>, 2> left = {of_a.blocks, of_b.blocks};
  std::array<DifferingBlocks, 2> differing;
  const auto base_of = [&left](size_t side) {
    const BlockNode* const node = left[side].front()->node.get();
    return node->HasUnsavedAdditions() ? node->additions->base.get() : node;
  };
  const auto take = [&](size_t side, bool is_paired) {
    const Held* const held = left[side].front();
    if (!is_paired || held->node->HasUnsavedAdditions())
      differing[side].push_back({held, is_paired});
    left[side] = left[side].subspan(1);
  };
  while (!left[0].empty() || !left[1].empty()) {
    if (left[0].empty() || left[1].empty()) {
      take(left[0].empty() ? 1 : 0, false);
    } else if (base_of(0) != base_of(1)) {
      take(left[0].front()->first_order <= left[1].front()->first_order ? 0 : 1, false);
    } else {
      take(0, true);
      take(1, true);
    }
  }
  return differing;
}

// Walks the elements of some blocks.
class BlocksCursor {
 public:
  explicit BlocksCursor(std::span<const Differing> blocks) : blocks_(blocks) { Enter(); }

  bool AtEnd() const { return blocks_.empty(); }
  PackedElement element() const { return block_.At(index_); }
  bool IsAtSame(const BlocksCursor& other) const {
    return block_.OrderAt(index_) == other.block_.OrderAt(other.index_) &&
           block_.BytesAt(index_) == other.block_.BytesAt(other.index_);
  }
  void Next() {
    if (++index_ < block_.count()) return;
    blocks_ = blocks_.subspan(1);
    Enter();
  }

 private:
  void Enter() {
    index_ = 0;
    if (AtEnd()) return;
    const auto [held, only_additions] = blocks_.front();
    block_ = ElementBlock(only_additions ? held->node->additions->elements
                                         : PageReader::Open(*held).block);
  }

  std::span<const Differing> blocks_;
  ElementBlock block_{{}};
  size_t index_ = 0;
};

}  // namespace

ElementTable ElementTable::Reshaped(BlockShape shape) const {
  std::vector<Element> elements;
  for (Place place; place != end(); place = After(place)) elements.push_back(At(place));
  return ElementTable(elements, shape);
}

[[gnu::noinline]] ElementTable::ElementTable(std::span<const Element> elements, BlockShape shape)
    : blocks_(shape) {
  while (!elements.empty()) {
    size_t count = 1;
    size_t bytes = ElementBlock::BytesFor(elements[0]);
    for (; count < elements.size(); ++count) {
      bytes += ElementBlock::BytesFor(elements[count]);
      if (bytes > most_block_bytes()) break;
    }
    blocks_.Append(BlockOf(elements.first(count)));
    elements = elements.subspan(count);
  }
}

ElementTable::Place ElementTable::LowerBoundIn(BlockList::Spot spot, const ElementKey& key) const {
  const ElementBlock block = blocks_[spot];
  const size_t index = block.LowerBound(key);
  if (index == block.count()) return {blocks_.After(spot), 0};
  return {spot, index};
}

[[gnu::flatten, gnu::noinline]] ElementTable::Place ElementTable::LowerBound(
    const ElementKey& key) const {
  const auto spot = blocks_.Search(key);
  return spot ? LowerBoundIn(*spot, key) : Place();
}

[[gnu::flatten, gnu::noinline]] ElementTable::Place ElementTable::Find(
    const ElementKey& key) const {
  if (!blocks_.has_shelves()) return empty() ? Place() : LowerBoundIn({}, key);
  const BlockNode* node = nullptr;
  const auto spot = blocks_.Search(key, &node);
  if (!spot) return {};
  return node->SurelyLacks(key.order) ? Place{*spot, kUnread} : LowerBoundIn(*spot, key);
}

std::optional<ElementTable::Place> ElementTable::FindNear(Place near, const ElementKey& key) const {
  const ElementBlock block = blocks_[near.block];
  const auto compare_with = [&](size_t index) {
    const uint64_t order = block.OrderAt(index);
    return key.order != order ? key.order <=> order : key.rest <=> block.At(index).key.rest;
  };
  const auto to_near = compare_with(near.index);
  if (to_near > 0) return std::nullopt;
  if (to_near == 0 || near == Place()) return near;
  if (near.index == 0) return std::nullopt;
  const auto to_previous = compare_with(near.index - 1);
  if (to_previous < 0) return std::nullopt;
  return Place{near.block, near.index - (to_previous == 0 ? 1 : 0)};
}

[[gnu::noinline]] ElementTable::Place ElementTable::ReadyFor(Place place,
                                                             const Element& element) const {
  if (blocks_.TakesAddition(place.block, element)) return place;
  place = LowerBoundIn(place.block, element.key);
  if (place != end()) blocks_.NodeAt(place.block);
  return place;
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
  if (count == 0) return place;
  place.index += std::min(count, size());
  if (!blocks_.has_shelves())
    return place.block != blocks_.end() && place.index < size() ? place : end();
  place.block = blocks_.Skip(place.block, &place.index);
  return place.block == blocks_.end() ? end() : place;
}

uint64_t ElementTable::PrintBefore(Place place) const {
  const uint64_t in_block =
      place.index > 0 ? blocks_[place.block].SumsBefore(place.index).print : 0;
  return blocks_.PrintBefore(place.block) + in_block;
}

bool ElementTable::IsAt(Place place, const ElementKey& key) const {
  return place.index != kUnread && place != end() && At(place).key == key;
}

[[gnu::noinline]] void ElementTable::Restructure(PageFile* file, absl::FunctionRef<void()> change) {
  if (file == nullptr) return change();
  const BlockList old = blocks_;
  change();
  blocks_.Succeed(old, file);
}

[[gnu::flatten, gnu::noinline]] void ElementTable::PutAt(Place place, const ElementKey& key,
                                                         std::string_view data, PageFile* file) {
  const Element element{key, data};
  if (empty()) return blocks_.Append(BlockOf({&element, 1}));
  if (place.index == kUnread) place = ReadyFor(place, element);
  if (place.index == kUnread) return blocks_.Add(place.block, element, file);
  const bool is_first = place == Place();
  const bool is_last = place == end();
  const BlockNode* node = is_last ? nullptr : &blocks_.NodeAt(place.block);
  const Element old = is_last ? Element() : ElementBlock(node->block).At(place.index);
  const bool exists = !is_last && old.key == key;
  // Between two blocks, a new element goes to the end of the first, unless that would copy a large
  // value, such as the text of a document.
  constexpr size_t kLargeBytes = 4 * ElementBlock::kMostBytes;
  if (is_last || (!exists && place.index == 0 && !is_first &&
                  blocks_[blocks_.Before(place.block)].bytes().size() <
                      std::max(kLargeBytes, node->block.size()))) {
    place.block = blocks_.Before(place.block);
    node = &blocks_.NodeAt(place.block);
    place.index = ElementBlock(node->block).count();
  }
  if (node->file != nullptr && !exists && place.index != 0 &&
      blocks_.TakesAddition(place.block, element)) {
    return blocks_.Add(place.block, element, file);
  }
  const ElementBlock block(node->block);
  const size_t old_bytes = exists ? ElementBlock::BytesFor(old) : 0;
  const size_t new_size = block.bytes().size() - old_bytes + ElementBlock::BytesFor(element);
  if (new_size > most_block_bytes() || block.Contains(data) ||
      (!exists && block.Contains(key.rest))) {
    const bool appends = is_last && new_size > most_block_bytes();
    return Restructure(file, [&] {
      // If elements arrive in order, the earlier blocks stay full.
      if (appends) return blocks_.Append(BlockOf({&element, 1}));
      PutAnew(place, element, exists, new_size <= most_block_bytes());
    });
  }
  ElementSums change;
  if (blocks_.has_shelves()) change = exists ? SumsOfChange(element, old.data) : SumsOf(element);
  const auto edit = [&](std::string* bytes) {
    exists ? ReplaceIn(bytes, place.index, data) : InsertInto(bytes, place.index, element);
  };
  // A queue fills the block at its end, so that gets all its room at once.
  const bool is_queued = blocks_.has_shelves() && !exists && (is_first || is_last);
  blocks_.EditInPlace(place.block, is_queued ? most_block_bytes() : new_size, change, edit, file);
}

[[gnu::noinline]] void ElementTable::PutAnew(Place place, const Element& element, bool exists,
                                             bool fits) {
  const ElementBlock block = blocks_[place.block];
  const bool is_first = place == Place();
  const std::string fresh = BlockOf({&element, 1});
  const BlockSlice added{ElementBlock(fresh), 0, 1};
  const size_t count = block.count();
  const BlockSlice before{block, 0, place.index};
  const BlockSlice after{block, place.index + (exists ? 1 : 0), count};
  if (fits || before.count() + after.count() == 0) {
    return Exchange(place.block, BlockOf({before, added, after}));
  }
  if ((is_first && !exists) || fresh.size() > most_block_bytes() / 2 || count < 4) {
    std::string parts[] = {BlockOf({before}), fresh, BlockOf({after})};
    return blocks_.Replace(place.block, parts);
  }
  std::string halves[] = {BlockOf({{block, 0, count / 2}}), BlockOf({{block, count / 2, count}})};
  blocks_.Replace(place.block, halves);
  // The caller's views may point into the block that was just replaced.
  const Element copy = added.block.At(0);
  Put(copy.key, copy.data);
}

[[gnu::noinline]] bool ElementTable::Erase(const ElementKey& key, PageFile* file) {
  const Place place = LowerBound(key);
  const bool exists = IsAt(place, key);
  if (exists) EraseAt(place, file);
  return exists;
}

[[gnu::flatten, gnu::noinline]] void ElementTable::EraseAt(Place place, PageFile* file) {
  const ElementBlock block = blocks_[place.block];
  if (block.count() == 1) return EraseBlock(place.block, file);
  const Element old = block.At(place.index);
  const size_t left_bytes = block.bytes().size() - ElementBlock::BytesFor(old);
  ElementSums change;
  if (blocks_.has_shelves()) change = change - SumsOf(old);
  const auto edit = [&](std::string* bytes) { EraseFrom(bytes, place.index); };
  blocks_.EditInPlace(place.block, block.bytes().size(), change, edit, file);
  if (blocks_.has_shelves() && left_bytes <= most_block_bytes() / 4) JoinSmall(place.block, file);
}

[[gnu::noinline]] void ElementTable::EraseBlock(BlockList::Spot spot, PageFile* file) {
  // The neighbour may become the root. Its page must not interrupt that half-way.
  if (size() > 1)
    (void)blocks_[spot == BlockList::Spot() ? blocks_.After(spot) : blocks_.Before(spot)];
  Restructure(file, [&] { blocks_.Replace(spot, {}); });
}

[[gnu::noinline]] void ElementTable::JoinSmall(BlockList::Spot spot, PageFile* file) {
  const BlockList::Spot first = spot == BlockList::Spot() ? spot : blocks_.Before(spot);
  const BlockList::Spot second = blocks_.After(first);
  if (second == blocks_.end()) return;
  const ElementBlock left = blocks_[first];
  const ElementBlock right = blocks_[second];
  if (left.bytes().size() + right.bytes().size() > most_block_bytes() / 4 * 3) return;
  Restructure(file, [&] {
    Exchange(first, BlockOf({{left, 0, left.count()}, {right, 0, right.count()}}));
    blocks_.Replace(second, {});
  });
}

void ElementTable::Encode(Writer* out) const {
  if (!empty() && !blocks_.has_shelves()) {
    out->Varint(1);
    return out->Bytes(blocks_[{}].bytes());
  }
  out->Varint(blocks_.CountBlocks());
  for (BlockList::Spot spot; spot != blocks_.end(); spot = blocks_.After(spot)) {
    out->Bytes(blocks_[spot].bytes());
  }
}

bool ElementTable::DecodeIntact(Reader* reader) {
  const uint64_t count = reader->Varint();
  if (count != 1) return ReadBlocks(reader, count, false);
  const ElementBlock block(reader->Bytes());
  if (!reader->ok()) return false;
  // A program decodes a small collection, and often adds an element. That should copy nothing.
  constexpr size_t kRoomBytes = 128;
  blocks_.Assign(block.bytes(), block.bytes().size() + (block.count() > 1 ? kRoomBytes : 0));
  return true;
}

[[gnu::noinline]] bool ElementTable::ReadBlocks(Reader* reader, uint64_t count, bool checks) {
  if (count > reader->rest().size()) return false;
  blocks_ = BlockList(blocks_.shape());
  for (uint64_t i = 0; i < count; ++i) {
    const ElementBlock block(reader->Bytes());
    if (!reader->ok() || (checks && !block.IsSound())) return false;
    if (checks && i > 0 && At(Before(end())).key >= block.At(0).key) return false;
    blocks_.Append(std::string(block.bytes()));
  }
  return reader->ok();
}

bool ElementTable::EncodeChanges(const ElementTable& old, size_t most, std::string* out,
                                 bool splices) const {
  const auto [gone, added] = FindDiffering(old.blocks_, blocks_);
  BlocksCursor now(added);
  BlocksCursor was(gone);
  while (out->size() <= most && (!now.AtEnd() || !was.AtEnd())) {
    const bool has_both = !now.AtEnd() && !was.AtEnd();
    if (has_both && now.IsAtSame(was)) {
      now.Next();
      was.Next();
    } else if (now.AtEnd() || (has_both && was.element().key < now.element().key)) {
      PutChange(kErase, was.element(), out);
      was.Next();
    } else {
      const bool replaces = has_both && was.element().key == now.element().key;
      if (splices && replaces && was.element().data.size() == now.element().data.size()) {
        PutSplice(was.element(), now.element(), out);
      } else {
        PutChange(kPut, now.element(), out);
      }
      if (replaces) was.Next();
      now.Next();
    }
  }
  out->push_back(static_cast<char>(kEndOfChanges));
  return out->size() <= most;
}

bool ElementTable::ApplyChanges(Reader* reader, const Observer& observe) {
  for (uint8_t change = reader->Byte(); change != kEndOfChanges; change = reader->Byte()) {
    const ElementKey key{reader->Fixed64(), reader->Bytes()};
    const uint64_t offset = change == kSplice ? reader->Varint() : 0;
    std::string_view data = change != kErase ? reader->Bytes() : std::string_view();
    if (!reader->ok() || change > kSplice) return false;
    const Place place = Find(key);
    const bool exists = IsAt(place, key);
    if (change != kPut && !exists) return false;
    const std::string_view old = exists ? At(place).data : std::string_view();
    std::string spliced;
    if (change == kSplice) {
      if (offset > old.size() || data.size() > old.size() - offset) return false;
      data = spliced.assign(old).replace(offset, data.size(), data);
    }
    if (observe) observe(key, old, data);
    change != kErase ? PutAt(place, key, data) : EraseAt(place);
  }
  return reader->ok();
}

void WriteChange(const PackedElement& element, Writer* out) {
  out->Byte(element.data.empty() ? kErase : kPut);
  out->Fixed64(element.key.order);
  out->Bytes(element.key.rest);
  if (!element.data.empty()) out->Bytes(element.data);
}

PackedElement ReadChange(Reader* in) {
  const uint8_t change = in->Byte();
  const PackedElement element{{in->Fixed64(), in->Bytes()},
                              change == kPut ? in->Bytes() : std::string_view()};
  if (change != kErase && element.data.empty()) in->Fail();
  return element;
}

}  // namespace cartwheel
