// LMOVE, RPOPLPUSH and LMPOP: commands that choose among lists, or move elements between them.
#include "base/decimal.h"
#include "base/text.h"
#include "commands/collections/list.h"
#include "commands/programs.h"

namespace cartwheel {
namespace {

// source destination LEFT|RIGHT LEFT|RIGHT
void LMove(Execution& x) {
  const auto from = ParseListEnd(x.word(3));
  const auto to = ParseListEnd(x.word(4));
  if (!from || !to) return x.Error("ERR syntax error");
  MoveElement(x, *from, *to);
}
void RPopLPush(Execution& x) { MoveElement(x, ListEnd::kRight, ListEnd::kLeft); }

// numkeys key ... LEFT|RIGHT [COUNT count]
void LMPop(Execution& x) {
  const auto lists = ReadListsToPop(x, 1);
  if (lists && !PopFromFirst(x, *lists)) x.reply().NullArray();
}

constexpr uint32_t kGivesKey = kKeyReadWrite | kKeyAccess | kKeyDelete;
constexpr KeyRange kReceiver = {2, 2, 1, kKeyReadWrite | kKeyInsert};

constexpr CommandRow kListMovePrograms[] = {
    {"lmove", 5, kValueWrite | kOneSlot | kShowsValues, KeyRanges(OneKey(kGivesKey), kReceiver),
     LMove, "6.2.0", "Moves an element from one list to another.",
     "source destination wherefrom:(LEFT | RIGHT) whereto:(LEFT | RIGHT)", kBothMayTake},
    {"lmpop", -4, kWrite | kMovableKeys, CountedKeys(1, kGivesKey), LMPop, "7.0.0",
     "Takes elements from an end of the first list that has any.",
     "numkeys:integer key ... where:(LEFT | RIGHT) [COUNT count:integer]", kBothMayTake},
    {"rpoplpush", 3, kValueWrite | kOneSlot | kShowsValues, KeyRanges(OneKey(kGivesKey), kReceiver),
     RPopLPush, "1.2.0", "Moves the last element of a list to the front of another.",
     "source destination", kBothMayTake},
};

}  // namespace

std::optional<ListEnd> ParseListEnd(std::string_view word) {
  if (EqualsIgnoreCase(word, "LEFT")) return ListEnd::kLeft;
  if (EqualsIgnoreCase(word, "RIGHT")) return ListEnd::kRight;
  return std::nullopt;
}

void MoveElement(Execution& x, ListEnd from, ListEnd to) {
  Collection* source = &x.Open(x.Key(1), ElementKind::kList);
  if (source->Count() == 0) return x.reply().Null();
  // If the destination has another type, the element stays in the source.
  const KeyType type = x.Peek(x.Key(2));
  if (type != KeyType::kNone && type != KeyType::kList) return x.RefuseAsRedis(kWrongType);
  Collection* destination = &x.Open(x.Key(2), ElementKind::kList);
  auto at = AtListEnd(source, from);
  const std::string place(at.name());
  const std::string element(at.value());
  // Push before removing, so that a list that rotates its only element never becomes empty.
  PushTo(destination, to, element);
  x.Note(kNotifyList, to == ListEnd::kLeft ? "lpush" : "rpush", x.Key(2));
  source->Remove(place);
  x.Note(kNotifyList, from == ListEnd::kLeft ? "lpop" : "rpop", x.Key(1));
  x.reply().Bulk(element);
}

std::optional<KeysToPop> ReadListsToPop(Execution& x, size_t index) {
  return ReadKeysToPop(x, index,
                       [](std::string_view word) { return ParseListEnd(word).has_value(); });
}

bool PopFromFirst(Execution& x, const KeysToPop& lists) {
  for (size_t index = lists.first; index < lists.end; ++index) {
    if (!x.Finds(x.Key(index), KeyType::kList)) continue;
    Collection& list = x.Open(x.Key(index), ElementKind::kList);
    x.reply().Array(2);
    x.reply().Bulk(x.word(index));
    x.reply().Array(std::min<uint64_t>(lists.count, list.Count()));
    PopFrom(x, x.Key(index), &list, *ParseListEnd(lists.where), lists.count);
    return true;
  }
  return false;
}

void PushTo(Collection* list, ListEnd end, std::string_view element) {
  if (end == ListEnd::kLeft) {
    list->PushFront(element);
  } else {
    list->PushBack(element);
  }
}

Collection::Cursor AtListEnd(Collection* list, ListEnd end) {
  return list->AtRank(end == ListEnd::kLeft ? 0 : list->Count() - 1);
}

void PopFrom(Execution& x, const KeyName& key, Collection* list, ListEnd end, uint64_t count) {
  if (count == 0) return;
  for (; count > 0 && list->Count() > 0; --count) {
    auto at = AtListEnd(list, end);
    x.reply().Bulk(at.value());
    list->Remove(at.name());
  }
  x.Note(kNotifyList, end == ListEnd::kLeft ? "lpop" : "rpop", key);
}

CommandFamily ListMovePrograms() { return {"list", kListMovePrograms}; }

}  // namespace cartwheel
