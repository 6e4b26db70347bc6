#include "legacy/first_record.h"

#include <algorithm>
#include <span>
#include <utility>
#include <vector>

#include "base/coding.h"
#include "base/hash.h"

namespace cartwheel::legacy {
namespace {

constexpr uint8_t kFirstRecordVersion = 1;
constexpr uint8_t kHasMark = 1;
// Bits of a sibling's kind.
constexpr uint8_t kIsTombstone = 1;
constexpr uint8_t kHasAttempt = 2;
constexpr uint8_t kHasReplaces = 4;

std::optional<Dot> ReadFirstDot(Reader* in, std::span<const Actor> actors) {
  const uint64_t actor = in->Varint();
  const uint64_t counter = in->Varint();
  if (counter == 0 || actor >= actors.size()) return std::nullopt;
  return Dot{actors[actor], counter};
}

// The first release took unsigned contexts, so a client could name any counter. No write has a dot
// above kMaxCounter, and the context forgets such dots. Adjacent dots become runs.
bool ReadFirstContext(Reader* in, std::vector<Actor>* actors, CausalContext* context) {
  for (uint64_t left = in->Varint(); left > 0; --left) {
    const Actor actor{in->Fixed64(), in->Fixed64()};
    const uint64_t seen = std::min(in->Varint(), CausalContext::kMaxCounter);
    if (!in->ok() || (!actors->empty() && actor <= actors->back())) return false;
    actors->push_back(actor);
    if (seen > 0) context->AddRun({actor, 1, seen});
  }
  for (uint64_t left = in->Varint(); left > 0; --left) {
    const auto dot = ReadFirstDot(in, *actors);
    if (!dot) return false;
    if (dot->counter <= CausalContext::kMaxCounter) context->Add(*dot);
  }
  return in->ok();
}

bool ReadFirstReplaces(Reader* in, std::vector<Replaced>* replaces) {
  const uint64_t count = in->Varint();
  if (count == 0 || count > kMostReplaced) return false;
  replaces->resize(count);
  for (Replaced& replaced : *replaces) replaced = {in->Fixed64(), in->Byte()};
  return std::ranges::count(*replaces, 0, &Replaced::attempt) == 0;
}

std::optional<Sibling> ReadFirstSibling(Reader* in, std::span<const Actor> actors) {
  const auto dot = ReadFirstDot(in, actors);
  if (!dot) return std::nullopt;
  Sibling sibling;
  sibling.dot = *dot;
  sibling.time = in->Fixed64();
  sibling.operation = in->Fixed64();
  sibling.expires_at_ms = static_cast<int64_t>(in->Varint());
  const uint8_t bits = in->Byte();
  sibling.kind = (bits & kIsTombstone) != 0 ? Kind::kTombstone : Kind::kValue;
  sibling.bytes = in->Bytes();
  if ((bits & kHasAttempt) != 0) sibling.attempt = in->Byte();
  if ((bits & kHasReplaces) != 0 && !ReadFirstReplaces(in, &sibling.replaces)) return std::nullopt;
  const bool known_bits = bits <= (kIsTombstone | kHasAttempt | kHasReplaces);
  if (!in->ok() || !known_bits || sibling.time > kLatestTime) return std::nullopt;
  return sibling;
}

bool ReadFirstObject(Reader* in, Object* object) {
  std::vector<Actor> actors;
  if (!ReadFirstContext(in, &actors, &object->context)) return false;
  CausalContext taken;  // the dots of the siblings so far
  for (uint64_t left = in->Varint(); left > 0; --left) {
    auto sibling = ReadFirstSibling(in, actors);
    if (!sibling || !object->context.Contains(sibling->dot)) return false;
    if (taken.Contains(sibling->dot)) return false;
    if (!object->siblings.empty() && !object->siblings.back().NewerThan(*sibling)) return false;
    taken.Add(sibling->dot);
    object->siblings.push_back(*std::move(sibling));
  }
  return in->done();
}

}  // namespace

std::optional<FirstRecord> ReadFirstRecord(std::string_view image) {
  Reader in(image);
  if (in.Byte() != kFirstRecordVersion) return std::nullopt;
  const uint64_t version_hash = in.Fixed64();
  const uint32_t checksum = in.Fixed32();
  if (checksum != static_cast<uint32_t>(Hash64(in.rest(), version_hash))) return std::nullopt;
  FirstRecord record;
  if ((in.Byte() & kHasMark) != 0) record.mark = in.Fixed64();
  const uint64_t db = in.Varint();
  record.db = static_cast<uint32_t>(db);
  record.key = in.Bytes();
  if (db > UINT32_MAX || !ReadFirstObject(&in, &record.object)) return std::nullopt;
  return record;
}

std::optional<Position> KeyPositionOf(const FirstRecord& record, const Position& place) {
  if (place.slot >= kEngineSlots) return std::nullopt;
  const auto slot = static_cast<uint16_t>(place.slot % kSlotCount);
  if (slot != HashSlot(record.key, Partitioner::kSlot) &&
      slot != HashSlot(record.key, Partitioner::kMd5)) {
    return std::nullopt;
  }
  const Position key = PositionIn(slot, record.db, record.key);
  if (place != (IsHint(place) ? HintPosition(place.high, key) : key)) return std::nullopt;
  return key;
}

}  // namespace cartwheel::legacy
