// Commands that make one sorted set of several: unions, intersections and differences. They take
// sets as well: each of their elements has the score 1.
#include <fmt/format.h>

#include <algorithm>
#include <cmath>
#include <functional>
#include <optional>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "base/text.h"
#include "commands/argument_errors.h"
#include "commands/collections/sorted_set.h"
#include "commands/execution.h"
#include "commands/programs.h"
#include "values/float_text.h"

namespace cartwheel {
namespace {

enum class Joining : uint8_t { kUnion, kIntersection, kDifference };
enum class Aggregate : uint8_t { kSum, kLeast, kMost, kCount };

struct Source {
  Collection* elements;
  double weight = 1;
  bool has_scores = false;  // else each element counts as 1
};

struct JoinOptions {
  Joining joining;
  bool stores = false;
  bool counts = false;  // ZINTERCARD
  bool with_scores = false;
  Aggregate aggregate = Aggregate::kSum;
  uint64_t limit = 0;  // of the count; 0: none
};

// Here infinity minus infinity is 0, and so is 0 times infinity.
double NumberOr0(double score) { return std::isnan(score) ? 0 : score; }

double ScoreAt(const Source& source, Collection::Cursor& at) {
  return NumberOr0(source.weight * (source.has_scores ? at.score() : 1));
}

// The result may be NaN. A sum with NaN becomes 0.
std::optional<double> ScoreIn(const Source& source, std::string_view name) {
  if (!source.has_scores) {
    return source.elements->Has(name) ? std::optional(source.weight) : std::nullopt;
  }
  const auto score = source.elements->GetScore(name);
  return score ? std::optional(source.weight * *score) : std::nullopt;
}

double Aggregated(Aggregate how, double a, double b) {
  switch (how) {
    case Aggregate::kLeast: return std::min(a, b);
    case Aggregate::kMost: return std::max(a, b);
    case Aggregate::kCount:
    case Aggregate::kSum: break;
  }
  return NumberOr0(a + b);
}

// --- the words

using Words = std::span<const std::string_view>;

std::optional<Aggregate> FindAggregate(std::string_view word) {
  if (EqualsIgnoreCase(word, "SUM")) return Aggregate::kSum;
  if (EqualsIgnoreCase(word, "MIN")) return Aggregate::kLeast;
  if (EqualsIgnoreCase(word, "MAX")) return Aggregate::kMost;
  if (EqualsIgnoreCase(word, "COUNT")) return Aggregate::kCount;
  return std::nullopt;
}

// The error line, or nothing.
std::string_view ParseWeights(Words words, std::vector<Source>* sources) {
  for (size_t i = 0; i < sources->size(); ++i) {
    const auto weight = ParseDouble(words[i]);
    if (!weight) return "ERR weight value is not a float";
    (*sources)[i].weight = *weight;
  }
  return {};
}

std::string_view ParseLimit(std::string_view word, uint64_t* limit) {
  const auto number = ParseInteger(word);
  if (!number || *number < 0) return "ERR LIMIT can't be negative";
  *limit = static_cast<uint64_t>(*number);
  return {};
}

// Parses the options after the keys. Returns an error line, or an empty string.
std::string_view ParseJoinOptions(Words words, JoinOptions* options, std::vector<Source>* sources) {
  const bool adds_up = options->joining != Joining::kDifference && !options->counts;
  for (size_t index = 0; index < words.size(); ++index) {
    const std::string_view word = words[index];
    const size_t left = words.size() - index - 1;
    std::string_view error;
    if (adds_up && left >= sources->size() && EqualsIgnoreCase(word, "WEIGHTS")) {
      error = ParseWeights(words.subspan(index + 1), sources);
      index += sources->size();
    } else if (adds_up && left >= 1 && EqualsIgnoreCase(word, "AGGREGATE")) {
      const auto aggregate = FindAggregate(words[++index]);
      if (!aggregate) return "ERR syntax error";
      options->aggregate = *aggregate;
    } else if (!options->stores && !options->counts && EqualsIgnoreCase(word, "WITHSCORES")) {
      options->with_scores = true;
    } else if (options->counts && left >= 1 && EqualsIgnoreCase(word, "LIMIT")) {
      error = ParseLimit(words[++index], &options->limit);
    } else {
      return "ERR syntax error";
    }
    if (!error.empty()) return error;
  }
  return {};
}

// --- the elements

// The next element of a source. Sets and sorted sets have the same order by name.
struct Next {
  const Source* source;
  Collection::Cursor at;
  size_t number;  // of the source
  uint64_t hash = 0;
  std::string name = {};

