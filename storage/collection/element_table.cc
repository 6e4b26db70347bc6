#include "storage/collection/element_table.h"

#include <algorithm>
#include <cstring>
#include <functional>
#include <initializer_list>
#include <iterator>
#include <utility>

#include "base/check.h"

namespace cartwheel {
namespace {

constexpr size_t kCountBytes = 2;
constexpr size_t kOrderBytes = 8;
constexpr size_t kEndBytes = 2;
// Smaller blocks join their neighbours.
constexpr size_t kSmallBlockBytes = ElementTable::kBlockBytes / 4;

uint16_t GetFixed16(const char* bytes) {
  uint16_t value;
  std::memcpy(&value, bytes, sizeof(value));
  return value;
}

void SetFixed16(char* bytes, size_t value) {
  const auto narrow = static_cast<uint16_t>(value);
  std::memcpy(bytes, &narrow, sizeof(narrow));
}

size_t HeadBytes(size_t count) {
  return kCountBytes + count * kOrderBytes + (count - 1) * kEndBytes;
}

class Block {
 public:
  explicit Block(std::string_view bytes) : bytes_(bytes) {}

  size_t count() const { return GetFixed16(bytes_.data()); }
  uint64_t OrderAt(size_t index) const {
    return GetFixed64(bytes_.data() + kCountBytes + index * kOrderBytes);
  }
  const char* orders() const { return bytes_.data() + kCountBytes; }
  const char* ends() const { return orders() + count() * kOrderBytes; }
  std::string_view data() const { return bytes_.substr(HeadBytes(count())); }
  // Where the element's bytes begin. For index == count(), the end of the data.
  size_t BeginOf(size_t index) const {
    if (index == 0) return 0;
    const size_t all = count();
    if (index == all) return data().size();
    return GetFixed16(ends() + (index - 1) * kEndBytes);
  }
  ElementTable::Element At(size_t index) const {
    const size_t begin = BeginOf(index);
    Reader reader(data().substr(begin, BeginOf(index + 1) - begin));
    const std::string_view rest = reader.Bytes();
    return {{OrderAt(index), rest}, reader.rest()};
  }
  bool BeginsBehind(const ElementKey& key) const {
    return key.order != OrderAt(0) ? key.order < OrderAt(0) : key.rest < At(0).key.rest;
  }
  // The first element at or behind the key.
  size_t LowerBound(const ElementKey& key) const {
    size_t from = 0;
    size_t to = count();
    // Queues change at their ends, where many elements have one order.
    if (OrderAt(to - 1) <= key.order && At(to - 1).key < key) return to;
    if (key.order <= OrderAt(0) && key <= At(0).key) return 0;
    while (from < to) {
      const size_t middle = (from + to) / 2;
      const uint64_t order = OrderAt(middle);
      const bool before = order != key.order ? order < key.order : At(middle).key.rest < key.rest;
      (before ? from : to) = before ? middle + 1 : middle;
    }
    return from;
  }
  // Whether all offsets are valid and the keys are in order.
  bool IsSound() const {
    if (bytes_.size() < kCountBytes || count() == 0 || bytes_.size() < HeadBytes(count())) {
      return false;
    }
    const size_t all = count();
    if (all > 1 && bytes_.size() > ElementTable::kBlockBytes) return false;
    ElementKey last;
    for (size_t i = 0; i < all; ++i) {
      const size_t begin = BeginOf(i);
      const size_t end = BeginOf(i + 1);
      if (end < begin || end > data().size()) return false;
      Reader reader(data().substr(begin, end - begin));
      const ElementKey key{OrderAt(i), reader.Bytes()};
      if (!reader.ok() || (i > 0 && key <= last)) return false;
      last = key;
    }
    return true;
  }

 private:
  std::string_view bytes_;
};

// Consecutive elements of a block.
struct Slice {
  Block block;
  size_t from;
  size_t to;

