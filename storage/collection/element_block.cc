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

size_t DataBytes(const PackedElement& element) {
  return ElementBlock::BytesFor(element) - kOrderBytes - kEndBytes;
}

}  // namespace

ElementSums SumsOf(const PackedElement& element) {
  constexpr size_t kActorAt = 2;
  const std::string_view data = element.data;
  const uint64_t of_key = Hash64(element.key.rest, element.key.order);
  if (data.size() <= kActorAt) return {of_key, 0};
  const uint16_t first = ElementBlock::GetFixed16(data.data());
  return {Hash64(data.substr(kActorAt + 1), of_key + first), first & 1U};
}

ElementSums ElementBlock::SumsBefore(size_t index) const {
  ElementSums sums;
  for (size_t i = 0; i < index; ++i) sums += SumsOf(At(i));
  return sums;
}

size_t ElementBlock::LowerBound(const ElementKey& key) const {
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

std::string BlockOf(std::span<const PackedElement> elements) {
  size_t bytes = ElementBlock::HeadBytes(elements.size());
  for (const PackedElement& element : elements) bytes += DataBytes(element);
  std::string block(kCountBytes, '\0');
  block.reserve(bytes);
  SetFixed16(block.data(), elements.size());
  for (const PackedElement& element : elements) PutFixed64(&block, element.key.order);
  size_t end = 0;
  for (size_t i = 0; i + 1 < elements.size(); ++i) {
    end += DataBytes(elements[i]);
    block.resize(block.size() + kEndBytes);
    SetFixed16(block.data() + block.size() - kEndBytes, end);
  }
  for (const PackedElement& element : elements) {
    PutBytes(&block, element.key.rest);
    block.append(element.data);
  }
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
  for (size_t i = count; i-- > index;) {
    const size_t old_end =
        i == index ? begin : ElementBlock::GetFixed16(ends + (i - 1) * kEndBytes);
    SetFixed16(ends + i * kEndBytes, old_end + DataBytes(element));
  }
  if (index == count) SetFixed16(ends + (count - 1) * kEndBytes, begin);
  SetFixed16(block->data(), count + 1);
  char* const rest = WriteVarint(element.key.rest.size(), data + begin);
  std::ranges::copy(element.data, std::ranges::copy(element.key.rest, rest).out);
}

void ReplaceIn(std::string* block, size_t index, std::string_view data) {
  const ElementBlock old(*block);
  const std::string_view old_data = old.At(index).data;
  char* const ends = block->data() + kCountBytes + old.count() * kOrderBytes;
  for (size_t i = index; data.size() != old_data.size() && i + 1 < old.count(); ++i) {
    char* const end = ends + i * kEndBytes;
    SetFixed16(end, ElementBlock::GetFixed16(end) + data.size() - old_data.size());
  }
  block->replace(static_cast<size_t>(old_data.data() - block->data()), old_data.size(), data);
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
  for (size_t i = index; i + 1 < count; ++i) {
    SetFixed16(ends + i * kEndBytes,
               ElementBlock::GetFixed16(ends + (i + 1) * kEndBytes) - dropped);
  }
  SetFixed16(block->data(), count);
  char* const data = block->data() + ElementBlock::HeadBytes(count);
  std::memmove(data, old_data.data(), begin);
  std::memmove(data + begin, old_data.data() + begin + dropped, old_data.size() - begin - dropped);
  block->resize(ElementBlock::HeadBytes(count) + old_data.size() - dropped);
}

}  // namespace cartwheel
