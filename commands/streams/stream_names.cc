#include "commands/streams/stream_names.h"

#include <algorithm>
#include <bit>

#include "base/coding.h"
#include "base/hash.h"

namespace cartwheel {
namespace {

// No name of an element is shorter.
constexpr size_t kLeastBytes = 8;
constexpr size_t kPlaceBytes = 20;
constexpr char kEscaped = '\xff';
constexpr char kTextEnd = '\x01';

void AppendText(std::string* out, std::string_view text) {
  for (size_t zero = text.find('\0'); zero != text.npos; zero = text.find('\0')) {
    out->append(text.substr(0, zero + 1)).push_back(kEscaped);
    text.remove_prefix(zero + 1);
  }
  out->append(text);
  out->push_back('\0');
  out->push_back(kTextEnd);
}

std::string UnescapedAt(std::string_view name, size_t begin) {
  std::string text;
  for (size_t i = begin; i < name.size(); ++i) {
    text.push_back(name[i]);
    if (name[i] != '\0') continue;
    ++i;
    if (i < name.size() && name[i] == kEscaped) continue;
    text.pop_back();
    break;
  }
  return text;
}

// The prefix, `part` unless that is 0, and the place. It allocates once.
[[gnu::flatten]] std::string WithPlace(std::string_view prefix, char part,
                                       const StreamPlace& place) {
  std::string name;
  name.resize_and_overwrite(prefix.size() + 1 + kPlaceBytes, [&](char* const begin, size_t) {
    char* at = std::copy(prefix.begin(), prefix.end(), begin);
    if (part != 0) *at++ = part;
    at = WriteFixed(std::byteswap(place.id.ms), at);
    at = WriteFixed(std::byteswap(place.id.sequence), at);
    return WriteFixed(std::byteswap(place.who), at) - begin;
  });
  return name;
}

std::string Ending(std::string name) { return name.append(4, '\0'); }

}  // namespace

uint32_t FoldedActor(const Actor& actor) {
  return static_cast<uint32_t>(
      Hash64(std::string_view(reinterpret_cast<const char*>(&actor), sizeof(actor))));
}

std::string StreamHeadName() { return {"\x01\0\0\0\0\0\0\0", kLeastBytes}; }

std::string StreamEntryName(const StreamPlace& place) {
  return WithPlace(kStreamEntries, 0, place);
}

StreamPlace PlaceIn(std::string_view name) {
  if (name.size() < kPlaceBytes) return {};
  const char* const place = name.data() + name.size() - kPlaceBytes;
  return {{__builtin_bswap64(GetFixed64(place)), __builtin_bswap64(GetFixed64(place + 8))},
          __builtin_bswap32(GetFixed32(place + 16))};
}

std::string BeginOf(std::string_view prefix) {
  std::string name(prefix);
  if (name.size() < kLeastBytes) name.append(kLeastBytes - name.size(), '\0');
  return name;
}

std::string EndOf(std::string_view prefix) {
  std::string name(prefix);
  ++name.back();  // a small number, or the end of a text
  return BeginOf(name);
}

GroupNames::GroupNames(std::string_view group) : all_(kStreamGroups) { AppendText(&all_, group); }

std::string GroupNames::Itself() const { return Ending(all_ + '\0'); }

std::string GroupNames::Consumer(std::string_view consumer) const {
  std::string name = Consumers();
  AppendText(&name, consumer);
  return Ending(std::move(name));
}

std::string GroupNames::Pending(const StreamPlace& place) const {
  return WithPlace(all_, kPendingPart, place);
}

std::string GroupNames::PendingOf(std::string_view consumer) const {
  std::string prefix = all_ + '\x03';
  AppendText(&prefix, consumer);
  return prefix;
}

std::string GroupNames::PendingOf(std::string_view consumer, const StreamPlace& place) const {
  return WithPlace(PendingOf(consumer), 0, place);
}

std::string GroupNames::Late(const StreamPlace& place) const { return WithPlace(Late(), 0, place); }

std::string GroupNames::Released(uint64_t turn, const StreamPlace& place) const {
  std::string prefix = Released();
  PutFixed64(&prefix, __builtin_bswap64(turn));
  return WithPlace(prefix, 0, place);
}

uint64_t GroupNames::TurnIn(std::string_view name) const {
  const std::string prefix = Released();
  if (!name.starts_with(prefix) || name.size() < prefix.size() + sizeof(uint64_t)) return 0;
  return __builtin_bswap64(GetFixed64(name.data() + prefix.size()));
}

std::string GroupNames::GroupIn(std::string_view name) {
  return UnescapedAt(name, kStreamGroups.size());
}

std::string GroupNames::ConsumerIn(std::string_view name) const {
  return UnescapedAt(name, all_.size() + 1);
}

}  // namespace cartwheel
