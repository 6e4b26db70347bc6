// Commands on lists. Those that move elements between lists are in list_moves.cc.
#include <algorithm>
#include <string>
#include <vector>

#include "base/decimal.h"
#include "base/text.h"
#include "commands/argument_errors.h"
#include "commands/collections/bulk_batch.h"
#include "commands/collections/list.h"
#include "commands/execution.h"
#include "commands/programs.h"
#include "values/index_range.h"

namespace cartwheel {
namespace {

constexpr std::string_view kOutOfRange = "ERR index out of range";

Collection& ListOf(Execution& x) { return x.Open(x.Key(1), ElementKind::kList); }

int64_t LengthOf(const Collection& list) { return static_cast<int64_t>(list.Count()); }

// LPUSH, RPUSH and their X forms: key element ...
void Push(Execution& x, ListEnd end, bool must_exist) {
  Collection& list = ListOf(x);
  if (must_exist && list.Count() == 0) return x.reply().Integer(0);
  for (const std::string_view element : x.words().subspan(2)) PushTo(&list, end, element);
  x.Note(kNotifyList, end == ListEnd::kLeft ? "lpush" : "rpush", x.Key(1));
  x.reply().Integer(LengthOf(list));
}
void LPush(Execution& x) { Push(x, ListEnd::kLeft, false); }
void RPush(Execution& x) { Push(x, ListEnd::kRight, false); }
void LPushX(Execution& x) { Push(x, ListEnd::kLeft, true); }
void RPushX(Execution& x) { Push(x, ListEnd::kRight, true); }

// key [count]
void PopElements(Execution& x, ListEnd end) {
  if (x.word_count() > 3) {
    return x.Error("ERR wrong number of arguments for '" + std::string(x.name()) + "' command");
  }
  const bool counts = x.word_count() == 3;
  const auto count = counts ? ParseInteger(x.word(2)) : 1;
  if (!count || *count < 0) return x.Error("ERR value is out of range, must be positive");
  Collection& list = ListOf(x);
  if (list.Count() == 0) return counts ? x.reply().NullArray() : x.reply().Null();
  if (counts) x.reply().Array(std::min<uint64_t>(*count, list.Count()));
  PopFrom(x, x.Key(1), &list, end, static_cast<uint64_t>(*count));
}
void LPop(Execution& x) { PopElements(x, ListEnd::kLeft); }
void RPop(Execution& x) { PopElements(x, ListEnd::kRight); }

void LLen(Execution& x) { x.reply().Integer(LengthOf(ListOf(x))); }

// The element at an index, which counts from the end if it is negative.
Collection::Cursor AtIndex(Collection* list, int64_t index) {
  if (index < 0) index += LengthOf(*list);
  const bool outside = index < 0 || index >= LengthOf(*list);
  return list->AtRank(outside ? list->Count() : static_cast<size_t>(index));
}

void LIndex(Execution& x) {
  Collection& list = ListOf(x);
  if (list.Count() == 0) return x.reply().Null();
  const auto index = ParseInteger(x.word(2));
  if (!index) return x.Error(kNotAnInteger);
  auto at = AtIndex(&list, *index);
  if (at.AtEnd()) return x.reply().Null();
  x.reply().Bulk(at.value());
}

void LRange(Execution& x) {
  const auto first = ParseInteger(x.word(2));
  const auto last = ParseInteger(x.word(3));
  if (!first || !last) return x.Error(kNotAnInteger);
  Collection& list = ListOf(x);
  const IndexRange range = CutRanks(*first, *last, list.Count());
  if (!x.Affords(range.size() * kReadElementWork)) return;
  x.reply().Array(range.size());
  auto at = list.AtRank(range.begin);
  BulkBatch bulks(x.reply());
  for (uint64_t left = range.size(); left > 0; --left, at.Next()) bulks.Add(at.value());
}

// key index element
void LSet(Execution& x) {
  Collection& list = ListOf(x);
  if (list.Count() == 0) return x.Error("ERR no such key");
  const auto index = ParseInteger(x.word(2));
  if (!index) return x.Error(kNotAnInteger);
  auto at = AtIndex(&list, *index);
  if (at.AtEnd()) return x.Error(kOutOfRange);
  list.Put(at.name(), x.word(3));
  x.Note(kNotifyList, "lset", x.Key(1));
  x.reply().Ok();
}

// key BEFORE|AFTER pivot element
void LInsert(Execution& x) {
  const bool after = EqualsIgnoreCase(x.word(2), "AFTER");
  if (!after && !EqualsIgnoreCase(x.word(2), "BEFORE")) return x.Error("ERR syntax error");
  Collection& list = ListOf(x);
  if (list.Count() == 0) return x.reply().Integer(0);
  auto at = list.First();
  while (!at.AtEnd() && at.value() != x.word(3)) at.Next();
  if (at.AtEnd()) return x.reply().Integer(-1);
  if (after) at.Next();
  list.InsertBefore(at, x.word(4));
  x.Note(kNotifyList, "linsert", x.Key(1));
  x.reply().Integer(LengthOf(list));
}

// Removes the elements at these places.
void RemovePlaces(Collection* list, const std::vector<std::string>& places) {
  for (const std::string& place : places) list->Remove(place);
}

// key count element: removes the first `count`, the last `-count`, or (for 0) all equal elements.
void LRem(Execution& x) {
  const auto count = ParseInteger(x.word(2));
  if (!count) return x.Error(kNotAnInteger);
  if (*count == INT64_MIN) return x.Error(kNoNegation);
  Collection& list = ListOf(x);
  const bool backwards = *count < 0;
  const uint64_t most = *count == 0 ? UINT64_MAX : static_cast<uint64_t>(std::abs(*count));
  std::vector<std::string> places;
  auto at = list.AtRank(backwards && list.Count() > 0 ? list.Count() - 1 : 0);
  while (!at.AtEnd() && places.size() < most) {
    if (at.value() == x.word(3)) places.emplace_back(at.name());
    if (!backwards) {
      at.Next();
    } else if (!at.Back()) {
      break;
    }
  }
  RemovePlaces(&list, places);
  if (!places.empty()) x.Note(kNotifyList, "lrem", x.Key(1));
  x.reply().Integer(static_cast<int64_t>(places.size()));
}

void RemoveRanks(Collection* list, uint64_t first, uint64_t count) {
  if (count == 0) return;
  auto at = list->AtRank(first);
  // A capped list loses one element after each push.
  if (count == 1) return (void)list->Remove(at.name());
  std::vector<std::string> places;
  for (; places.size() < count; at.Next()) places.emplace_back(at.name());
  RemovePlaces(list, places);
}

void LTrim(Execution& x) {
  const auto first = ParseInteger(x.word(2));
  const auto last = ParseInteger(x.word(3));
  if (!first || !last) return x.Error(kNotAnInteger);
  Collection& list = ListOf(x);
  x.reply().Ok();
  if (list.Count() == 0) return;
  const IndexRange kept = CutRanks(*first, *last, list.Count());
  x.Note(kNotifyList, "ltrim", x.Key(1));
  if (kept.empty()) {
    x.Remove(x.Key(1));
    return x.Note(kNotifyGeneric, "del", x.Key(1));
  }
  if (!x.Affords((list.Count() - kept.size()) * kWriteElementWork)) return;
  RemoveRanks(&list, kept.end, list.Count() - kept.end);
  RemoveRanks(&list, 0, kept.begin);
}

struct PositionOptions {
  int64_t rank = 1;
  std::optional<uint64_t> count;
  uint64_t most_compared = UINT64_MAX;
};

// [RANK rank] [COUNT count] [MAXLEN length]. On an error, replies and returns nothing.
std::optional<PositionOptions> ReadPositionOptions(Execution& x) {
  const auto fail = [&x](std::string_view line) {
    x.Error(line);
    return std::nullopt;
  };
  PositionOptions options;
  for (size_t index = 3; index < x.word_count(); index += 2) {
    const std::string_view word = x.word(index);
    if (index + 1 == x.word_count()) return fail("ERR syntax error");
    const auto number = ParseInteger(x.word(index + 1));
    if (EqualsIgnoreCase(word, "RANK")) {
      if (!number) return fail(kNotAnInteger);
      if (*number == 0) {
        return fail(
            "ERR RANK can't be zero: use 1 to start from the first match, 2 from the second ... or "
            "use negative to start from the end of the list");
      }
      if (*number == INT64_MIN) return fail(kNoNegation);
      options.rank = *number;
    } else if (EqualsIgnoreCase(word, "COUNT")) {
      if (!number || *number < 0) return fail("ERR COUNT can't be negative");
      options.count = *number == 0 ? UINT64_MAX : static_cast<uint64_t>(*number);
    } else if (EqualsIgnoreCase(word, "MAXLEN")) {
      if (!number || *number < 0) return fail("ERR MAXLEN can't be negative");
      if (*number != 0) options.most_compared = static_cast<uint64_t>(*number);
    } else {
      return fail("ERR syntax error");
    }
  }
  return options;
}

// key element [option ...]
void LPos(Execution& x) {
  const auto options = ReadPositionOptions(x);
  if (!options) return;
  Collection& list = ListOf(x);
  const bool backwards = options->rank < 0;
  uint64_t to_skip = static_cast<uint64_t>(backwards ? -options->rank : options->rank) - 1;
  std::vector<int64_t> found;
  const uint64_t most = std::min<uint64_t>(options->most_compared, list.Count());
  auto at = list.AtRank(backwards && list.Count() > 0 ? list.Count() - 1 : 0);
  for (uint64_t compared = 0; compared < most && found.size() < options->count.value_or(1);) {
    if (at.value() == x.word(2) && to_skip-- == 0) {
      to_skip = 0;
      found.push_back(static_cast<int64_t>(backwards ? list.Count() - 1 - compared : compared));
    }
    if (++compared == most) break;
    if (backwards) {
      at.Back();
    } else {
      at.Next();
    }
  }
  if (options->count) {
    x.reply().Array(found.size());
    for (const int64_t rank : found) x.reply().Integer(rank);
  } else if (found.empty()) {
    x.reply().Null();
  } else {
    x.reply().Integer(found.front());
  }
}

constexpr uint32_t kInsertsKey = kKeyReadWrite | kKeyInsert;
constexpr uint32_t kTakesKey = kKeyReadWrite | kKeyAccess | kKeyDelete;

constexpr CommandRow kListPrograms[] = {
    {"lindex", 3, kReadonly, OneKey(kReadsKey), LIndex, "1.0.0", "The element at an index.",
     "key index:integer"},
    {"linsert", 5, kValueWrite, OneKey(kInsertsKey), LInsert, "2.2.0",
     "Puts an element before or after another one.", "key where:(BEFORE | AFTER) pivot element"},
    {"llen", 2, kFastRead, OneKey(kKeyRead), LLen, "1.0.0", "How many elements a list has.", "key"},
    {"lpop", -2, kFastWrite, OneKey(kTakesKey), LPop, "1.0.0", "Takes the first elements.",
     "key [count:integer]", kBothMayTake},
    {"lpos", -3, kReadonly, OneKey(kReadsKey), LPos, "6.0.6",
     "The indices of the elements that equal a value.",
     "key element [RANK rank:integer] [COUNT num-matches:integer] [MAXLEN len:integer]"},
    {"lpush", -3, kValueWrite | kFast, OneKey(kInsertsKey), LPush, "1.0.0",
     "Puts elements before the first one.", "key element ..."},
    {"lpushx", -3, kValueWrite | kFast, OneKey(kInsertsKey), LPushX, "2.2.0",
     "Puts elements before the first one of a list that exists.", "key element ..."},
    {"lrange", 4, kReadonly, OneKey(kReadsKey), LRange, "1.0.0",
     "The elements between two indices.", "key start:integer stop:integer"},
    {"lrem", 4, kWrite, OneKey(kKeyReadWrite | kKeyDelete), LRem, "1.0.0",
     "Removes elements that equal a value.", "key count:integer element"},
    {"lset", 4, kValueWrite, OneKey(kKeyReadWrite | kKeyUpdate), LSet, "1.0.0",
     "Replaces the element at an index.", "key index:integer element"},
    {"ltrim", 4, kWrite, OneKey(kKeyReadWrite | kKeyDelete), LTrim, "1.0.0",
     "Removes all elements but those between two indices.", "key start:integer stop:integer"},
    {"rpop", -2, kFastWrite, OneKey(kTakesKey), RPop, "1.0.0", "Takes the last elements.",
     "key [count:integer]", kBothMayTake},
    {"rpush", -3, kValueWrite | kFast, OneKey(kInsertsKey), RPush, "1.0.0",
     "Puts elements after the last one.", "key element ..."},
    {"rpushx", -3, kValueWrite | kFast, OneKey(kInsertsKey), RPushX, "2.2.0",
     "Puts elements after the last one of a list that exists.", "key element ..."},
};

}  // namespace

CommandFamily ListPrograms() { return {"list", kListPrograms}; }

}  // namespace cartwheel
