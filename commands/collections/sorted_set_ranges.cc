// Commands on ranges of sorted sets: by rank, by score, or by name where all scores are equal. Each
// range is converted to ranks before anything is read.
#include <algorithm>
#include <cmath>
#include <cstdlib>
#include <limits>
#include <optional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "base/text.h"
#include "commands/argument_errors.h"
#include "commands/collections/sorted_set.h"
#include "commands/execution.h"
#include "commands/programs.h"
#include "values/float_text.h"

namespace cartwheel {
namespace {

constexpr double kMostScore = std::numeric_limits<double>::infinity();

enum class By : uint8_t { kRank, kScore, kName };

struct RankRange {
  int64_t first;
  int64_t last;
};

// A place between elements. It lies before or after all elements with one score or name.
struct ScoreCut {
  double score;
  bool behind;

  bool IsBehind(double other) const { return behind ? other <= score : other < score; }
};
struct NameCut {
  std::string_view name;
  bool behind;
  bool last = false;  // behind all names
};
template <typename Cut>
struct Between {
  Cut from;
  Cut to;
};

using Range = std::variant<RankRange, Between<ScoreCut>, Between<NameCut>>;

// A score, or "(" and a score that the range excludes. Unlike in ZADD, blanks may come first, and a
// number that is too large is infinite.
std::optional<ScoreCut> ParseScoreCut(std::string_view word, bool upper) {
  const bool open = word.starts_with('(');
  if (open) word.remove_prefix(1);
  if (const auto score = ParseDouble(word)) return ScoreCut{*score, open != upper};
  const std::string number(word);
  char* end = nullptr;
  const double score = std::strtod(number.c_str(), &end);
  if (*end != '\0' || std::isnan(score)) return std::nullopt;
  return ScoreCut{score, open != upper};
}

// Parses a bound. "[name" includes the name, and "(name" excludes it. "-" lies before all names,
// and "+" after them.
std::optional<NameCut> ParseNameCut(std::string_view word, bool upper) {
  if (word == "-") return NameCut{{}, false};
  if (word == "+") return NameCut{{}, false, true};
  if (!word.starts_with('(') && !word.starts_with('[')) return std::nullopt;
  return NameCut{word.substr(1), word.starts_with('(') != upper};
}

template <typename Cut>
Result<Range> ParseCuts(std::optional<Cut> from, std::optional<Cut> to, std::string_view error) {
  if (!from || !to) return ErrorLine(std::string(error));
  return Between<Cut>{*from, *to};
}

Result<Range> ParseRange(By by, std::string_view from, std::string_view to) {
  switch (by) {
    case By::kScore:
      return ParseCuts(ParseScoreCut(from, false), ParseScoreCut(to, true),
                       "ERR min or max is not a float");
    case By::kName:
      return ParseCuts(ParseNameCut(from, false), ParseNameCut(to, true),
                       "ERR min or max not valid string range item");
    case By::kRank: break;
  }
  const auto first = ParseInteger(from);
  const auto last = ParseInteger(to);
  if (!first || !last) return NotAnInteger();
  return RankRange{*first, *last};
}

uint64_t RankOf(Collection* set, const Collection::Cursor& at) {
  return at.AtEnd() ? set->Count() : at.rank();
}

uint64_t RankOf(Collection* set, const ScoreCut& cut) {
  if (!cut.behind) return RankOf(set, set->AtScore(cut.score));
  if (cut.score == kMostScore) return set->Count();
  return RankOf(set, set->AtScore(std::nextafter(cut.score, kMostScore)));
}

// Bisects by the names alone, whatever the scores are. Redis does so, too.
uint64_t RankOf(Collection* set, const NameCut& cut) {
  if (cut.last) return set->Count();
  uint64_t begin = 0;
  uint64_t end = set->Count();
  while (begin < end) {
    const uint64_t middle = begin + (end - begin) / 2;
    auto at = set->AtRank(middle, kByScore);
    const bool is_before = cut.behind ? at.name() <= cut.name : at.name() < cut.name;
    (is_before ? begin : end) = is_before ? middle + 1 : middle;
  }
  return begin;
}

IndexRange RanksBetween(Collection* set, const Between<ScoreCut>& cuts) {
  IndexRange ranks;
  const bool has_counted = set->VisitUnordered([&](double score, std::string_view) {
    ranks.begin += cuts.from.IsBehind(score) ? 1 : 0;
    ranks.end += cuts.to.IsBehind(score) ? 1 : 0;
  });
  return has_counted ? ranks : IndexRange{RankOf(set, cuts.from), RankOf(set, cuts.to)};
}

IndexRange RanksOf(Collection* set, const Range& range) {
  if (set->Count() == 0) return {};
  if (const auto* ranks = std::get_if<RankRange>(&range)) {
    return CutRanks(ranks->first, ranks->last, set->Count());
  }
  IndexRange ranks;
  if (const auto* scores = std::get_if<Between<ScoreCut>>(&range)) {
    ranks = RanksBetween(set, *scores);
  } else {
    const auto& names = std::get<Between<NameCut>>(range);
    ranks = {RankOf(set, names.from), RankOf(set, names.to)};
  }
  return ranks.begin < ranks.end ? ranks : IndexRange{};
}

// --- ranges that are read

// The options that follow the range in the ZRANGE family.
struct RangeOptions {
  std::optional<By> by = {};           // nothing: BYSCORE or BYLEX may set it
  std::optional<bool> backwards = {};  // nothing: REV may set it
  bool stores = false;
  bool with_scores = false;
  int64_t offset = 0;
  int64_t count = -1;
};

// The error line, or nothing.
std::optional<std::string_view> ParseRangeOptions(std::span<const std::string_view> words,
                                                  RangeOptions* options) {
  for (size_t index = 0; index < words.size(); ++index) {
    const std::string_view word = words[index];
    if (!options->stores && EqualsIgnoreCase(word, "WITHSCORES")) {
      options->with_scores = true;
    } else if (EqualsIgnoreCase(word, "LIMIT") && index + 2 < words.size()) {
      const auto offset = ParseInteger(words[++index]);
      const auto count = ParseInteger(words[++index]);
      if (!offset || !count) return kNotAnInteger;
      options->offset = *offset;
      options->count = *count;
    } else if (!options->backwards && EqualsIgnoreCase(word, "REV")) {
      options->backwards = true;
    } else if (!options->by && EqualsIgnoreCase(word, "BYLEX")) {
      options->by = By::kName;
    } else if (!options->by && EqualsIgnoreCase(word, "BYSCORE")) {
      options->by = By::kScore;
    } else {
      return "ERR syntax error";
    }
  }
  const By by = options->by.value_or(By::kRank);
  if (options->count != -1 && by == By::kRank) {
    return "ERR syntax error, LIMIT is only supported in combination with either BYSCORE or BYLEX";
  }
  if (options->with_scores && by == By::kName) {
    return "ERR syntax error, WITHSCORES not supported in combination with BYLEX";
  }
  return std::nullopt;
}

// Applies LIMIT to a range. A negative offset leaves nothing. A negative count takes everything.
IndexRange Limited(const IndexRange& ranks, const RangeOptions& options) {
  if (options.offset < 0) return {};
  const uint64_t skipped = std::min<uint64_t>(options.offset, ranks.size());
  uint64_t count = ranks.size() - skipped;
  if (options.count >= 0) count = std::min<uint64_t>(count, options.count);
  if (options.backwards.value_or(false)) {
    return {ranks.end - skipped - count, ranks.end - skipped};
  }
  return {ranks.begin + skipped, ranks.begin + skipped + count};
}

void ReplyRange(Execution& x, Collection* set, const IndexRange& ranks,
                const RangeOptions& options) {
  ElementsReply reply(x.reply(), ranks.size(), options.with_scores);
  VisitRanks(set, ranks, options.backwards.value_or(false),
             [&reply](Collection::Cursor& at) { reply.Add(at); });
}

void StoreRange(Execution& x, Collection* set, const IndexRange& ranks) {
  std::vector<ScoredName> elements;
  elements.reserve(ranks.size());
  VisitRanks(set, ranks, false, [&elements](Collection::Cursor& at) {
    elements.push_back({std::string(at.name()), 0});
    elements.back().score = at.score();
  });
  StoreElements(x, x.Key(1), elements, "zrangestore");
}

// [destination] key from to [option ...]
void TakeRange(Execution& x, RangeOptions options) {
  const size_t key = options.stores ? 2 : 1;
  const auto error = ParseRangeOptions(x.words().subspan(key + 3), &options);
  if (error) return x.Error(*error);
  const By by = options.by.value_or(By::kRank);
  std::string_view from = x.word(key + 1);
  std::string_view to = x.word(key + 2);
  if (options.backwards.value_or(false) && by != By::kRank) std::swap(from, to);
  const auto range = ParseRange(by, from, to);
  if (!range) return x.Error(range.error().message);
  Collection& set = x.Read(x.Key(key), ElementKind::kSortedSet);
  IndexRange ranks = RanksOf(&set, *range);
  if (by != By::kRank) {
    ranks = Limited(ranks, options);
  } else if (options.backwards.value_or(false)) {
    ranks = {set.Count() - ranks.end, set.Count() - ranks.begin};
  }
  if (!x.Affords(ranks.size() * kReadElementWork)) return;
  if (options.stores) return StoreRange(x, &set, ranks);
  ReplyRange(x, &set, ranks, options);
}

void ZRange(Execution& x) { TakeRange(x, {}); }
void ZRangeStore(Execution& x) { TakeRange(x, {.stores = true}); }
void ZRangeByScore(Execution& x) { TakeRange(x, {.by = By::kScore, .backwards = false}); }
void ZRangeByLex(Execution& x) { TakeRange(x, {.by = By::kName, .backwards = false}); }
void ZRevRange(Execution& x) { TakeRange(x, {.by = By::kRank, .backwards = true}); }
void ZRevRangeByScore(Execution& x) { TakeRange(x, {.by = By::kScore, .backwards = true}); }
void ZRevRangeByLex(Execution& x) { TakeRange(x, {.by = By::kName, .backwards = true}); }

// --- ranges that are counted or removed

void CountRange(Execution& x, By by) {
  const auto range = ParseRange(by, x.word(2), x.word(3));
  if (!range) return x.Error(range.error().message);
  x.reply().Integer(static_cast<int64_t>(RanksOf(&SortedSetOf(x), *range).size()));
}

void ZCount(Execution& x) { CountRange(x, By::kScore); }
void ZLexCount(Execution& x) { CountRange(x, By::kName); }

// The names of a range by score, if the set is so small that it needs no order for that.
std::optional<std::vector<std::string>> FindUnordered(Collection* set, const Range& range) {
  const auto* const cuts = std::get_if<Between<ScoreCut>>(&range);
  std::vector<std::string> names;
  const auto take = [&](double score, std::string_view name) {
    if (cuts->to.IsBehind(score) && !cuts->from.IsBehind(score)) names.emplace_back(name);
  };
  if (cuts == nullptr || !set->VisitUnordered(take)) return std::nullopt;
  return names;
}

void RemoveRange(Execution& x, By by) {
  const auto range = ParseRange(by, x.word(2), x.word(3));
  if (!range) return x.Error(range.error().message);
  Collection& set = SortedSetOf(x);
  const auto names = FindUnordered(&set, *range);
  const IndexRange ranks = names ? IndexRange{0, names->size()} : RanksOf(&set, *range);
  if (!x.Affords(ranks.size() * kWriteElementWork)) return;
  for (uint64_t index = 0; index < ranks.size(); ++index) {
    set.Remove(names ? (*names)[index] : set.AtRank(ranks.begin, kByScore).name());
  }
  if (!ranks.empty()) x.Note(kNotifySortedSet, x.name(), x.Key(1));
  x.reply().Integer(static_cast<int64_t>(ranks.size()));
}

void ZRemRangeByRank(Execution& x) { RemoveRange(x, By::kRank); }
void ZRemRangeByScore(Execution& x) { RemoveRange(x, By::kScore); }
void ZRemRangeByLex(Execution& x) { RemoveRange(x, By::kName); }

constexpr uint32_t kStored = kKeyOverwrite | kKeyUpdate;
constexpr uint32_t kShrinksKey = kKeyReadWrite | kKeyDelete;

constexpr CommandRow kSortedSetRangePrograms[] = {
    {"zcount", 4, kFastRead, OneKey(kReadsKey), ZCount, "2.0.0",
     "Counts the elements between two scores.", "key min:double max:double"},
    {"zlexcount", 4, kFastRead, OneKey(kReadsKey), ZLexCount, "2.8.9",
     "Counts the elements between two names.", "key min max"},
    {"zrange", -4, kReadonly, OneKey(kReadsKey), ZRange, "1.2.0",
     "The elements between two ranks, scores or names.",
     "key start:string stop sortby:[BYSCORE | BYLEX] [REV] [LIMIT limit:(offset count)] "
     "[WITHSCORES]"},
    {"zrangebylex", -4, kReadonly, OneKey(kReadsKey), ZRangeByLex, "2.8.9",
     "The elements between two names.", "key min max [LIMIT limit:(offset count)]"},
    {"zrangebyscore", -4, kReadonly, OneKey(kReadsKey), ZRangeByScore, "1.0.5",
     "The elements between two scores.",
     "key min:double max:double [WITHSCORES] [LIMIT limit:(offset count)]"},
    {"zrangestore", -5, kValueWrite, KeyRanges(OneKey(kStored), KeyRange{2, 2, 1, kReadsKey}),
     ZRangeStore, "6.2.0", "Makes a sorted set of the elements between two ranks, scores or names.",
     "dst src min max sortby:[BYSCORE | BYLEX] [REV] [LIMIT limit:(offset count)]"},
    {"zremrangebylex", 4, kWrite, OneKey(kShrinksKey), ZRemRangeByLex, "2.8.9",
     "Removes the elements between two names.", "key min max"},
    {"zremrangebyrank", 4, kWrite, OneKey(kShrinksKey), ZRemRangeByRank, "2.0.0",
     "Removes the elements between two ranks.", "key start stop:integer"},
    {"zremrangebyscore", 4, kWrite, OneKey(kShrinksKey), ZRemRangeByScore, "1.2.0",
     "Removes the elements between two scores.", "key min:double max:double"},
    {"zrevrange", -4, kReadonly, OneKey(kReadsKey), ZRevRange, "1.2.0",
     "The elements between two ranks, the last one first.", "key start stop:integer [WITHSCORES]"},
    {"zrevrangebylex", -4, kReadonly, OneKey(kReadsKey), ZRevRangeByLex, "2.8.9",
     "The elements between two names, the last one first.",
     "key max min [LIMIT limit:(offset count)]"},
    {"zrevrangebyscore", -4, kReadonly, OneKey(kReadsKey), ZRevRangeByScore, "2.2.0",
     "The elements between two scores, the last one first.",
     "key max:double min:double [WITHSCORES] [LIMIT limit:(offset count)]"},
};

}  // namespace

CommandFamily SortedSetRangePrograms() { return {"sorted-set", kSortedSetRangePrograms}; }

}  // namespace cartwheel