  bool Read() {
    if (at.AtEnd()) return false;
    hash = at.hash();
    name = at.name();
    return true;
  }
  bool operator>(const Next& other) const {
    return std::tie(hash, name, number) > std::tie(other.hash, other.name, other.number);
  }
};

// Walks all sources at once, as a merge sort does.
std::vector<ScoredName> UnitedScores(const std::vector<Source>& sources, Aggregate how) {
  std::vector<Next> heap;  // the least one in front
  for (const Source& source : sources) {
    Next next{&source, source.elements->First(), heap.size()};
    if (next.Read()) heap.push_back(std::move(next));
  }
  std::make_heap(heap.begin(), heap.end(), std::greater<>());
  std::vector<ScoredName> elements;
  while (!heap.empty()) {
    std::pop_heap(heap.begin(), heap.end(), std::greater<>());
    Next& next = heap.back();
    const double score = ScoreAt(*next.source, next.at);
    if (!elements.empty() && elements.back().name == next.name) {
      elements.back().score = Aggregated(how, elements.back().score, score);
    } else {
      elements.push_back({next.name, score});
    }
    next.at.Next();
    if (next.Read()) {
      std::push_heap(heap.begin(), heap.end(), std::greater<>());
    } else {
      heap.pop_back();
    }
  }
  return elements;
}

// The score in all sources together; nothing when one lacks the name.
std::optional<double> SharedScore(std::span<const Source> others, std::string_view name,
                                  double score, Aggregate how) {
  for (const Source& source : others) {
    const auto other = ScoreIn(source, name);
    if (!other) return std::nullopt;
    score = Aggregated(how, score, *other);
  }
  return score;
}

bool IsInAny(std::span<const Source> sources, std::string_view name) {
  return std::any_of(sources.begin(), sources.end(),
                     [name](const Source& source) { return source.elements->Has(name); });
}

// Calls visit(name, score) for each element of the intersection or difference. Stops when visit
// returns false.
template <typename Visit>
void VisitChosen(const std::vector<Source>& sources, const JoinOptions& options, Visit visit) {
  const std::span others = std::span(sources).subspan(1);
  std::string name;
  for (auto at = sources[0].elements->First(); !at.AtEnd(); at.Next()) {
    name = at.name();
    const double score = ScoreAt(sources[0], at);
    if (options.joining == Joining::kDifference) {
      if (!IsInAny(others, name) && !visit(name, score)) return;
      continue;
    }
    const auto shared = SharedScore(others, name, score, options.aggregate);
    if (shared && !visit(name, *shared)) return;
  }
}

// By score, then by name.
std::vector<ScoredName> Join(const std::vector<Source>& sources, const JoinOptions& options,
                             WorkMeter* meter) {
  std::vector<ScoredName> elements;
  if (options.joining == Joining::kUnion) {
    elements = UnitedScores(sources, options.aggregate);
  } else {
    VisitChosen(sources, options, [&elements](const std::string& name, double score) {
      elements.push_back({name, score});
      return true;
    });
  }
  SortMetered(meter, &elements, [](const ScoredName& a, const ScoredName& b) {
    return std::tie(a.score, a.name) < std::tie(b.score, b.name);
  });
  return elements;
}

int64_t CountJoined(const std::vector<Source>& sources, const JoinOptions& options) {
  uint64_t count = 0;
  VisitChosen(sources, options,
              [&](const std::string&, double) { return ++count != options.limit; });
  return static_cast<int64_t>(count);
}

// A union walks all sources. The others look up each element of the first source.
uint64_t WorkOfJoin(const std::vector<Source>& sources, const JoinOptions& options) {
  uint64_t elements = 0;
  for (const Source& source : sources) {
    elements += (options.joining == Joining::kUnion ? source : sources[0]).elements->Count();
  }
  return elements * (options.stores ? kWriteElementWork : kReadElementWork);
}

// [destination] numkeys key ... [option ...]
void JoinSets(Execution& x, JoinOptions options) {
  const size_t first = options.stores ? 3 : 2;
  const auto count = ParseInteger(x.word(first - 1));
  if (!count) return x.Error(kNotAnInteger);
  if (*count < 1) {
    return x.Error(fmt::format("ERR at least 1 input key is needed for '{}' command", x.name()));
  }
  if (static_cast<uint64_t>(*count) > x.word_count() - first) return x.Error("ERR syntax error");
  const size_t end = first + static_cast<size_t>(*count);
  std::vector<Source> sources;
  for (size_t index = first; index < end; ++index) {
    sources.push_back({&x.ReadAny(x.Key(index), {ElementKind::kSortedSet, ElementKind::kSet})});
  }
  const std::string_view error = ParseJoinOptions(x.words().subspan(end), &options, &sources);
  if (!error.empty()) return x.Error(error);
  for (Source& source : sources) {
    source.has_scores = source.elements->kind() == ElementKind::kSortedSet &&
                        options.aggregate != Aggregate::kCount;
  }
  // Smallest source first. Scores add up in this order too: another would round differently.
  if (options.joining != Joining::kDifference) {
    std::stable_sort(sources.begin(), sources.end(), [](const Source& a, const Source& b) {
      return a.elements->Count() < b.elements->Count();
    });
  }
  if (!x.Affords(WorkOfJoin(sources, options))) return;
  if (options.counts) return x.reply().Integer(CountJoined(sources, options));
  const std::vector<ScoredName> elements = Join(sources, options, x.meter());
  if (options.stores) return StoreElements(x, x.Key(1), elements, x.name());
  ElementsReply reply(x.reply(), elements.size(), options.with_scores);
  for (const ScoredName& element : elements) reply.Add(element.name, element.score);
}

void ZUnion(Execution& x) { JoinSets(x, {Joining::kUnion}); }
void ZInter(Execution& x) { JoinSets(x, {Joining::kIntersection}); }
void ZDiff(Execution& x) { JoinSets(x, {Joining::kDifference}); }
void ZUnionStore(Execution& x) { JoinSets(x, {.joining = Joining::kUnion, .stores = true}); }
void ZInterStore(Execution& x) { JoinSets(x, {.joining = Joining::kIntersection, .stores = true}); }
void ZDiffStore(Execution& x) { JoinSets(x, {.joining = Joining::kDifference, .stores = true}); }
void ZInterCard(Execution& x) { JoinSets(x, {.joining = Joining::kIntersection, .counts = true}); }

constexpr KeyRanges kJoinedKeys = CountedKeys(1, kReadsKey);
constexpr KeyRanges kStoredAndJoinedKeys(OneKey(kKeyOverwrite | kKeyUpdate),
                                         CountedKeys(2, kReadsKey));
constexpr uint32_t kJoins = kReadonly | kMovableKeys;
constexpr uint32_t kStoresJoined = kValueWrite | kMovableKeys;

constexpr CommandRow kSortedSetUnionPrograms[] = {
    {"zdiff", -3, kJoins, kJoinedKeys, ZDiff, "6.2.0",
     "The elements of a sorted set that others lack.", "numkeys:integer key ... [WITHSCORES]",
     kEachForItself},
    {"zdiffstore", -4, kStoresJoined, kStoredAndJoinedKeys, ZDiffStore, "6.2.0",
     "Stores the elements of a sorted set that others lack.",
     "destination numkeys:integer key ..."},
    {"zinter", -3, kJoins, kJoinedKeys, ZInter, "6.2.0", "The elements that all sorted sets have.",
     "numkeys:integer key ... [WEIGHTS weight:integer ...] "
     "[AGGREGATE aggregate:(SUM | MIN | MAX | COUNT)] [WITHSCORES]",
     kEachForItself},
    {"zintercard", -3, kJoins, kJoinedKeys, ZInterCard, "7.0.0",
     "Counts the elements that all sorted sets have.",
     "numkeys:integer key ... [LIMIT limit:integer]", kEachForItself},
    {"zinterstore", -4, kStoresJoined, kStoredAndJoinedKeys, ZInterStore, "2.0.0",
     "Stores the elements that all sorted sets have.",
     "destination numkeys:integer key ... [WEIGHTS weight:integer ...] "
     "[AGGREGATE aggregate:(SUM | MIN | MAX | COUNT)]"},
    {"zunion", -3, kJoins, kJoinedKeys, ZUnion, "6.2.0", "The elements of all sorted sets.",
     "numkeys:integer key ... [WEIGHTS weight:integer ...] "
     "[AGGREGATE aggregate:(SUM | MIN | MAX | COUNT)] [WITHSCORES]",
     kEachForItself},
    {"zunionstore", -4, kStoresJoined, kStoredAndJoinedKeys, ZUnionStore, "2.0.0",
     "Stores the elements of all sorted sets.",
     "destination numkeys:integer key ... [WEIGHTS weight:integer ...] "
     "[AGGREGATE aggregate:(SUM | MIN | MAX | COUNT)]"},
};

}  // namespace

CommandFamily SortedSetUnionPrograms() { return {"sorted-set", kSortedSetUnionPrograms}; }

}  // namespace cartwheel
