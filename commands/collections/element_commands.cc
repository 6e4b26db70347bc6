#include "commands/collections/element_commands.h"

#include <algorithm>
#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <utility>

#include "base/decimal.h"
#include "base/glob.h"
#include "base/text.h"
#include "commands/argument_errors.h"
#include "commands/programs.h"
#include "commands/scan_cursor.h"
#include "commands/scan_options.h"

namespace cartwheel {
namespace {

// A cursor is the first 53 bits of a hash. Many clients keep it as a double.
constexpr int kHashBitsLeftOut = 64 - 53;

// Redis shows a small collection as one page, and some clients read only that page.
constexpr size_t kSmallCount = 512;
constexpr size_t kSmallBytes = 64 << 10;
// Enough for the largest compact hash under the default options.
constexpr size_t kListedBytes = 72 << 10;

// A page ends after this many GlobMatch steps, to let other clients run. One name may take more.
constexpr int64_t kPageSteps = 2'000'000;
constexpr int64_t kNameSteps = 100'000'000;

// Less than a second of work.
constexpr int64_t kMostRepeated = 10'000'000;
// One walk over the collection finds this many random elements.
constexpr size_t kFoundTogether = 1000;

// Nothing if the pattern takes too long.
std::optional<bool> MatchesName(const ScanOptions& options, std::string_view name, int64_t* steps) {
  if (options.matches_all()) return true;
  GlobMatch match(options.pattern, name);
  GlobMatch::Outcome outcome = match.Go(steps);
  int64_t more = kNameSteps;
  if (outcome == GlobMatch::Outcome::kUndecided) outcome = match.Go(&more);
  if (outcome == GlobMatch::Outcome::kUndecided) return std::nullopt;
  return outcome == GlobMatch::Outcome::kMatches;
}

void ReplyFound(Execution& x, uint64_t cursor, size_t words, std::string_view found) {
  ReplyWriter reply = x.reply();
  reply.Array(2);
  reply.Bulk(std::to_string(cursor));
  reply.Array(words);
  reply.out()->append(found);
}

void ReplyElement(ReplyWriter reply, Collection::Cursor& at, ReplyValue reply_value) {
  if (reply_value != nullptr && reply.version() == Resp::k3) reply.Array(2);
  reply.Bulk(at.name());
  if (reply_value != nullptr) reply_value(reply, at);
}

// Draws random elements. An element may be drawn several times.
std::vector<Collection::Cursor> Draw(Collection& elements, size_t count, Random* random) {
  if (!elements.HasQuickRanks() && count < elements.Count()) {
    std::vector<Collection::Cursor> drawn;
    while (drawn.size() < count) drawn.push_back(elements.AtRandom(random));
    return drawn;
  }
  std::vector<std::pair<size_t, size_t>> draws(count);  // the rank, and which draw it was
  for (size_t i = 0; i < count; ++i) draws[i] = {random->Below(elements.Count()), i};
  std::sort(draws.begin(), draws.end());
  auto at = elements.First();
  std::vector<Collection::Cursor> drawn(count, at);
  size_t rank = 0;
  for (const auto& [chosen, draw] : draws) {
    at.Skip(chosen - rank);
    rank = chosen;
    drawn[draw] = at;
  }
  return drawn;
}

void ReplyRepeated(Execution& x, Collection& elements, size_t count, ReplyValue reply_value) {
  while (count > 0) {
    auto drawn = Draw(elements, std::min(count, kFoundTogether), x.chance());
    for (Collection::Cursor& at : drawn) {
      const size_t before = x.reply().out()->size();
      ReplyElement(x.reply(), at, reply_value);
      if (!x.AffordsToShow(x.reply().out()->size() - before)) return;
    }
    count -= drawn.size();
  }
}

// Draws until it has enough distinct elements. So it does not walk over the hidden ones.
void ReplyDistinct(Execution& x, Collection& elements, size_t count, ReplyValue reply_value) {
  std::set<std::string> names;
  while (names.size() < count) {
    auto at = elements.AtRandom(x.chance());
    if (names.emplace(at.name()).second) ReplyElement(x.reply(), at, reply_value);
  }
}

}  // namespace

void ReplyPage(Execution& x, ElementKind kind, ReplyValue reply_value) {
  const auto cursor = ParseCursor(x.word(2));
  if (!cursor) return x.Error(kInvalidCursor);
  Collection& elements = x.Open(x.Key(1), kind);
  // Redis reads the other words only if there are elements.
  if (elements.Count() == 0) return ReplyFound(x, 0, 0, {});
  const Scanned scanned = kind == ElementKind::kHash  ? Scanned::kFields
                          : kind == ElementKind::kSet ? Scanned::kMembers
                                                      : Scanned::kScoredMembers;
  const auto options = ParseScanOptions(x.words().subspan(3), scanned);
  if (!options) return x.Error(options.error().message);
  if (options->no_values) reply_value = nullptr;

  std::string found;
  size_t words = 0;
  uint64_t looked_at = 0;
  int64_t steps = kPageSteps;
  const auto is_full = [&] {
    if (steps <= 0) return true;
    const bool goes_on = elements.Count() <= kSmallCount && found.size() < kSmallBytes;
    return looked_at >= options->count && !goes_on;
  };
  // Returns false if the pattern takes too long.
  const auto add = [&](Collection::Cursor& at) {
    const auto matches = MatchesName(*options, at.name(), &steps);
    if (!matches || !*matches) return matches.has_value();
    ReplyWriter writer(&found, x.reply().version());
    writer.Bulk(at.name());
    if (reply_value != nullptr) reply_value(writer, at);
    words += reply_value != nullptr ? 2 : 1;
    return true;
  };
  // No node gives out a cursor such as -1. Redis shows a small collection whatever the cursor.
  const bool starts_over =
      *cursor > UINT64_MAX >> kHashBitsLeftOut && elements.Count() <= kSmallCount;
  if (*cursor == 0 || starts_over) {
    // No cursor can continue the listed order, so it serves only if one page has all elements.
    auto listed = ListCompact(x, elements);
    const auto fits = [&](auto& at) { return steps > 0 && found.size() < kListedBytes && add(at); };
    if (!listed.empty() && std::ranges::all_of(listed, fits)) return ReplyFound(x, 0, words, found);
    found.clear();
    words = 0;
    steps = kPageSteps;
  }
  uint64_t place = 0;
  auto at = elements.AtHash(starts_over ? 0 : *cursor << kHashBitsLeftOut);
  for (; !at.AtEnd(); at.Next(), ++looked_at) {
    const uint64_t next = at.hash() >> kHashBitsLeftOut;
    // Elements of one round cursor belong to one page.
    if (is_full() && RoundCursor(next) > place)
      return ReplyFound(x, RoundCursor(next), words, found);
    place = next;
    if (!add(at)) return x.Error(GlobBudget::kSpentError);
  }
  ReplyFound(x, 0, words, found);
}

void ReplyByChance(Execution& x, ElementKind kind, std::string_view with_values,
                   ReplyValue reply_value) {
  if (x.word_count() == 2) {
    Collection& elements = x.Open(x.Key(1), kind);
    if (elements.Count() == 0) return x.reply().Null();
    return x.reply().Bulk(elements.AtRandom(x.chance()).name());
  }
  const auto count = ParseInteger(x.word(2));
  if (!count) return x.Error(kNotAnInteger);
  if (*count == INT64_MIN) {
    return x.Error(kNoNegation);
  }
  if (x.word_count() == 3) reply_value = nullptr;
  const bool is_known = x.word_count() == 3 || EqualsIgnoreCase(x.word(3), with_values);
  if (!is_known || x.word_count() > 4) return x.Error("ERR syntax error");
  constexpr std::string_view kOutOfRange = "ERR value is out of range";
  if (reply_value != nullptr && (*count > INT64_MAX / 2 || *count < -(INT64_MAX / 2))) {
    return x.Error(kOutOfRange);
  }

  Collection& elements = x.Open(x.Key(1), kind);
  if (elements.Count() == 0) return x.reply().Array(0);
  if (*count < -kMostRepeated) return x.Error(kOutOfRange);
  const size_t shown = *count < 0 ? static_cast<size_t>(-*count)
                                  : std::min(static_cast<size_t>(*count), elements.Count());
  x.reply().Array(reply_value != nullptr && x.reply().version() == Resp::k2 ? 2 * shown : shown);
  if (*count < 0) return ReplyRepeated(x, elements, shown, reply_value);
  if (kind == ElementKind::kSortedSet && shown == elements.Count()) {
    // Redis shows a whole sorted set from its highest score.
    auto at = elements.AtRank(shown, Collection::Order::kScore);
    while (at.Back()) ReplyElement(x.reply(), at, reply_value);
    return;
  }
  if (!elements.HasQuickRanks() && shown <= elements.Count() / 2) {
    return ReplyDistinct(x, elements, shown, reply_value);
  }
  VisitByChance(x, elements, shown,
                [&](Collection::Cursor& at) { ReplyElement(x.reply(), at, reply_value); });
}

void RemoveElements(Execution& x, ElementKind kind, uint32_t event_class) {
  Collection& elements = x.Open(x.Key(1), kind);
  int64_t removed = 0;
  for (const std::string_view name : x.words().subspan(2)) removed += elements.Remove(name) ? 1 : 0;
  if (removed > 0) x.Note(event_class, x.name(), x.Key(1));
  x.reply().Integer(removed);
}

std::vector<size_t> ChooseRanks(size_t count, size_t size, Random* random) {
  // Robert Floyd's algorithm (Communications of the ACM, September 1987).
  std::set<size_t> ranks;
  for (size_t last = size - count; last < size; ++last) {
    if (!ranks.insert(random->Below(last + 1)).second) ranks.insert(last);
  }
  return {ranks.begin(), ranks.end()};
}

}  // namespace cartwheel