  size_t count() const { return to - from; }
  std::string_view data() const {
    const size_t begin = block.BeginOf(from);
    return block.data().substr(begin, block.BeginOf(to) - begin);
  }
};

std::string BlockOf(std::initializer_list<Slice> slices) {
  size_t count = 0;
  size_t data_bytes = 0;
  for (const Slice& slice : slices) {
    count += slice.count();
    data_bytes += slice.data().size();
  }
  if (count == 0) return {};
  std::string block(HeadBytes(count) + data_bytes, '\0');
  SetFixed16(block.data(), count);
  char* order = block.data() + kCountBytes;
  char* end = order + count * kOrderBytes;
  char* const data = block.data() + HeadBytes(count);
  size_t written = 0;
  for (const Slice& slice : slices) {
    if (slice.count() == 0) continue;
    std::memcpy(order, slice.block.orders() + slice.from * kOrderBytes,
                slice.count() * kOrderBytes);
    order += slice.count() * kOrderBytes;
    const size_t begin = slice.block.BeginOf(slice.from);
    const char* old_end = slice.block.ends() + slice.from * kEndBytes;
    for (size_t left = slice.count(); left > 1; --left, end += kEndBytes, old_end += kEndBytes) {
      SetFixed16(end, written + GetFixed16(old_end) - begin);
    }
    const std::string_view bytes = slice.data();
    std::memcpy(data + written, bytes.data(), bytes.size());
    written += bytes.size();
    // The block's last element has no end.
    if (end < data) SetFixed16(end, written);
    end += kEndBytes;
  }
  return block;
}

size_t DataBytes(const ElementTable::Element& element) {
  const size_t rest = element.key.rest.size();
  return VarintLength(rest) + rest + element.data.size();
}

std::string BlockOf(std::span<const ElementTable::Element> elements) {
  size_t bytes = HeadBytes(elements.size());
  for (const ElementTable::Element& element : elements) bytes += DataBytes(element);
  std::string block(kCountBytes, '\0');
  block.reserve(bytes);
  SetFixed16(block.data(), elements.size());
  for (const ElementTable::Element& element : elements) PutFixed64(&block, element.key.order);
  size_t end = 0;
  for (size_t i = 0; i + 1 < elements.size(); ++i) {
    end += DataBytes(elements[i]);
    block.resize(block.size() + kEndBytes);
    SetFixed16(block.data() + block.size() - kEndBytes, end);
  }
  for (const ElementTable::Element& element : elements) {
    PutBytes(&block, element.key.rest);
    block.append(element.data);
  }
  return block;
}

// Queues change at their ends. These two functions do that in place, without a new block.
// The element's views must not point into the block.
void AppendTo(std::string* block, const ElementTable::Element& element) {
  const size_t count = Block(*block).count();
  const size_t head = HeadBytes(count);
  const size_t data_bytes = block->size() - head;
  block->insert(head, kOrderBytes + kEndBytes, '\0');
  char* const ends = block->data() + kCountBytes + count * kOrderBytes;
  std::memmove(ends + kOrderBytes, ends, (count - 1) * kEndBytes);
  std::memcpy(ends, &element.key.order, kOrderBytes);
  SetFixed16(ends + kOrderBytes + (count - 1) * kEndBytes, data_bytes);
  SetFixed16(block->data(), count + 1);
  PutBytes(block, element.key.rest);
  block->append(element.data);
}

// The block has at least two elements.
void EraseFirstOf(std::string* block) {
  const size_t count = Block(*block).count() - 1;
  const size_t dropped = Block(*block).BeginOf(1);
  const char* const old_ends = Block(*block).ends() + kEndBytes;
  char* const orders = block->data() + kCountBytes;
  std::memmove(orders, orders + kOrderBytes, count * kOrderBytes);
  char* const ends = orders + count * kOrderBytes;
  for (size_t at = 0; at < (count - 1) * kEndBytes; at += kEndBytes)
    SetFixed16(ends + at, GetFixed16(old_ends + at) - dropped);
  SetFixed16(block->data(), count);
  block->erase(HeadBytes(count), kOrderBytes + kEndBytes + dropped);
}

bool PointsInto(std::string_view view, std::string_view block) {
  return std::less_equal()(block.data(), view.data()) &&
         std::less()(view.data(), block.data() + block.size());
}

}  // namespace

ElementTable::ElementTable(std::span<const Element> elements) : size_(elements.size()) {
  while (!elements.empty()) {
    size_t count = 1;
    size_t bytes = HeadBytes(1) + DataBytes(elements[0]);
    for (; count < elements.size(); ++count) {
      bytes += kOrderBytes + kEndBytes + DataBytes(elements[count]);
      if (bytes > kBlockBytes) break;
    }
    blocks_.push_back(BlockOf(elements.first(count)));
    byte_size_ += blocks_.back().size();
    elements = elements.subspan(count);
  }
}

ElementTable::Place ElementTable::LowerBound(const ElementKey& key) const {
  // The last block that does not begin behind the key.
  const auto behind = std::upper_bound(
      blocks_.begin(), blocks_.end(), key,
      [](const ElementKey& k, const std::string& block) { return Block(block).BeginsBehind(k); });
  if (behind == blocks_.begin()) return {};
  const auto block = static_cast<size_t>(behind - blocks_.begin()) - 1;
  const size_t index = Block(blocks_[block]).LowerBound(key);
  if (index == Block(blocks_[block]).count()) return {block + 1, 0};
  return {block, index};
}

ElementTable::Place ElementTable::After(Place place) const {
  if (++place.index == Block(blocks_[place.block]).count()) place = {place.block + 1, 0};
  return place;
}

ElementTable::Place ElementTable::Before(Place place) const {
  if (place.index > 0) return {place.block, place.index - 1};
  CHECK(place.block > 0);
  return {place.block - 1, Block(blocks_[place.block - 1]).count() - 1};
}

size_t ElementTable::RankOf(Place place) const {
  size_t rank = place.index;
  for (size_t i = 0; i < place.block; ++i) rank += Block(blocks_[i]).count();
  return rank;
}

ElementTable::Place ElementTable::Skip(Place place, size_t count) const {
  place.index += std::min(count, size_);
  for (; place.block < blocks_.size(); ++place.block) {
    const size_t size = Block(blocks_[place.block]).count();
    if (place.index < size) return place;
    place.index -= size;
  }
  return end();
}

ElementTable::Element ElementTable::At(Place place) const {
  return Block(blocks_[place.block]).At(place.index);
}

// Replaces `dropped` blocks with `blocks`. Leaves out empty ones.
void ElementTable::Replace(size_t block, size_t dropped, std::vector<std::string> blocks) {
  std::erase(blocks, std::string());
  const auto begin = blocks_.begin() + static_cast<ptrdiff_t>(block);
  const auto end = begin + static_cast<ptrdiff_t>(dropped);
  for (auto old = begin; old != end; ++old) {
    size_ -= Block(*old).count();
    byte_size_ -= old->size();
  }
  for (const std::string& fresh : blocks) {
    size_ += Block(fresh).count();
    byte_size_ += fresh.size();
  }
  const size_t moved = std::min(dropped, blocks.size());
  const auto rest = blocks.begin() + static_cast<ptrdiff_t>(moved);
  std::move(blocks.begin(), rest, begin);
  if (moved < dropped) {
    blocks_.erase(begin + static_cast<ptrdiff_t>(moved), end);
  } else {
    blocks_.insert(end, std::make_move_iterator(rest), std::make_move_iterator(blocks.end()));
  }
}

void ElementTable::Exchange(size_t block, std::string fresh) {
  std::string& old = blocks_[block];
  size_ += Block(fresh).count() - Block(old).count();
  byte_size_ += fresh.size() - old.size();
  old = std::move(fresh);
}

bool ElementTable::IsAt(Place place, const ElementKey& key) const {
  return place != end() && At(place).key == key;
}

void ElementTable::PutAt(Place place, const ElementKey& key, std::string_view data) {
  const Element element{key, data};
  if (place == end() && !blocks_.empty()) {
    std::string& last = blocks_.back();
    const size_t more = kOrderBytes + kEndBytes + DataBytes(element);
    if (last.size() + more <= kBlockBytes && !PointsInto(key.rest, last) &&
        !PointsInto(data, last)) {
      ++size_;
      byte_size_ += more;
      return AppendTo(&last, element);
    }
  }
  const std::string fresh = BlockOf({&element, 1});
  const Slice added{Block(fresh), 0, 1};
  if (blocks_.empty()) {
    blocks_.push_back(fresh);
    size_ = 1;
    byte_size_ = fresh.size();
    return;
  }
  const bool exists = IsAt(place, key);
  // Between two blocks, a new element goes to the end of the first.
  if (!exists && place.index == 0 && place.block > 0) {
    --place.block;
    place.index = Block(blocks_[place.block]).count();
  }
  const Block block(blocks_[place.block]);
  const size_t count = block.count();
  const Slice before{block, 0, place.index};
  const Slice after{block, place.index + (exists ? 1 : 0), count};
  const size_t most_bytes = before.data().size() + after.data().size() + fresh.size() +
                            HeadBytes(before.count() + after.count() + 1);
  const bool alone = before.count() + after.count() == 0;
  if (alone || most_bytes <= kBlockBytes) {
    return Exchange(place.block, BlockOf({before, added, after}));
  }
  const bool at_an_end = !exists && ((place.index == count && place.block + 1 == blocks_.size()) ||
                                     (place.index == 0 && place.block == 0));
  if (at_an_end || fresh.size() > kBlockBytes / 2 || count < 4) {
    // Elements that come in order leave full blocks behind.
    return Replace(place.block, 1, {BlockOf({before}), fresh, BlockOf({after})});
  }
  const size_t middle = count / 2;
  Replace(place.block, 1, {BlockOf({{block, 0, middle}}), BlockOf({{block, middle, count}})});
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
  std::string& bytes = blocks_[place.block];
  const Block block(bytes);
  if (block.count() == 1) return Replace(place.block, 1, {});
  if (place.index == 0) {
    --size_;
    byte_size_ -= bytes.size();
    EraseFirstOf(&bytes);
    byte_size_ += bytes.size();
  } else {
    Exchange(place.block,
             BlockOf({{block, 0, place.index}, {block, place.index + 1, block.count()}}));
  }
  JoinSmall(place.block);
}

void ElementTable::JoinSmall(size_t block) {
  if (blocks_.size() < 2 || blocks_[block].size() > kSmallBlockBytes) return;
  const size_t first = block > 0 ? block - 1 : 0;
  const Block left(blocks_[first]);
  const Block right(blocks_[first + 1]);
  if (blocks_[first].size() + blocks_[first + 1].size() > kBlockBytes / 4 * 3) return;
  Replace(first, 2, {BlockOf({{left, 0, left.count()}, {right, 0, right.count()}})});
}

void ElementTable::Encode(std::string* out) const {
  PutVarint(out, blocks_.size());
  for (const std::string& block : blocks_) PutBytes(out, block);
}

bool ElementTable::Read(Reader* reader, bool checks) {
  const uint64_t count = reader->Varint();
  if (count > reader->rest().size()) return false;
  blocks_.reserve(static_cast<size_t>(count));
  for (uint64_t i = 0; i < count; ++i) {
    const std::string_view bytes = reader->Bytes();
    const Block block(bytes);
    if (!reader->ok() || (checks && !block.IsSound())) return false;
    if (checks && i > 0) {
      const Block last(blocks_.back());
      if (last.At(last.count() - 1).key >= block.At(0).key) return false;
    }
    size_ += block.count();
    byte_size_ += bytes.size();
    blocks_.emplace_back(bytes);
  }
  return reader->ok();
}

}  // namespace cartwheel
