// Commands on one set, and SMOVE. Those that combine sets are in set_algebra.cc.
#include <string>
#include <vector>

#include "base/decimal.h"
#include "commands/collections/bulk_batch.h"
#include "commands/collections/element_commands.h"
#include "commands/collections/listed_order.h"
#include "commands/execution.h"
#include "commands/programs.h"

namespace cartwheel {
namespace {

Collection& SetOf(Execution& x) { return x.Open(x.Key(1), ElementKind::kSet); }

void SAdd(Execution& x) {
  Collection& set = SetOf(x);
  const size_t before = set.Count();
  // Write existing members too: the other side of a network partition may have removed them.
  const auto members = x.words().subspan(2);
  for (size_t index = 0; index < members.size(); ++index) {
    set.LookAhead(members, index);
    set.Put(members[index]);
  }
  const size_t added = set.Count() - before;
  if (added > 0) x.Note(kNotifySet, "sadd", x.Key(1));
  x.reply().Integer(static_cast<int64_t>(added));
}

void SRem(Execution& x) { RemoveElements(x, ElementKind::kSet, kNotifySet); }

void SCard(Execution& x) { x.reply().Integer(static_cast<int64_t>(SetOf(x).Count())); }

void SIsMember(Execution& x) { x.reply().Integer(SetOf(x).Has(x.word(2)) ? 1 : 0); }

void SMIsMember(Execution& x) {
  Collection& set = SetOf(x);
  x.reply().Array(x.word_count() - 2);
  for (const std::string_view member : x.words().subspan(2)) {
    x.reply().Integer(set.Has(member) ? 1 : 0);
  }
}

void SMembers(Execution& x) {
  Collection& set = SetOf(x);
  if (!x.Affords(set.Count() * kReadElementWork)) return;
  x.reply().Set(set.Count());
  BulkBatch bulks(x.reply());
  VisitListed(x, set, [&](Collection::Cursor& at) { bulks.Add(at.name()); });
}

void SScan(Execution& x) { ReplyPage(x, ElementKind::kSet); }

void SRandMember(Execution& x) {
  if (x.word_count() > 3) return x.Error("ERR syntax error");
  ReplyByChance(x, ElementKind::kSet);
}

// Removes members. If none is left, deletes the key instead, which takes constant time.
void TakeMembers(Execution& x, const std::vector<std::string>& members, std::string_view event) {
  const KeyName key = x.Key(1);
  Collection& set = SetOf(x);
  const bool takes_all = members.size() == set.Count();
  if (takes_all) {
    x.Remove(key);
  } else {
    for (const std::string& member : members) set.Remove(member);
  }
  x.Note(kNotifySet, event, key);
  if (takes_all) x.Note(kNotifyGeneric, "del", key);
}

// SPOP key [count]
void SPop(Execution& x) {
  if (x.word_count() > 3) return x.Error("ERR syntax error");
  const bool counts = x.word_count() == 3;
  const auto count = counts ? ParseInteger(x.word(2)) : 1;
  if (!count || *count < 0) return x.Error("ERR value is out of range, must be positive");
  std::vector<std::string> taken;
  VisitByChance(x, SetOf(x), static_cast<size_t>(*count),
                [&](Collection::Cursor& at) { taken.emplace_back(at.name()); });
  if (!taken.empty()) TakeMembers(x, taken, "spop");
  if (counts) {
    x.reply().Set(taken.size());
  } else if (taken.empty()) {
    return x.reply().Null();
  }
  for (const std::string& member : taken) x.reply().Bulk(member);
}

// SMOVE source destination member
void SMove(Execution& x) {
  const KeyName destination = x.Key(2);
  const std::string_view member = x.word(3);
  // Redis does not look at the destination if there is no source.
  if (SetOf(x).Count() == 0) return x.reply().Integer(0);
  x.Open(destination, ElementKind::kSet);
  // Open the source again: it reads as empty if the destination has another type.
  if (!SetOf(x).Has(member)) return x.reply().Integer(0);
  if (x.Key(1) == destination) return x.reply().Integer(1);
  if (!x.HasRoomFor(x.StoredBytes(destination) + member.size())) return;
  TakeMembers(x, {std::string(member)}, "srem");
  Collection& set = x.Open(destination, ElementKind::kSet);
  if (!set.Has(member)) {
    set.Put(member);
    x.Note(kNotifySet, "sadd", destination);
  }
  x.reply().Integer(1);
}

constexpr CommandRow kSetPrograms[] = {
    {"sadd", -3, kValueWrite | kFast, OneKey(kKeyReadWrite | kKeyInsert), SAdd, "1.0.0",
     "Adds members to a set.", "key member ..."},
    {"scard", 2, kFastRead, OneKey(kKeyRead), SCard, "1.0.0", "How many members a set has.", "key"},
    {"sismember", 3, kFastRead, OneKey(kKeyRead), SIsMember, "1.0.0", "Whether a set has a member.",
     "key member"},
    {"smembers", 2, kReadonly, OneKey(kReadsKey), SMembers, "1.0.0", "All members of a set.",
     "key"},
    {"smismember", -3, kFastRead, OneKey(kReadsKey), SMIsMember, "6.2.0",
     "Which of several members a set has.", "key member ..."},
    {"smove", 4, kFastWrite | kOneSlot,
     KeyRanges(KeyRange{1, 1, 1, kKeyReadWrite | kKeyAccess | kKeyDelete},
               KeyRange{2, 2, 1, kKeyReadWrite | kKeyInsert}),
     SMove, "1.0.0", "Moves a member from one set to another.", "source destination member",
     "both keys must share a slot"},
    {"spop", -2, kFastWrite, OneKey(kKeyReadWrite | kKeyAccess | kKeyDelete), SPop, "1.0.0",
     "Removes random members of a set and returns them.", "key [count]", kBothMayTake},
    {"srandmember", -2, kReadonly, OneKey(kReadsKey), SRandMember, "1.0.0",
     "Random members of a set.", "key [count]", kFewTimes},
    {"srem", -3, kFastWrite, OneKey(kKeyReadWrite | kKeyDelete), SRem, "1.0.0",
     "Removes members of a set.", "key member ..."},
    {"sscan", -3, kReadonly, OneKey(kReadsKey), SScan, "2.8.0",
     "Lists the members of a set page by page.", "key cursor [MATCH pattern] [COUNT count]",
     kElementCursors},
};

}  // namespace

CommandFamily SetPrograms() { return {"set", kSetPrograms}; }

}  // namespace cartwheel
