#include "values/rdb/dumped_value.h"

#include <absl/container/flat_hash_set.h>

#include <cmath>
#include <optional>
#include <utility>

#include "base/coding.h"
#include "base/hash.h"
#include "values/rdb/dump_reader.h"
#include "values/rdb/dump_writer.h"
#include "values/rdb/packed_readers.h"

namespace cartwheel {
namespace {

using Type = DumpedValue::Type;
using Element = DumpedValue::Element;
// False ends the walk.
using Visit = std::function<bool(const Element&)>;

// Types that a dump may have besides those that DumpWriter writes.
constexpr uint8_t kTextScores = 3;
constexpr uint8_t kZipmapHash = 9;
constexpr uint8_t kZiplistList = 10;
constexpr uint8_t kIntset = 11;
constexpr uint8_t kZiplistSortedSet = 12;
constexpr uint8_t kZiplistHash = 13;
constexpr uint8_t kZiplistsList = 14;
constexpr uint8_t kOldStream = 15;
constexpr uint8_t kListpackHash = 16;
constexpr uint8_t kListpackSortedSet = 17;
constexpr uint8_t kListpacksList = 18;
// How a node of such a list holds its elements: as one string, or in a listpack.
constexpr uint64_t kPlainNode = 1;
constexpr uint64_t kPackedNode = 2;

// The least bytes that a stored element takes, besides its name and its value.
constexpr uint64_t kElementBytes = 16;
// Restoring this many bytes of a stream costs as much work as one element.
constexpr uint64_t kStreamElementBytes = 64;

// Returns nothing for a type that we do not have.
std::optional<Type> TypeOfStored(uint8_t stored) {
  switch (stored) {
    case kDumpedString: return Type::kString;
    case kDumpedList:
    case kZiplistList:
    case kZiplistsList:
    case kListpacksList: return Type::kList;
    case kDumpedSet:
    case kIntset: return Type::kSet;
    case kDumpedHash:
    case kZipmapHash:
    case kZiplistHash:
    case kListpackHash: return Type::kHash;
    case kDumpedSortedSet:
    case kTextScores:
    case kZiplistSortedSet:
    case kListpackSortedSet: return Type::kSortedSet;
    case kOldStream:
    case kDumpedStream: return Type::kStream;
    default: return std::nullopt;
  }
}

bool WalkPlain(uint8_t stored, DumpReader* in, const Visit& visit) {
  std::string name_room;
  std::string value_room;
  for (uint64_t left = in->Count(); left > 0; --left) {
    Element element{in->String(&name_room)};
    if (stored == kDumpedHash) element.value = in->String(&value_room);
    if (stored == kDumpedSortedSet) element.score = in->Score();
    if (stored == kTextScores) element.score = in->TextScore();
    if (!in->ok() || std::isnan(element.score) || !visit(element)) return false;
  }
  return true;
}

template <typename Entries>
bool WalkPacked(Type type, Entries entries, const Visit& visit) {
  std::string name_room;
  std::string value_room;
  while (const auto name = entries.Next(&name_room)) {
    Element element{*name};
    if (type == Type::kHash || type == Type::kSortedSet) {
      const auto value = entries.Next(&value_room);
      if (!value) return false;
      element.value = *value;
    }
    if (type == Type::kSortedSet) {
      const auto score = ParseScore(element.value);
      if (!score) return false;
      element.score = *score;
    }
    if (!visit(element)) return false;
  }
  return entries.done();
}

// A list in several nodes.
bool WalkNodes(uint8_t stored, DumpReader* in, const Visit& visit) {
  std::string room;
  for (uint64_t left = in->Count(); left > 0; --left) {
    const uint64_t node = stored == kListpacksList ? in->Count() : kPackedNode;
    const std::string_view bytes = in->String(&room);
    if (!in->ok() || (node != kPlainNode && node != kPackedNode)) return false;
    const bool goes_on = node == kPlainNode ? visit({bytes})
                         : stored == kListpacksList
                             ? WalkPacked(Type::kList, ListpackReader(bytes), visit)
                             : WalkPacked(Type::kList, ZiplistReader(bytes), visit);
    if (!goes_on) return false;
  }
  return true;
}

bool Walk(uint8_t stored, Type type, DumpReader* in, const Visit& visit) {
  if (stored <= kDumpedSortedSet) return WalkPlain(stored, in, visit);
  if (stored == kZiplistsList || stored == kListpacksList) return WalkNodes(stored, in, visit);
  std::string room;
  const std::string_view packed = in->String(&room);
  switch (stored) {
    case kIntset: return WalkPacked(type, IntsetReader(packed), visit);
    case kZipmapHash: return WalkPacked(type, ZipmapReader(packed), visit);
    case kZiplistList:
    case kZiplistHash:
    case kZiplistSortedSet: return WalkPacked(type, ZiplistReader(packed), visit);
    default: return WalkPacked(type, ListpackReader(packed), visit);
  }
}

tl::unexpected<Status> TooLarge() {
  return Error(ErrorCode::kTooMany, "the dumped value is too large");
}
tl::unexpected<Status> BadFormat() { return Error(ErrorCode::kInvalid, "no value of ours"); }

}  // namespace

Result<DumpedValue> DumpedValue::Read(std::string_view dump, uint64_t most_bytes,
                                      WorkMeter* meter) {
  if (!IsWholeDump(dump, meter))
    return Error(ErrorCode::kCorrupt, "damaged, or of another version");
  DumpedValue value;
  value.bytes_ = dump.substr(0, dump.size() - kDumpTailBytes);
  DumpReader in(value.bytes_, most_bytes);
  value.stored_type_ = in.Byte();
  const auto type = in.ok() ? TypeOfStored(value.stored_type_) : std::nullopt;
  if (!type) return BadFormat();
  value.type_ = *type;
  value.most_bytes_ = most_bytes;

  uint64_t bytes = 0;
  bool is_sound = true;
  if (*type == Type::kString) {
    const std::string_view text = in.String(&value.text_);
    if (text.data() != value.text_.data()) AppendMetered(meter, text, &value.text_);
    bytes = text.size();
  } else if (*type == Type::kStream) {
    auto stream = ReadStream(value.stored_type_ == kDumpedStream, most_bytes, &in);
    is_sound = stream.has_value();
    if (is_sound) value.stream_ = *std::move(stream);
    bytes = RestoredBytes(value.stream_);
    value.elements_ = bytes / kStreamElementBytes;
  } else {
    absl::flat_hash_set<std::pair<uint64_t, uint64_t>> names;
    is_sound = Walk(value.stored_type_, *type, &in, [&](const Element& element) {
      bytes += kElementBytes + element.name.size() + element.value.size();
      ++value.elements_;
      Spend(meter, kReadElementWork);
      if (bytes > most_bytes || *type == Type::kList) return bytes <= most_bytes;
      const Hash128 name = HashWide(element.name, 0);
      return names.emplace(name.high, name.low).second;
    });
    is_sound = is_sound && value.elements_ > 0;
  }
  if (bytes > most_bytes || in.met_too_long()) return TooLarge();
  if (!is_sound || !in.done()) return BadFormat();
  return value;
}

void DumpedValue::ForEach(const std::function<void(const Element&)>& visit) const {
  DumpReader in(bytes_.substr(1), most_bytes_);
  Walk(stored_type_, type_, &in, [&visit](const Element& element) {
    visit(element);
    return true;
  });
}

}  // namespace cartwheel
