#include "storage/memory/held_record.h"

#include <algorithm>
#include <cstring>
#include <utility>

#include "base/allocated.h"
#include "base/coding.h"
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

HeldRecord RecordPacker::Pack(std::string_view image) {
  return TryPack(image) ? HeldRecord(packed_, HeldRecord::kPacked) : HeldRecord(image);
}

bool RecordPacker::TryPack(std::string_view image) {
  if (image.size() > kMostBytes) return false;
  const auto record = ReadIntact(image);
  if (!record) return false;
  Reader object(record->object);
  if (object.Byte() != 1) return false;
  const uint64_t node = object.Fixed64();
  const uint64_t birth = object.Fixed64();
  const uint64_t counter = object.Varint();
  if (object.Raw(kOneSibling.size()) != kOneSibling || object.Varint() != counter) return false;
  if (!object.ok() || (record->mark != 0 && record->mark != birth)) return false;
  const auto index = static_cast<size_t>(std::ranges::find(nodes_, node) - nodes_.begin());
  if (index == kMostNodes) return false;
  if (index == nodes_.size()) nodes_.push_back(node);

  packed_.clear();
  PutFixed64(&packed_, record->version_hash);
  packed_.push_back(static_cast<char>(index << kRecordFlagBits | record->flags()));
  PutFixed64(&packed_, birth);
  PutVarint(&packed_, counter);
  PutVarint(&packed_, record->db);
  PutBytes(&packed_, record->key);
  packed_.append(object.rest());
  return true;
}

std::string_view RecordPacker::ImageOf(const HeldRecord& record, std::string* buffer) const {
  if (!record.Is(HeldRecord::kPacked)) return record.bytes();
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

  buffer->clear();
  BeginRecord(head, 0, buffer);
  buffer->push_back(1);
  PutFixed64(buffer, nodes_[node >> kRecordFlagBits]);
  PutFixed64(buffer, birth);
  PutVarint(buffer, counter);
  buffer->append(kOneSibling);
  PutVarint(buffer, counter);
  buffer->append(packed.rest());
  EndRecord(0, buffer->size(), head.version_hash, buffer);
  return *buffer;
}

}  // namespace cartwheel
