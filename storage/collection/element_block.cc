#include "storage/collection/element_block.h"

#include <algorithm>
#include <functional>

#include "base/hash.h"

namespace cartwheel {
namespace {

constexpr size_t kCountBytes = ElementBlock::kCountBytes;
constexpr size_t kOrderBytes = ElementBlock::kOrderBytes;
constexpr size_t kEndBytes = ElementBlock::kEndBytes;

void SetFixed16(char* bytes, size_t value) {
  const auto narrow = static_cast<uint16_t>(value);
  std::memcpy(bytes, &narrow, sizeof(narrow));
}

// Adds `bytes`, modulo 2^16, to that many ends.
void MoveEnds(char* ends, size_t count, size_t bytes) {
  using Several = uint16_t __attribute__((vector_size(16)));
  const char* const last = ends + count * kEndBytes;
  for (Several several; ends + sizeof(several) <= last; ends += sizeof(several)) {
    std::memcpy(&several, ends, sizeof(several));
    several += static_cast<uint16_t>(bytes);
    std::memcpy(ends, &several, sizeof(several));
  }
  for (; ends < last; ends += kEndBytes) SetFixed16(ends, ElementBlock::GetFixed16(ends) + bytes);
}

ElementSums SumsOfData(uint64_t of_key, std::string_view data) {
  constexpr size_t kActorAt = 2;
  if (data.size() <= kActorAt) return {of_key, 0};
  const uint16_t first = ElementBlock::GetFixed16(data.data());
  return {Hash64(data.substr(kActorAt + 1), of_key + first), first & 1U};
}

size_t DataBytes(const PackedElement& element) {
  return ElementBlock::BytesFor(element) - kOrderBytes - kEndBytes;
}

// Writes that many bytes, and returns their end.
char* WriteData(const PackedElement& element, char* at) {
  const auto& [key, data] = element;
  at = std::copy(key.rest.begin(), key.rest.end(), WriteVarint(key.rest.size(), at));
  return std::copy(data.begin(), data.end(), at);
}

}  // namespace

ElementSums SumsOf(const PackedElement& element) {
  return SumsOfData(Hash64(element.key.rest, element.key.order), element.data);
}

ElementSums SumsOfChange(const PackedElement& element, std::string_view old) {
  const uint64_t of_key = Hash64(element.key.rest, element.key.order);
  return SumsOfData(of_key, element.data) - SumsOfData(of_key, old);
}

ElementSums ElementBlock::SumsBefore(size_t index) const {
  ElementSums sums;
  for (size_t i = 0; i < index; ++i) sums += SumsOf(At(i));
  return sums;
}

size_t ElementBlock::LowerBound(const ElementKey& key) const {
  size_t to = count();
  size_t from = FirstOfOrder(key.order);
  if (from == to || OrderAt(from) != key.order || key.rest <= At(from).key.rest) return from;
  // Queues change at their ends, where many elements have one order.
  if (OrderAt(to - 1) == key.order) {
    const auto to_last = key.rest <=> At(to - 1).key.rest;
    if (to_last >= 0) return to_last == 0 ? to - 1 : to;
  }
  while (from < to) {
    const size_t middle = (from + to) / 2;
    const bool before = OrderAt(middle) == key.order && At(middle).key.rest < key.rest;
    (before ? from : to) = before ? middle + 1 : middle;
  }
  return from;
}

bool ElementBlock::IsSound() const {
  if (bytes_.size() < kCountBytes || count() == 0 || bytes_.size() < HeadBytes(count())) {
    return false;
  }
  const size_t all = count();
  if (all > 1 && bytes_.size() > kMostBytes) return false;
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

bool ElementBlock::Contains(std::string_view view) const {
  return std::less_equal()(bytes_.data(), view.data()) &&
         std::less()(view.data(), bytes_.data() + bytes_.size());
}

std::string BlockOf(std::initializer_list<BlockSlice> slices) {
  size_t count = 0;
  size_t data_bytes = 0;
  for (const BlockSlice& slice : slices) {
    count += slice.count();
    data_bytes += slice.data().size();
  }
  if (count == 0) return {};
  std::string block(ElementBlock::HeadBytes(count) + data_bytes, '\0');
  SetFixed16(block.data(), count);
  char* order = block.data() + kCountBytes;
  char* end = order + count * kOrderBytes;
  char* const data = block.data() + ElementBlock::HeadBytes(count);
  size_t written = 0;
  for (const BlockSlice& slice : slices) {
    if (slice.count() == 0) continue;
    std::memcpy(order, slice.block.orders() + slice.from * kOrderBytes,
                slice.count() * kOrderBytes);
    order += slice.count() * kOrderBytes;
    const size_t begin = slice.block.BeginOf(slice.from);
    const char* old_end = slice.block.ends() + slice.from * kEndBytes;
    for (size_t left = slice.count(); left > 1; --left, end += kEndBytes, old_end += kEndBytes) {
      SetFixed16(end, written + ElementBlock::GetFixed16(old_end) - begin);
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

[[gnu::flatten, gnu::noinline]] std::string BlockOf(std::span<const PackedElement> elements) {
  size_t bytes = ElementBlock::HeadBytes(elements.size());
  for (const PackedElement& element : elements) bytes += DataBytes(element);
  std::string block;
  block.resize_and_overwrite(bytes, [&](char* const begin, size_t) {
    char* order = WriteFixed(static_cast<uint16_t>(elements.size()), begin);
    char* end = order + elements.size() * kOrderBytes;
    char* const data = begin + ElementBlock::HeadBytes(elements.size());
    char* at = data;
    for (const PackedElement& element : elements) {
      if (at != data) end = WriteFixed(static_cast<uint16_t>(at - data), end);
      order = WriteFixed(element.key.order, order);
      at = WriteData(element, at);
    }
    return bytes;
  });
  return block;
}

void InsertInto(std::string* block, size_t index, const PackedElement& element) {
  const ElementBlock old(*block);
  const size_t count = old.count();
  const size_t begin = old.BeginOf(index);
  const size_t old_size = block->size();
  const size_t more = ElementBlock::BytesFor(element);
  block->resize(old_size + more);
  char* const orders = block->data() + kCountBytes;
  char* const old_data = block->data() + ElementBlock::HeadBytes(count);
  char* const data = old_data + kOrderBytes + kEndBytes;
  // Move the parts from the last to the first, so that none overwrites another.
  std::memmove(old_data + begin + more, old_data + begin,
               block->data() + old_size - old_data - begin);
  std::memmove(data, old_data, begin);
  char* const ends = orders + (count + 1) * kOrderBytes;
  std::memmove(orders + (index + 1) * kOrderBytes, orders + index * kOrderBytes,
               (count - index) * kOrderBytes + (count - 1) * kEndBytes);
  std::memcpy(orders + index * kOrderBytes, &element.key.order, kOrderBytes);
  // The element before the new one keeps its end. All later elements end later.
  char* const own_end = ends + std::min(index, count - 1) * kEndBytes;
  if (index < count) std::memmove(own_end + kEndBytes, own_end, (count - 1 - index) * kEndBytes);
  SetFixed16(own_end, begin);
  if (index < count) MoveEnds(own_end, count - index, DataBytes(element));
  SetFixed16(block->data(), count + 1);
  WriteData(element, data + begin);
}

void ReplaceIn(std::string* block, size_t index, std::string_view data) {
  const ElementBlock old(*block);
  const std::string_view old_data = old.At(index).data;
  char* const ends = block->data() + kCountBytes + old.count() * kOrderBytes;
  const auto at = static_cast<size_t>(old_data.data() - block->data());
  if (data.size() == old_data.size()) {
    data.copy(block->data() + at, data.size());
    return;
  }
  MoveEnds(ends + index * kEndBytes, old.count() - 1 - index, data.size() - old_data.size());
  block->replace(at, old_data.size(), data);
}

void EraseFrom(std::string* block, size_t index) {
  const ElementBlock old(*block);
  const size_t count = old.count() - 1;
  const size_t begin = old.BeginOf(index);
  const size_t dropped = old.BytesAt(index).size();
  const std::string_view old_data = old.data();
  char* const orders = block->data() + kCountBytes;
  std::memmove(orders + index * kOrderBytes, orders + (index + 1) * kOrderBytes,
               (count - index) * kOrderBytes + count * kEndBytes);
  char* const ends = orders + count * kOrderBytes;
  if (index + 1 < count) {
    char* const own_end = ends + index * kEndBytes;
    std::memmove(own_end, own_end + kEndBytes, (count - 1 - index) * kEndBytes);
    MoveEnds(own_end, count - 1 - index, 0 - dropped);
  }
  SetFixed16(block->data(), count);
  char* const data = block->data() + ElementBlock::HeadBytes(count);
  std::memmove(data, old_data.data(), begin);
  std::memmove(data + begin, old_data.data() + begin + dropped, old_data.size() - begin - dropped);
  block->resize(ElementBlock::HeadBytes(count) + old_data.size() - dropped);
}

}  // namespace cartwheel
