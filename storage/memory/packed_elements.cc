#include "storage/memory/packed_elements.h"

#include <cstring>

#include "base/coding.h"
#include "storage/collection/element.h"
#include "storage/collection/element_block.h"

namespace cartwheel {
namespace {

constexpr uint8_t kOneEntryOnly = 2;  // the count of an element without a cover
constexpr size_t kLatestAt = sizeof(uint64_t);
constexpr size_t kShortCopyBytes = 32;

// Moves to the block of the last table, which must have only one. Returns false for other shapes.
bool SkipToLastBlock(Reader* in) {
  constexpr uint8_t kUsualFlags = 3;  // no deadlines
  in->Raw(2 * sizeof(uint64_t));
  in->Varint();
  if (in->Byte() > kUsualFlags || in->Raw(3) != std::string_view("\0\0\0", 3)) return false;
  while (true) {
    const auto kind = static_cast<ElementKind>(in->Byte());
    in->Varint();
    if (in->Byte() != 1) return false;
    const uint64_t bytes = in->Varint();
    if (!in->ok()) return false;
    if (bytes == in->rest().size()) {
      return kind >= ElementKind::kHash && kind <= ElementKind::kSortedSet;
    }
    in->Raw(bytes);
  }
}

// Every command on such a collection passes all its elements. So the functions below check nothing:
// the bytes are those of an intact record, and their target has room.
struct TrustedBytes {
  const char* at;
  const char* end;

  char Byte() { return *at++; }
  uint64_t Varint() {
    uint64_t value = static_cast<uint8_t>(Byte());
    for (int shift = 7; static_cast<uint8_t>(at[-1]) >= 0x80; shift += 7) {
      // The 1 takes the top bit of the last byte away.
      value += (uint64_t{static_cast<uint8_t>(Byte())} - 1) << shift;
    }
    return value;
  }
  // May write kShortCopyBytes at `to`. A copy of a fixed size needs no call.
  char* CopyTo(char* to, size_t bytes) {
    if (bytes <= kShortCopyBytes && static_cast<size_t>(end - at) >= kShortCopyBytes) {
      std::memcpy(to, at, kShortCopyBytes);
    } else {
      std::memcpy(to, at, bytes);
    }
    at += bytes;
    return to + bytes;
  }
};

template <typename Number>
char* PutNumberAt(char* at, Number number) {
  std::memcpy(at, &number, sizeof(number));
  return at + sizeof(number);
}

// Returns the room for so many more bytes.
char* GrowForCopies(size_t bytes, std::string* out) {
  const size_t size = out->size();
  out->resize(size + bytes + kShortCopyBytes);
  return out->data() + size;
}

}  // namespace

[[gnu::flatten]] bool PackElements(std::string_view elements, const Actor& actor,
                                   std::string* packed) {
  Reader reader(elements);
  if (reader.Byte() != 1 || reader.Fixed64() != actor.node || reader.Fixed64() != actor.birth) {
    return false;
  }
  std::string_view head = reader.rest();
  if (!SkipToLastBlock(&reader)) return false;
  const ElementBlock block(reader.rest());
  head.remove_suffix(block.bytes().size());
  const uint64_t latest = GetFixed64(&head[kLatestAt]);
  const size_t count = block.count();
  PutBytes(packed, head);
  PutVarint(packed, block.bytes().size());
  PutVarint(packed, count);

  char* out = GrowForCopies(block.bytes().size(), packed);
  const std::string_view data = block.data();
  TrustedBytes in{data.data(), data.data() + data.size()};
  for (size_t i = 0; i < count; ++i) {
    const size_t name_bytes = in.Varint();
    out = in.CopyTo(WriteVarint(name_bytes, out), name_bytes);
    if (in.Byte() != kOneEntryOnly) return false;
    *out++ = in.Byte();
    if (in.Byte() != 0) return false;
    out = WriteVarint(in.Varint(), out);
    out = WriteVarint(latest - GetFixed64(in.at), out);
    in.at += sizeof(uint64_t);
    const auto rest_bytes = static_cast<size_t>(data.data() + block.BeginOf(i + 1) - in.at);
    out = in.CopyTo(WriteVarint(rest_bytes, out), rest_bytes);
  }
  packed->resize(static_cast<size_t>(out - packed->data()));
  return true;
}

[[gnu::flatten]] void UnpackElements(std::string_view packed, const Actor& actor,
                                     std::string* elements) {
  TrustedBytes in{packed.data(), packed.data() + packed.size()};
  const size_t head_bytes = in.Varint();
  const uint64_t latest = GetFixed64(in.at + kLatestAt);
  TrustedBytes behind{in.at + head_bytes, in.end};
  const size_t block_bytes = behind.Varint();
  const size_t count = behind.Varint();

  char* out = GrowForCopies(1 + sizeof(Actor) + head_bytes + block_bytes, elements);
  *out++ = 1;
  out = in.CopyTo(PutNumberAt(PutNumberAt(out, actor.node), actor.birth), head_bytes);
  in = behind;
  char* orders = PutNumberAt(out, static_cast<uint16_t>(count));
  char* ends = orders + count * ElementBlock::kOrderBytes;
  char* const data = out += ElementBlock::HeadBytes(count);
  for (size_t i = 0; i < count; ++i) {
    if (i > 0) ends = PutNumberAt(ends, static_cast<uint16_t>(out - data));
    const size_t name_bytes = in.Varint();
    orders = PutNumberAt(orders, KeyOf(ElementKind::kHash, {in.at, name_bytes}).order);
    out = in.CopyTo(WriteVarint(name_bytes, out), name_bytes);
    *out++ = kOneEntryOnly;
    *out++ = in.Byte();
    *out++ = 0;
    out = WriteVarint(in.Varint(), out);
    out = PutNumberAt(out, latest - in.Varint());
    out = in.CopyTo(out, in.Varint());
  }
  elements->resize(static_cast<size_t>(out - elements->data()));
}

}  // namespace cartwheel
