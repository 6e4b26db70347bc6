#include "values/rdb/stored_form.h"

#include <algorithm>
#include <cmath>
#include <string>

#include "base/decimal.h"
#include "base/hash.h"
#include "values/rdb/packed_readers.h"

namespace cartwheel {
namespace {

using Item = StoredForm::Item;
using Deadline = StoredForm::Deadline;

constexpr bool kCounted = true;
constexpr bool kOneItem = false;

// Redis and Valkey agree on these.
constexpr StoredForm kCommonForms[] = {
    {kDumpedString, DumpedType::kString, kDumpVersion},
    {kDumpedList, DumpedType::kList, kDumpVersion},
    {kDumpedSet, DumpedType::kSet, kDumpVersion},
    {3, DumpedType::kSortedSet, kDumpVersion, Item::kTextScore},
    {kDumpedHash, DumpedType::kHash, kDumpVersion},
    {kDumpedSortedSet, DumpedType::kSortedSet, kDumpVersion},
    {9, DumpedType::kHash, kDumpVersion, Item::kZipmap, kOneItem},
    {10, DumpedType::kList, kDumpVersion, Item::kZiplist, kOneItem},
    {11, DumpedType::kSet, kDumpVersion, Item::kIntset, kOneItem},
    {12, DumpedType::kSortedSet, kDumpVersion, Item::kZiplist, kOneItem},
    {13, DumpedType::kHash, kDumpVersion, Item::kZiplist, kOneItem},
    {14, DumpedType::kList, kDumpVersion, Item::kZiplist, kCounted},
    {15, DumpedType::kStream, kDumpVersion},
    {16, DumpedType::kHash, kDumpVersion, Item::kListpack, kOneItem},
    {17, DumpedType::kSortedSet, kDumpVersion, Item::kListpack, kOneItem},
    {18, DumpedType::kList, kDumpVersion, Item::kNode, kCounted},
    {kDumpedStream, DumpedType::kStream, kDumpVersion},
    {20, DumpedType::kSet, 11, Item::kListpack, kOneItem},
    {kDumpedActiveStream, DumpedType::kStream, kActiveStreamVersion},
};
constexpr StoredForm kRedisForms[] = {
    {22, DumpedType::kHash, kExpiringHashVersion, Item::kPlain, kCounted, Deadline::kBefore},
    {23, DumpedType::kHash, kExpiringHashVersion, Item::kListpack, kOneItem, Deadline::kBehind},
    {kDumpedExpiringHash, DumpedType::kHash, kExpiringHashVersion, Item::kPlain, kCounted,
     Deadline::kBefore, true},
    {25, DumpedType::kHash, kExpiringHashVersion, Item::kListpack, kOneItem, Deadline::kBehind,
     true},
    {26, DumpedType::kStream, 13},
    {27, DumpedType::kStream, 14},
    {29, DumpedType::kHash, 15, Item::kCompact},
    {30, DumpedType::kHash, 15, Item::kCompact},
    {31, DumpedType::kHash, 15, Item::kCompact},
    {32, DumpedType::kHash, 15, Item::kCompact},
};
constexpr StoredForm kValkeyHashForm = {kDumpedValkeyHash, DumpedType::kHash, kValkeyRdb,
                                        Item::kPlain,      kCounted,          Deadline::kBehind};

// How a node of a list holds its elements: as one string, or in a listpack.
constexpr uint64_t kPlainNode = 1;
constexpr uint64_t kPackedNode = 2;

// Nothing if the time is out of range.
std::optional<int64_t> DeadlineOfTtl(uint64_t ttl, uint64_t earliest_ms) {
  if (ttl == 0) return 0;
  if (earliest_ms > INT64_MAX || ttl - 1 > INT64_MAX - earliest_ms) return std::nullopt;
  return std::max<int64_t>(static_cast<int64_t>(earliest_ms + ttl - 1), 1);
}

bool WalkPlain(const StoredForm& form, const ItemsHead& head, DumpReader* in, VisitElement visit) {
  std::string name_room;
  std::string value_room;
  DumpedElement element;
  if (form.deadline == Deadline::kBefore) {
    const auto deadline = DeadlineOfTtl(in->Count(), form.has_earliest ? head.earliest_ms : 1);
    if (!deadline) return false;
    element.expires_at_ms = *deadline;
  }
  element.name = in->String(&name_room);
  if (form.type == DumpedType::kHash) element.value = in->String(&value_room);
  if (form.type == DumpedType::kSortedSet) {
    element.score = form.item == Item::kTextScore ? in->TextScore() : in->Score();
  }
  if (form.deadline == Deadline::kBehind) {
    const auto deadline = static_cast<int64_t>(in->Fixed64());
    element.expires_at_ms = deadline < 0 ? 0 : std::max<int64_t>(deadline, 1);
  }
  return in->ok() && !std::isnan(element.score) && visit(element);
}

template <typename Entries>
bool WalkPacked(const StoredForm& form, Entries entries, VisitElement visit) {
  std::string name_room;
  std::string value_room;
  std::string deadline_room;
  while (const auto name = entries.Next(&name_room)) {
    DumpedElement element{*name};
    if (form.type == DumpedType::kHash || form.type == DumpedType::kSortedSet) {
      const auto value = entries.Next(&value_room);
      if (!value) return false;
      element.value = *value;
    }
    if (form.type == DumpedType::kSortedSet) {
      const auto score = ParseScore(std::exchange(element.value, {}));
      if (!score) return false;
      element.score = *score;
    }
    if (form.deadline == Deadline::kBehind) {
      element.expires_at_ms = ParseInteger(entries.Next(&deadline_room).value_or("")).value_or(-1);
      if (element.expires_at_ms < 0) return false;
    }
    if (!visit(element)) return false;
  }
  return entries.done();
}

}  // namespace

std::optional<StoredForm> FormOf(RdbFamily family, uint8_t stored) {
  for (const StoredForm& form : kCommonForms) {
    if (form.stored == stored) return form;
  }
  if (family == RdbFamily::kValkey) {
    return stored == kValkeyHashForm.stored ? std::optional(kValkeyHashForm) : std::nullopt;
  }
  for (const StoredForm& form : kRedisForms) {
    if (form.stored == stored) return form;
  }
  return std::nullopt;
}

ItemsHead ReadItemsHead(const StoredForm& form, DumpReader* in) {
  ItemsHead head;
  if (form.has_earliest) head.earliest_ms = in->Fixed64();
  head.items = form.is_counted ? in->Count() : 1;
  return head;
}

void WriteItemsHead(const StoredForm& form, const ItemsHead& head, DumpWriter* out) {
  if (form.has_earliest) out->Fixed64(head.earliest_ms);
  if (form.is_counted) out->Count(head.items);
}

bool WalkItem(const StoredForm& form, const ItemsHead& head, DumpReader* in, VisitElement visit) {
  if (form.item == Item::kPlain || form.item == Item::kTextScore) {
    return WalkPlain(form, head, in, visit);
  }
  const uint64_t node = form.item == Item::kNode ? in->Count() : kPackedNode;
  std::string room;
  const std::string_view bytes = in->String(&room);
  if (!in->ok()) return false;
  if (node != kPackedNode) return node == kPlainNode && visit({bytes});
  switch (form.item) {
    case Item::kIntset: return WalkPacked(form, IntsetReader(bytes), visit);
    case Item::kZipmap: return WalkPacked(form, ZipmapReader(bytes), visit);
    case Item::kZiplist: return WalkPacked(form, ZiplistReader(bytes), visit);
    default: return WalkPacked(form, ListpackReader(bytes), visit);
  }
}

bool SeenNames::Add(std::string_view name) {
  const Hash128 hash = HashWide(name, 0);
  return hashes_.emplace(hash.high, hash.low).second;
}

}  // namespace cartwheel
