#include "storage/position.h"

#include <algorithm>
#include <charconv>

#include "base/hash.h"
#include "base/hash_tag.h"

namespace cartwheel {
namespace {

void PutBigEndian(uint64_t value, char* out) {
  value = __builtin_bswap64(value);
  __builtin_memcpy(out, &value, sizeof(value));
}

uint64_t GetBigEndian(const char* bytes) {
  uint64_t value;
  __builtin_memcpy(&value, bytes, sizeof(value));
  return __builtin_bswap64(value);
}

}  // namespace

uint16_t HashSlot(std::string_view key, Partitioner partitioner) {
  const std::string_view tag = HashTag(key);
  if (partitioner == Partitioner::kSlot) return Crc16(tag) & (kSlotCount - 1);
  const auto digest = Md5(tag);
  return static_cast<uint16_t>((digest[0] << 6) | (digest[1] >> 2));
}

std::optional<uint16_t> KeyPlacement::SlotOfAll(uint32_t db) const {
  if (!together.Contains(db)) return std::nullopt;
  static constexpr auto kCompute = [](uint32_t number) {
    char name[12] = "db";
    const uint16_t crc = Crc16({name, std::to_chars(name + 2, std::end(name), number).ptr});
    return static_cast<uint16_t>(crc & (kSlotCount - 1));
  };
  // Each command asks several times, and nearly always about one of these.
  static const auto kUsual = [] {
    std::array<uint16_t, 16> slots{};
    for (uint32_t number = 0; number < slots.size(); ++number) slots[number] = kCompute(number);
    return slots;
  }();
  return db < kUsual.size() ? kUsual[db] : kCompute(db);
}

uint16_t KeyPlacement::SlotOf(uint32_t db, std::string_view key) const {
  return together.Contains(db) ? *SlotOfAll(db) : HashSlot(key, partitioner);
}

Position PositionIn(uint16_t slot, uint32_t db, std::string_view key) {
  const Hash128 hash = HashWide(key, db);
  return {slot, hash.high, hash.low};
}

Position PositionOf(uint32_t db, std::string_view key, const KeyPlacement& placement) {
  return PositionIn(placement.SlotOf(db, key), db, key);
}

void EncodePosition(const Position& position, char out[kPositionBytes]) {
  out[0] = static_cast<char>(position.slot >> 8);
  out[1] = static_cast<char>(position.slot & 0xff);
  PutBigEndian(position.high, out + 2);
  PutBigEndian(position.low, out + 10);
}

Position DecodePosition(const char bytes[kPositionBytes]) {
  Position position;
  position.slot =
      static_cast<uint16_t>((static_cast<uint8_t>(bytes[0]) << 8) | static_cast<uint8_t>(bytes[1]));
  position.high = GetBigEndian(bytes + 2);
  position.low = GetBigEndian(bytes + 10);
  return position;
}

uint64_t ToCursor(const Position& position) {
  return (static_cast<uint64_t>(position.slot) << kCursorHashBits) |
         (position.high >> (64 - kCursorHashBits));
}

Position FromCursor(uint64_t cursor) {
  cursor = std::min(cursor, kCursorEnd - 1);
  return {static_cast<uint16_t>(cursor >> kCursorHashBits), cursor << (64 - kCursorHashBits), 0};
}

}  // namespace cartwheel
