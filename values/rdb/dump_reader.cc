#include "values/rdb/dump_reader.h"

#include <fmt/format.h>

#include <bit>
#include <charconv>
#include <cmath>
#include <limits>

#include "values/rdb/crc64.h"
#include "values/rdb/dump_writer.h"
#include "values/rdb/lzf.h"
#include "values/rdb/packed_readers.h"
#include "values/rdb/rdb_format.h"

namespace cartwheel {

bool IsWholeDump(std::string_view dump, WorkMeter* meter) {
  if (dump.size() < kDumpTailBytes) return false;
  if (LacksChecksum(dump)) return true;
  const std::string_view checked = dump.substr(0, dump.size() - sizeof(uint64_t));
  return VersionOfDump(dump) <= kLastPossibleRdb &&
         GetFixed64(checked.data() + checked.size()) == Crc64(checked, meter);
}

uint16_t VersionOfDump(std::string_view dump) {
  const std::string_view version = dump.substr(dump.size() - kDumpTailBytes, kDumpVersionBytes);
  return static_cast<uint16_t>(PackedInteger(version));
}

bool IsOfLaterVersion(std::string_view dump) {
  const uint16_t version = VersionOfDump(dump);
  return IsLaterVersion(FamilyOfVersion(version), version);
}

bool LacksChecksum(std::string_view dump) {
  return GetFixed64(dump.data() + dump.size() - sizeof(uint64_t)) == 0 && IsOfLaterVersion(dump) &&
         FamilyOfVersion(VersionOfDump(dump)) == RdbFamily::kRedis;
}

bool HasKeyNotes(std::string_view dump) {
  return dump.size() > kDumpTailBytes && static_cast<uint8_t>(dump[0]) == kRdbKeyNotes &&
         FamilyOfVersion(VersionOfDump(dump)) == RdbFamily::kRedis;
}

bool DumpReader::FallShort(uint64_t bytes) {
  if (ok()) {
    wanted_ = bytes;
    missing_ = bytes - left();
  }
  Fail();
  return false;
}

// Makes this read and all later ones fail.
uint64_t DumpReader::Fail() {
  in_.Raw(UINT64_MAX);
  return 0;
}

uint64_t DumpReader::Count() { return CountOf(Byte()); }

uint64_t DumpReader::CountOf(uint8_t head) {
  if (head < 0x40) return head;
  if (head < 0x80) {
    const uint64_t high = head & 0x3f;
    return high << 8 | Byte();
  }
  switch (head) {
    case 0x80: return __builtin_bswap32(Fixed32());
    case 0x81: return __builtin_bswap64(Fixed64());
    default: return Fail();
  }
}

std::string_view DumpReader::String(std::string* room) {
  const uint8_t head = Byte();
  switch (head) {
    case 0xc0:
    case 0xc1:
    case 0xc2: {
      const fmt::format_int text(PackedInteger(Raw(size_t{1} << (head & 3))));
      return room->assign(text.data(), text.size());
    }
    case 0xc3: return PackedString(room);
    default: return Raw(CountOf(head));
  }
}

std::string_view DumpReader::PackedString(std::string* room) {
  const uint64_t packed_bytes = Count();
  const uint64_t bytes = Count();
  const std::string_view packed = Raw(packed_bytes);
  met_too_long_ = met_too_long_ || (ok() && bytes > most_bytes_);
  if (ok() && bytes <= most_bytes_ && Unpack(packed, bytes, room)) return *room;
  Fail();
  return {};
}

double DumpReader::Score() { return std::bit_cast<double>(Fixed64()); }

double DumpReader::TextScore() {
  constexpr double kInfinity = std::numeric_limits<double>::infinity();
  const uint8_t length = Byte();
  if (length == 0xff) return -kInfinity;
  if (length == 0xfe) return kInfinity;
  // 0xfd is no number.
  const auto score = length == 0xfd ? std::nullopt : ParseScore(Raw(length));
  return score ? *score : static_cast<double>(Fail());
}

std::optional<double> ParseScore(std::string_view text) {
  double score = 0;
  const char* const end = text.data() + text.size();
  const auto [rest, error] = std::from_chars(text.data(), end, score);
  if (error != std::errc() || rest != end || std::isnan(score)) return std::nullopt;
  return score;
}

}  // namespace cartwheel
