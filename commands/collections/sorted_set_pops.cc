// Commands that take elements from an end of a sorted set: ZPOPMIN, ZPOPMAX and ZMPOP. BZPOPMIN,
// BZPOPMAX and BZMPOP also wait for an element.
#include <algorithm>
#include <optional>
#include <string>

#include "base/text.h"
#include "commands/collections/keys_to_pop.h"
#include "commands/collections/sorted_set.h"
#include "commands/execution.h"
#include "commands/programs.h"
#include "commands/timeout.h"

namespace cartwheel {
namespace {

enum class End : uint8_t { kLeast, kMost };

// Removes `count` elements, and passes each to reply(name, score) first.
template <typename Reply>
void Pop(Execution& x, const KeyName& key, Collection* set, End end, uint64_t count, Reply reply) {
  if (count > 0) x.Note(kNotifySortedSet, end == End::kLeast ? "zpopmin" : "zpopmax", key);
  for (; count > 0; --count) {
    auto at = set->AtRank(end == End::kLeast ? 0 : set->Count() - 1, kByScore);
    const std::string name(at.name());
    reply(name, at.score());
    set->Remove(name);
  }
}

// Parses a count of elements. On an error, replies and returns nothing.
std::optional<uint64_t> PopCount(Execution& x, std::string_view word) {
  const auto count = ParseInteger(word);
  if (count && *count >= 0) return static_cast<uint64_t>(*count);
  x.Error("ERR value is out of range, must be positive");
  return std::nullopt;
}

// key [count]
void PopFrom(Execution& x, End end) {
  if (x.word_count() > 3) return x.Error("ERR syntax error");
  const bool counted = x.word_count() == 3;
  const auto wanted = counted ? PopCount(x, x.word(2)) : 1;
  if (!wanted) return;
  Collection& set = SortedSetOf(x);
  const uint64_t count = std::min<uint64_t>(*wanted, set.Count());
  ReplyWriter reply = x.reply();
  // Only RESP3 has an array for each element, and only when a count is given.
  const bool nested = counted && reply.version() == Resp::k3;
  reply.Array(nested ? count : 2 * count);
  Pop(x, x.Key(1), &set, end, count, [&](std::string_view name, double score) {
    if (nested) reply.Array(2);
    reply.Bulk(name);
    reply.Double(score);
  });
}

void ZPopMin(Execution& x) { PopFrom(x, End::kLeast); }
void ZPopMax(Execution& x) { PopFrom(x, End::kMost); }

std::optional<End> FindEnd(std::string_view word) {
  if (EqualsIgnoreCase(word, "MIN")) return End::kLeast;
  if (EqualsIgnoreCase(word, "MAX")) return End::kMost;
  return std::nullopt;
}

std::optional<KeysToPop> ReadSetsToPop(Execution& x, size_t index) {
  return ReadKeysToPop(x, index, [](std::string_view word) { return FindEnd(word).has_value(); });
}

// False, without a reply, if no sorted set has elements.
bool PopFromFirstSet(Execution& x, const KeysToPop& sets) {
  for (size_t index = sets.first; index < sets.end; ++index) {
    if (!x.Finds(x.Key(index), KeyType::kSortedSet)) continue;
    Collection& set = x.Open(x.Key(index), ElementKind::kSortedSet);
    const uint64_t count = std::min<uint64_t>(sets.count, set.Count());
    ReplyWriter reply = x.reply();
    reply.Array(2);
    reply.Bulk(x.word(index));
    reply.Array(count);
    Pop(x, x.Key(index), &set, *FindEnd(sets.where), count,
        [&](std::string_view name, double score) {
          reply.Array(2);
          reply.Bulk(name);
          reply.Double(score);
        });
    return true;
  }
  return false;
}

void ZMPop(Execution& x) {
  const auto sets = ReadSetsToPop(x, 1);
  if (sets && !PopFromFirstSet(x, *sets)) x.reply().NullArray();
}

// timeout numkeys key ... MIN|MAX [COUNT count]
void BZMPop(Execution& x) {
  const auto sets = ReadSetsToPop(x, 2);
  const auto timeout_ms = sets ? ReadTimeout(x, 1) : std::nullopt;
  if (!timeout_ms || PopFromFirstSet(x, *sets)) return;
  WaitForElements(x, KeyType::kSortedSet, sets->first, sets->end, *timeout_ms);
}

// key ... timeout
void PopSetWhenThere(Execution& x, End end) {
  const size_t last = x.word_count() - 1;
  const auto timeout_ms = ReadTimeout(x, last);
  if (!timeout_ms) return;
  for (size_t index = 1; index < last; ++index) {
    if (!x.Finds(x.Key(index), KeyType::kSortedSet)) continue;
    ReplyWriter reply = x.reply();
    reply.Array(3);
    reply.Bulk(x.word(index));
    Collection& set = x.Open(x.Key(index), ElementKind::kSortedSet);
    return Pop(x, x.Key(index), &set, end, 1, [&](std::string_view name, double score) {
      reply.Bulk(name);
      reply.Double(score);
    });
  }
  WaitForElements(x, KeyType::kSortedSet, 1, last, *timeout_ms);
}
void BZPopMin(Execution& x) { PopSetWhenThere(x, End::kLeast); }
void BZPopMax(Execution& x) { PopSetWhenThere(x, End::kMost); }

constexpr uint32_t kPopsKey = kKeyReadWrite | kKeyAccess | kKeyDelete;

constexpr KeyRange kPopsKeys = {1, -2, 1, kPopsKey};

constexpr CommandRow kSortedSetPopPrograms[] = {
    {"bzmpop", -5, kWrite | kBlocking | kBarrier | kMovableKeys, CountedKeys(2, kPopsKey), BZMPop,
     "7.0.0",
     "Takes elements from an end of the first sorted set that has any, and waits if there is none.",
     "timeout:double numkeys:integer key ... where:(MIN | MAX) [COUNT count:integer]",
     kBothMayTake},
    {"bzpopmax", -3, kFastWrite | kBlocking | kBarrier, kPopsKeys, BZPopMax, "5.0.0",
     "Takes the element with the highest score, and waits if there is none.",
     "key ... timeout:double", kBothMayTake},
    {"bzpopmin", -3, kFastWrite | kBlocking | kBarrier, kPopsKeys, BZPopMin, "5.0.0",
     "Takes the element with the lowest score, and waits if there is none.",
     "key ... timeout:double", kBothMayTake},
    {"zmpop", -4, kWrite | kMovableKeys, CountedKeys(1, kPopsKey), ZMPop, "7.0.0",
     "Takes elements from an end of the first sorted set that has any.",
     "numkeys:integer key ... where:(MIN | MAX) [COUNT count:integer]", kBothMayTake},
    {"zpopmax", -2, kFastWrite, OneKey(kPopsKey), ZPopMax, "5.0.0",
     "Takes the elements with the highest scores.", "key [count]", kBothMayTake},
    {"zpopmin", -2, kFastWrite, OneKey(kPopsKey), ZPopMin, "5.0.0",
     "Takes the elements with the lowest scores.", "key [count]", kBothMayTake},
};

}  // namespace

CommandFamily SortedSetPopPrograms() { return {"sorted-set", kSortedSetPopPrograms}; }

}  // namespace cartwheel
