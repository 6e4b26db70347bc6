// Commands that combine sets: SDIFF, SINTER, SUNION, their STORE forms, and SINTERCARD.
#include <absl/container/flat_hash_set.h>

#include <algorithm>
#include <string>
#include <vector>

#include "base/decimal.h"
#include "base/text.h"
#include "commands/collections/listed_order.h"
#include "commands/execution.h"
#include "commands/programs.h"

namespace cartwheel {
namespace {

using Sets = std::vector<Collection*>;
using Members = std::vector<std::string>;

Sets ReadSets(Execution& x, size_t first, size_t count) {
  Sets sets;
  for (size_t index = first; index < first + count; ++index) {
    sets.push_back(&x.Read(x.Key(index), ElementKind::kSet));
  }
  return sets;
}
Sets ReadSets(Execution& x, size_t first) { return ReadSets(x, first, x.word_count() - first); }

// The members that only the first set has.
Members DifferenceOf(Execution& x, const Sets& sets) {
  if (!x.Affords(sets[0]->Count() * sets.size() * kReadElementWork)) return {};
  Members members;
  for (auto at = sets[0]->First(); !at.AtEnd(); at.Next()) {
    const auto has = [&at](const Collection* set) { return set->Has(at.name()); };
    if (std::none_of(sets.begin() + 1, sets.end(), has)) members.emplace_back(at.name());
  }
  return members;
}

// The members that all sets have. Looks at each member of the smallest set.
Members IntersectionOf(Execution& x, Sets sets, size_t most = SIZE_MAX) {
  std::sort(sets.begin(), sets.end(),
            [](const Collection* a, const Collection* b) { return a->Count() < b->Count(); });
  if (!x.Affords(sets[0]->Count() * sets.size() * kReadElementWork)) return {};
  Members members;
  for (auto at = sets[0]->First(); !at.AtEnd() && members.size() < most; at.Next()) {
    const auto has = [&at](const Collection* set) { return set->Has(at.name()); };
    if (std::all_of(sets.begin() + 1, sets.end(), has)) members.emplace_back(at.name());
  }
  return members;
}

Members UnionOf(Execution& x, const Sets& sets) {
  Members members;
  absl::flat_hash_set<std::string> known;
  for (Collection* set : sets) {
    if (!x.Affords(set->Count() * kReadElementWork)) return {};
    for (auto at = set->First(); !at.AtEnd(); at.Next()) {
      if (known.emplace(at.name()).second) members.emplace_back(at.name());
    }
  }
  return members;
}

void ReplyMembers(Execution& x, Members members) {
  OrderAsSet(x, &members);
  x.reply().Set(members.size());
  for (const std::string& member : members) x.reply().Bulk(member);
}

void SDiff(Execution& x) { ReplyMembers(x, DifferenceOf(x, ReadSets(x, 1))); }
void SInter(Execution& x) { ReplyMembers(x, IntersectionOf(x, ReadSets(x, 1))); }
void SUnion(Execution& x) { ReplyMembers(x, UnionOf(x, ReadSets(x, 1))); }

// Replaces the destination with the members. The destination may be one of the source sets.
void StoreMembers(Execution& x, const Members& members) {
  if (!x.Affords(members.size() * kWriteElementWork)) return;
  const KeyName destination = x.Key(1);
  x.reply().Integer(static_cast<int64_t>(members.size()));
  if (members.empty()) {
    if (!x.Exists(destination)) return;
    x.Remove(destination);
    return x.Note(kNotifyGeneric, "del", destination);
  }
  size_t bytes = 0;
  for (const std::string& member : members) bytes += member.size();
  Collection& set = x.Renew(destination, ElementKind::kSet, bytes);
  for (const std::string& member : members) set.Put(member);
  x.Note(kNotifySet, x.name(), destination);
}

void SDiffStore(Execution& x) { StoreMembers(x, DifferenceOf(x, ReadSets(x, 2))); }
void SInterStore(Execution& x) { StoreMembers(x, IntersectionOf(x, ReadSets(x, 2))); }
void SUnionStore(Execution& x) { StoreMembers(x, UnionOf(x, ReadSets(x, 2))); }

// SINTERCARD numkeys key ... [LIMIT limit]
void SInterCard(Execution& x) {
  const auto sets = ParseInteger(x.word(1));
  if (!sets || *sets < 1) return x.Error("ERR numkeys should be greater than 0");
  if (static_cast<uint64_t>(*sets) > x.word_count() - 2) {
    return x.Error("ERR Number of keys can't be greater than number of args");
  }
  int64_t limit = 0;
  const auto count = static_cast<size_t>(*sets);
  for (size_t index = 2 + count; index < x.word_count(); index += 2) {
    if (!EqualsIgnoreCase(x.word(index), "LIMIT") || index + 1 == x.word_count()) {
      return x.Error("ERR syntax error");
    }
    const auto number = ParseInteger(x.word(index + 1));
    if (!number || *number < 0) return x.Error("ERR LIMIT can't be negative");
    limit = *number;
  }
  const size_t most = limit == 0 ? SIZE_MAX : static_cast<size_t>(limit);
  const Members members = IntersectionOf(x, ReadSets(x, 2, count), most);
  x.reply().Integer(static_cast<int64_t>(members.size()));
}

constexpr KeyRanges kStoresSet = {KeyRange{1, 1, 1, kKeyOverwrite | kKeyUpdate},
                                  KeyRange{2, -1, 1, kReadsKey}};

constexpr CommandRow kSetAlgebraPrograms[] = {
    {"sdiff", -2, kReadonly, AllKeys(kReadsKey), SDiff, "1.0.0",
     "The members of the first set that no other set has.", "key ...", kEachForItself},
    {"sdiffstore", -3, kValueWrite, kStoresSet, SDiffStore, "1.0.0",
     "Stores the members of the first set that no other set has.", "destination key ..."},
    {"sinter", -2, kReadonly, AllKeys(kReadsKey), SInter, "1.0.0", "The intersection of the sets.",
     "key ...", kEachForItself},
    {"sintercard", -3, kReadonly | kMovableKeys, CountedKeys(1, kReadsKey), SInterCard, "7.0.0",
     "How many members all sets have.", "numkeys:integer key ... [LIMIT limit:integer]",
     kEachForItself},
    {"sinterstore", -3, kValueWrite, kStoresSet, SInterStore, "1.0.0",
     "Stores the intersection of the sets.", "destination key ..."},
    {"sunion", -2, kReadonly, AllKeys(kReadsKey), SUnion, "1.0.0", "The union of the sets.",
     "key ...", kEachForItself},
    {"sunionstore", -3, kValueWrite, kStoresSet, SUnionStore, "1.0.0",
     "Stores the union of the sets.", "destination key ..."},
};

}  // namespace

CommandFamily SetAlgebraPrograms() { return {"set", kSetAlgebraPrograms}; }

}  // namespace cartwheel
