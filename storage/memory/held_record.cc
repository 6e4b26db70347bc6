#include "storage/memory/held_record.h"

#include <algorithm>
#include <cstring>
#include <utility>

#include "base/allocated.h"
#include "base/coding.h"
#include "storage/cell.h"
#include "storage/record.h"

namespace cartwheel {
namespace {

constexpr size_t kFrequencyAt = 4;
constexpr size_t kFlagsAt = 5;
constexpr size_t kLengthAt = 6;

constexpr int kRecordFlagBits = 2;
constexpr size_t kMostNodes = 64;
// Between the actor and the sibling's counter: no cloud, one sibling, of the first actor.
constexpr std::string_view kOneSibling{"\0\1\0", 3};
constexpr int kDistanceBits = 48;  // 24 days each way

uint64_t HashOfLone(const Position& position, const Dot& dot) {
  Cell cell;
  cell.Replace(dot, 0, 0, nullptr);
  return cell.VersionHash(position);
}

// Extends the sign of the lowest kDistanceBits.
uint64_t Widened(uint64_t distance) {
  constexpr int kSpare = 64 - kDistanceBits;
  return static_cast<uint64_t>(static_cast<int64_t>(distance << kSpare) >> kSpare);
}

// The object up to its first entry's counter.
void WriteLoneActor(const Dot& dot, Writer* out) {
  out->Byte(1);
  out->Fixed64(dot.actor.node);
  out->Fixed64(dot.actor.birth);
  out->Varint(dot.counter);
}

std::string_view PayloadOf(const char* block) {
  const char* at = block + kLengthAt;
  size_t length = 0;
  for (int shift = 0;; shift += 7) {
    const auto byte = static_cast<uint8_t>(*at++);
    length |= size_t{byte & 0x7fU} << shift;
    if (byte < 0x80) return {at, length};
  }
}

size_t BlockBytes(size_t payload) { return kLengthAt + VarintLength(payload) + payload; }

// Returns the block's pointer, or nullptr if the block lacks the flag.
template <typename Owned>
Owned* OwnedBy(const char* block, HeldRecord::Flag flag) {
  void* owned = nullptr;
  if ((block[kFlagsAt] & flag) != 0) std::memcpy(&owned, PayloadOf(block).data(), sizeof(owned));
  return static_cast<Owned*>(owned);
}
Bytes* AdoptedBy(const char* block) { return OwnedBy<Bytes>(block, HeldRecord::kAdopted); }
OpenRecord* OpenIn(const char* block) { return OwnedBy<OpenRecord>(block, HeldRecord::kOpen); }

template <typename Owned>
HeldRecord Owning(Owned value, HeldRecord::Flag flag) {
  const void* const owned = std::make_unique<Owned>(std::move(value)).release();
  return HeldRecord({reinterpret_cast<const char*>(&owned), sizeof(owned)}, flag);
}

}  // namespace

HeldRecord::HeldRecord(std::string_view bytes, uint8_t flags)
    : block_(std::allocator<char>().allocate(BlockBytes(bytes.size()))) {
  std::string head(kLengthAt, 0);
  head[kFlagsAt] = static_cast<char>(flags);
  PutVarint(&head, bytes.size());
  std::copy(bytes.begin(), bytes.end(), std::copy(head.begin(), head.end(), block_.get()));
}

HeldRecord HeldRecord::Adopt(Bytes image) { return Owning(std::move(image), kAdopted); }

HeldRecord HeldRecord::Open(OpenRecord&& record) {
  const Elements& elements = *record.object.elements;
  if (elements.Find(ElementKind::kSortedSet) != nullptr) elements.OrderByScore(nullptr);
  return Owning(std::move(record), kOpen);
}

void HeldRecord::Free::operator()(char* block) const {
  delete AdoptedBy(block);
  delete OpenIn(block);
  std::allocator<char>().deallocate(block, BlockBytes(PayloadOf(block).size()));
}

const OpenRecord* HeldRecord::open() const { return OpenIn(block_.get()); }

OpenRecord* HeldRecord::open() { return OpenIn(block_.get()); }

std::string_view HeldRecord::bytes() const {
  if (Is(kOpen)) return {};
  const Bytes* const adopted = AdoptedBy(block_.get());
  return adopted != nullptr ? adopted->view() : PayloadOf(block_.get());
}

Bytes HeldRecord::Share() const { return Is(kAdopted) ? *AdoptedBy(block_.get()) : Bytes(); }

size_t HeldRecord::held() const {
  if (const OpenRecord* const record = open()) {
    return AllocatedFor(BlockBytes(sizeof(void*))) + AllocatedFor(sizeof(OpenRecord)) +
           record->Allocated();
  }
  const Bytes* const adopted = AdoptedBy(block_.get());
  return AllocatedFor(adopted != nullptr ? adopted->size() : BlockBytes(bytes().size()));
}

void HeldRecord::PrefetchRest() const {
  constexpr size_t kMostPrefetchedBytes = 1024;
  const std::string_view payload = PayloadOf(block_.get()).substr(0, kMostPrefetchedBytes);
  PrefetchRange(block_.get() + kCacheLineBytes, payload.end());
}

bool HeldRecord::Is(Flag flag) const { return (block_.get()[kFlagsAt] & flag) != 0; }

void HeldRecord::Set(Flag flag) {
  block_.get()[kFlagsAt] = static_cast<char>(block_.get()[kFlagsAt] | flag);
}

void HeldRecord::Clear(Flag flag) {
  block_.get()[kFlagsAt] = static_cast<char>(block_.get()[kFlagsAt] & ~flag);
}

UseNote HeldRecord::use() const {
  return {GetFixed32(block_.get()), static_cast<uint8_t>(block_.get()[kFrequencyAt])};
}

void HeldRecord::set_use(UseNote use) {
  std::memcpy(block_.get(), &use.tick, sizeof(use.tick));
  block_.get()[kFrequencyAt] = static_cast<char>(use.frequency);
}

HeldRecord RecordPacker::Pack(const Position& position, std::string_view image) {
  const uint8_t form = TryPack(position, image);
  return form != 0 ? HeldRecord(packed_, form) : HeldRecord(image);
}

uint8_t RecordPacker::TryPack(const Position& position, std::string_view image) {
  if (image.size() > kMostBytes) return 0;
  const auto record = ReadIntact(image);
  if (!record) return 0;
  Reader object(record->object);
  if (object.Byte() != 1) return 0;
  const uint64_t node = object.Fixed64();
  const uint64_t birth = object.Fixed64();
  const uint64_t counter = object.Varint();
  if (object.Raw(kOneSibling.size()) != kOneSibling || object.Varint() != counter) return 0;
  if (!object.ok() || (record->mark != 0 && record->mark != birth)) return 0;
  const auto index = static_cast<size_t>(std::ranges::find(nodes_, node) - nodes_.begin());
  if (index == kMostNodes) return 0;
  if (index == nodes_.size()) nodes_.push_back(node);

  packed_.clear();
  if (TryPackLone(position, *record, {{node, birth}, counter}, index, object.rest())) {
    return HeldRecord::kPacked | HeldRecord::kLone;
  }
  PutFixed64(&packed_, record->version_hash);
  packed_.push_back(static_cast<char>(index << kRecordFlagBits | record->flags()));
  PutFixed64(&packed_, birth);
  PutVarint(&packed_, counter);
  PutVarint(&packed_, record->db);
  PutBytes(&packed_, record->key);
  packed_.append(object.rest());
  return HeldRecord::kPacked;
}

[[gnu::flatten]] bool RecordPacker::TryPackLone(const Position& position, const RecordView& record,
                                                const Dot& dot, size_t node,
                                                std::string_view sibling) {
  Reader in(sibling);
  const uint64_t time = in.Fixed64();
  const uint64_t operation = in.Fixed64();
  const uint64_t expires_at_ms = in.Varint();
  if (in.Byte() != static_cast<uint8_t>(Kind::kValue) || !record.has_value) return false;
  const std::string_view value = in.Bytes();
  const uint64_t distance = dot.actor.birth - time;
  if (!in.done() || Widened(distance) != distance) return false;
  if (record.version_hash != HashOfLone(position, dot)) return false;

  const bool has_bracket = record.db != 0 || expires_at_ms != 0;
  const uint64_t flags = (record.flags() & kRecordHasMark) | (has_bracket ? kRecordHasValue : 0);
  Writer out(&packed_);
  out.Byte(static_cast<uint8_t>(node << kRecordFlagBits | flags));
  out.Raw({reinterpret_cast<const char*>(&distance), kDistanceBits / 8});
  out.Varint(dot.counter);
  if (has_bracket) {
    out.Varint(record.db);
    out.Varint(expires_at_ms);
  }
  out.Bytes(record.key);
  out.Fixed64(time);
  out.Fixed64(operation);
  out.Raw(value);
  return true;
}

[[gnu::flatten]] void RecordPacker::UnpackLone(const Position& position, std::string_view bytes,
                                               std::string* buffer) const {
  Reader in(bytes);
  const uint8_t node = in.Byte();
  const uint64_t distance = Widened(GetFixed64(in.Raw(kDistanceBits / 8).data()));
  const uint64_t counter = in.Varint();
  const bool has_bracket = (node & kRecordHasValue) != 0;
  RecordView head;
  head.db = has_bracket ? static_cast<uint32_t>(in.Varint()) : 0;
  const uint64_t expires_at_ms = has_bracket ? in.Varint() : 0;
  head.key = in.Bytes();
  const uint64_t time = in.Fixed64();
  const Dot dot{{nodes_[node >> kRecordFlagBits], time + distance}, counter};
  head.version_hash = HashOfLone(position, dot);
  head.mark = (node & kRecordHasMark) != 0 ? dot.actor.birth : 0;
  head.has_value = true;

  BeginRecord(head, 0, buffer);
  {
    Writer out(buffer);
    WriteLoneActor(dot, &out);
    out.Raw(kOneSibling);
    out.Varint(counter);
    out.Fixed64(time);
    out.Fixed64(in.Fixed64());
    out.Varint(expires_at_ms);
    out.Byte(static_cast<uint8_t>(Kind::kValue));
    out.Bytes(in.rest());
  }
  EndRecord(0, buffer->size(), head.version_hash, buffer);
}

std::string_view RecordPacker::ImageOf(const Position& position, const HeldRecord& record,
                                       std::string* buffer) const {
  if (!record.Is(HeldRecord::kPacked)) return record.bytes();
  buffer->clear();
  if (record.Is(HeldRecord::kLone)) {
    UnpackLone(position, record.bytes(), buffer);
    return *buffer;
  }
  Reader packed(record.bytes());
  RecordView head;
  head.version_hash = packed.Fixed64();
  const uint8_t node = packed.Byte();
  const uint64_t birth = packed.Fixed64();
  const uint64_t counter = packed.Varint();
  head.mark = (node & kRecordHasMark) != 0 ? birth : 0;
  head.has_value = (node & kRecordHasValue) != 0;
  head.db = static_cast<uint32_t>(packed.Varint());
  head.key = packed.Bytes();

  BeginRecord(head, 0, buffer);
  const Dot dot{{nodes_[node >> kRecordFlagBits], birth}, counter};
  {
    Writer out(buffer);
    WriteLoneActor(dot, &out);
    out.Raw(kOneSibling);
    out.Varint(counter);
    out.Raw(packed.rest());
  }
  EndRecord(0, buffer->size(), head.version_hash, buffer);
  return *buffer;
}

}  // namespace cartwheel
