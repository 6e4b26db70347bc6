// Commands on lists that wait until there is an element: BLPOP, BRPOP, BLMOVE, BRPOPLPUSH, BLMPOP.
#include "commands/collections/list.h"
#include "commands/programs.h"
#include "commands/timeout.h"

namespace cartwheel {
namespace {

// key ... timeout
void PopWhenThere(Execution& x, ListEnd end) {
  const size_t last = x.word_count() - 1;
  const auto timeout_ms = ReadTimeout(x, last);
  if (!timeout_ms) return;
  for (size_t index = 1; index < last; ++index) {
    if (!x.Finds(x.Key(index), KeyType::kList)) continue;
    x.reply().Array(2);
    x.reply().Bulk(x.word(index));
    return PopFrom(x, x.Key(index), &x.Open(x.Key(index), ElementKind::kList), end, 1);
  }
  WaitForElements(x, KeyType::kList, 1, last, *timeout_ms);
}
void BLPop(Execution& x) { PopWhenThere(x, ListEnd::kLeft); }
void BRPop(Execution& x) { PopWhenThere(x, ListEnd::kRight); }

// Waits only for the source. Checks the destination's type once there is an element.
void MoveWhenThere(Execution& x, ListEnd from, ListEnd to) {
  const auto timeout_ms = ReadTimeout(x, x.word_count() - 1);
  if (!timeout_ms) return;
  if (x.Finds(x.Key(1), KeyType::kList)) return MoveElement(x, from, to);
  if (!x.may_wait()) return x.reply().Null();
  WaitForElements(x, KeyType::kList, 1, 2, *timeout_ms);
}

// source destination LEFT|RIGHT LEFT|RIGHT timeout
void BLMove(Execution& x) {
  const auto from = ParseListEnd(x.word(3));
  const auto to = ParseListEnd(x.word(4));
  if (!from || !to) return x.Error("ERR syntax error");
  MoveWhenThere(x, *from, *to);
}
void BRPopLPush(Execution& x) { MoveWhenThere(x, ListEnd::kRight, ListEnd::kLeft); }

// timeout numkeys key ... LEFT|RIGHT [COUNT count]
void BLMPop(Execution& x) {
  const auto lists = ReadListsToPop(x, 2);
  const auto timeout_ms = lists ? ReadTimeout(x, 1) : std::nullopt;
  if (!timeout_ms || PopFromFirst(x, *lists)) return;
  WaitForElements(x, KeyType::kList, lists->first, lists->end, *timeout_ms);
}

constexpr uint32_t kTakes = kKeyReadWrite | kKeyAccess | kKeyDelete;
constexpr KeyRange kTakesKeys = {1, -2, 1, kTakes};
constexpr KeyRanges kMovesKeys = {OneKey(kTakes), {2, 2, 1, kKeyReadWrite | kKeyInsert}};
constexpr uint32_t kWaits = kWrite | kBlocking | kBarrier;
constexpr uint32_t kMoves = kWaits | kDenyOom | kOneSlot;

constexpr CommandRow kListWaitPrograms[] = {
    {"blmove", 6, kMoves, kMovesKeys, BLMove, "6.2.0",
     "Moves an element from one list to another, and waits if there is none.",
     "source destination wherefrom:(LEFT | RIGHT) whereto:(LEFT | RIGHT) timeout:double",
     kBothMayTake},
    {"blmpop", -5, kWaits | kMovableKeys, CountedKeys(2, kTakes), BLMPop, "7.0.0",
     "Takes elements from an end of the first list that has any, and waits if there is none.",
     "timeout:double numkeys:integer key ... where:(LEFT | RIGHT) [COUNT count:integer]",
     kBothMayTake},
    {"blpop", -3, kWaits, kTakesKeys, BLPop, "2.0.0",
     "Takes the first element of the first list that has any, and waits if there is none.",
     "key ... timeout:double", kBothMayTake},
    {"brpop", -3, kWaits, kTakesKeys, BRPop, "2.0.0",
     "Takes the last element of the first list that has any, and waits if there is none.",
     "key ... timeout:double", kBothMayTake},
    {"brpoplpush", 4, kMoves, kMovesKeys, BRPopLPush, "2.2.0",
     "Moves the last element of a list to the front of another, and waits if there is none.",
     "source destination timeout:double", kBothMayTake},
};

}  // namespace

CommandFamily ListWaitPrograms() { return {"list", kListWaitPrograms}; }

}  // namespace cartwheel
