// Commands on single elements of sorted sets, which have a score each.
#include <cmath>
#include <string>
#include <vector>

#include "base/text.h"
#include "commands/collections/element_commands.h"
#include "commands/collections/sorted_set.h"
#include "commands/execution.h"
#include "commands/programs.h"
#include "protocol/double_text.h"
#include "values/float_text.h"

namespace cartwheel {
namespace {

// Returns nothing for infinity, or for a number that is too large to be kept exactly.
std::optional<Amount> ExactAmount(std::string_view word) {
  const auto number = ParseFloat(word);
  return number && std::isfinite(*number) ? ParseAmount(FormatFloat(*number)) : std::nullopt;
}

bool* FindAddOption(std::string_view word, AddOptions* options) {
  if (EqualsIgnoreCase(word, "NX")) return &options->if_absent;
  if (EqualsIgnoreCase(word, "XX")) return &options->if_present;
  if (EqualsIgnoreCase(word, "GT")) return &options->if_greater;
  if (EqualsIgnoreCase(word, "LT")) return &options->if_less;
  if (EqualsIgnoreCase(word, "CH")) return &options->count_changed;
  return EqualsIgnoreCase(word, "INCR") ? &options->add_up : nullptr;
}

// The error line for conflicting options, or an empty string.
std::string_view ConflictOf(const AddOptions& options, size_t elements) {
  if (options.if_absent && options.if_present) {
    return "ERR XX and NX options at the same time are not compatible";
  }
  if (options.if_absent + options.if_greater + options.if_less > 1) {
    return "ERR GT, LT, and/or NX options at the same time are not compatible";
  }
  if (options.add_up && elements > 1) {
    return "ERR INCR option supports a single increment-element pair";
  }
  return {};
}

// key [option ...] score member ...
void Add(Execution& x, AddOptions options) {
  size_t first = 2;
  while (first < x.word_count()) {
    bool* const option = FindAddOption(x.word(first), &options);
    if (option == nullptr) break;
    *option = true;
    ++first;
  }
  const size_t left = x.word_count() - first;
  if (left == 0 || left % 2 != 0) return x.Error("ERR syntax error");
  const std::string_view error = ConflictOf(options, left / 2);
  if (!error.empty()) return x.Error(error);
  std::vector<NewScore> elements;
  elements.reserve(left / 2);
  for (size_t index = first; index < x.word_count(); index += 2) {
    const auto score = ParseDouble(x.word(index));
    if (!score) return x.Error("ERR value is not a valid float");
    elements.push_back({x.word(index + 1), *score});
  }
  if (options.add_up) elements.front().amount = ExactAmount(x.word(first));
  AddElements(x, options, elements);
}

void ZAdd(Execution& x) { Add(x, {}); }
void ZIncrBy(Execution& x) { Add(x, {.add_up = true}); }

void ZCard(Execution& x) { x.reply().Integer(static_cast<int64_t>(SortedSetOf(x).Count())); }

void ReplyScore(ReplyWriter reply, std::optional<double> score) {
  if (score) {
    reply.Double(*score);
  } else {
    reply.Null();
  }
}

void ZScore(Execution& x) { ReplyScore(x.reply(), SortedSetOf(x).GetScore(x.word(2))); }

void ZMScore(Execution& x) {
  Collection& set = SortedSetOf(x);
  x.reply().Array(x.word_count() - 2);
  for (const std::string_view name : x.words().subspan(2)) {
    ReplyScore(x.reply(), set.GetScore(name));
  }
}

size_t RankOfMember(Collection* set, double score, std::string_view name) {
  size_t rank = 0;
  const bool has_counted = set->VisitUnordered([&](double other, std::string_view other_name) {
    rank += (other != score ? other < score : other_name < name) ? 1 : 0;
  });
  return has_counted ? rank : set->Find(name, kByScore).rank();
}

// key member [WITHSCORE]
void ReplyRank(Execution& x, bool from_end) {
  if (x.word_count() > 4) {
    return x.Error("ERR wrong number of arguments for '" + std::string(x.name()) + "' command");
  }
  const bool with_score = x.word_count() == 4;
  if (with_score && !EqualsIgnoreCase(x.word(3), "WITHSCORE")) return x.Error("ERR syntax error");
  Collection& set = SortedSetOf(x);
  const auto score = set.GetScore(x.word(2));
  if (!score) return with_score ? x.reply().NullArray() : x.reply().Null();
  const size_t rank = RankOfMember(&set, *score, x.word(2));
  if (with_score) x.reply().Array(2);
  x.reply().Integer(static_cast<int64_t>(from_end ? set.Count() - 1 - rank : rank));
  if (with_score) x.reply().Double(*score);
}

void ZRank(Execution& x) { ReplyRank(x, false); }
void ZRevRank(Execution& x) { ReplyRank(x, true); }

void ZRem(Execution& x) { RemoveElements(x, ElementKind::kSortedSet, kNotifySortedSet); }

void ZRandMember(Execution& x) {
  ReplyByChance(x, ElementKind::kSortedSet, "WITHSCORES",
                [](ReplyWriter reply, Collection::Cursor& at) { reply.Double(at.score()); });
}

void ZScan(Execution& x) {
  // The score is a bulk string, even in RESP3.
  ReplyPage(x, ElementKind::kSortedSet, [](ReplyWriter reply, Collection::Cursor& at) {
    reply.Bulk(FormatDouble(at.score()));
  });
}

constexpr CommandRow kSortedSetPrograms[] = {
    {"zadd", -4, kValueWrite | kFast, OneKey(kKeyReadWrite | kKeyUpdate), ZAdd, "1.2.0",
     "Adds elements to a sorted set, or changes their scores.",
     "key condition:[NX | XX] comparison:[GT | LT] change:[CH] increment:[INCR] "
     "data:(score:double member) ...",
     "with INCR, the increments of both sides of a network partition add up"},
    {"zcard", 2, kFastRead, OneKey(kKeyRead), ZCard, "1.2.0", "How many elements a sorted set has.",
     "key"},
    {"zincrby", 4, kValueWrite | kFast, OneKey(kChangesKey), ZIncrBy, "1.2.0",
     "Adds to the score of an element.", "key increment member", kAddsUp},
    {"zmscore", -3, kFastRead, OneKey(kReadsKey), ZMScore, "6.2.0", "The scores of elements.",
     "key member ..."},
    {"zrandmember", -2, kReadonly, OneKey(kReadsKey), ZRandMember, "6.2.0",
     "Random elements of a sorted set.", "key options:[count [WITHSCORES]]", kFewTimes},
    {"zrank", -3, kFastRead, OneKey(kReadsKey), ZRank, "2.0.0",
     "The rank of an element, counted from the lowest score.", "key member [WITHSCORE]"},
    {"zrem", -3, kFastWrite, OneKey(kKeyReadWrite | kKeyDelete), ZRem, "1.2.0",
     "Removes elements of a sorted set.", "key member ..."},
    {"zrevrank", -3, kFastRead, OneKey(kReadsKey), ZRevRank, "2.0.0",
     "The rank of an element, counted from the highest score.", "key member [WITHSCORE]"},
    {"zscan", -3, kReadonly, OneKey(kReadsKey), ZScan, "2.8.0",
     "Lists the elements of a sorted set page by page.",
     "key cursor [MATCH pattern] [COUNT count] [NOSCORES]", kElementCursors},
    {"zscore", 3, kFastRead, OneKey(kReadsKey), ZScore, "1.2.0", "The score of an element.",
     "key member"},
};

}  // namespace

CommandFamily SortedSetPrograms() { return {"sorted-set", kSortedSetPrograms}; }

}  // namespace cartwheel
