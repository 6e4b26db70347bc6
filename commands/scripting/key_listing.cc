#include "commands/scripting/key_listing.h"

#include <algorithm>
#include <functional>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/glob.h"
#include "commands/execution.h"
#include "commands/key_source.h"
#include "commands/scan_cursor.h"
#include "commands/scan_options.h"
#include "storage/position.h"

namespace cartwheel {
namespace {

constexpr uint32_t kPageKeys = 1000;
constexpr std::string_view kNotListed = "NOQUORUM too few replicas have listed their keys";

// Returns nullptr if the script must run at the home of the database instead.
KeySource* SourceOf(Execution& x) {
  KeySource* const source = x.workspace()->key_source();
  if (source != nullptr && source->Covers(x.db())) return source;
  x.workspace()->NoteMissing({x.db(), ""});
  return nullptr;
}

// A page as the script must see it. If there is none, the command must return.
std::optional<KeyPage> ReadPage(Execution& x, uint64_t cursor, uint32_t count) {
  KeySource* const source = x.Affords(0) ? SourceOf(x) : nullptr;
  if (source == nullptr) return std::nullopt;
  std::optional<KeyPage> page = source->List(x.db(), cursor, count, x.meter());
  if (!page) {
    x.Refuse(kNotListed);
    return std::nullopt;
  }
  Workspace* const workspace = x.workspace();
  std::erase_if(page->keys, [&](const auto& key) {
    return workspace->FindAdded({x.db(), key.first}) != nullptr;
  });
  for (const Workspace::Entry& entry : workspace->entries()) {
    x.meter()->Spend(kCompareWork);
    if (!x.Affords(0)) return std::nullopt;
    if (entry.key.db != x.db() || entry.type() == KeyType::kNone) continue;
    const uint64_t at = source->CursorOf(entry.key);
    if (at >= cursor && (page->next == 0 || at < page->next))
      page->keys.emplace_back(entry.key.bytes, entry.type());
  }
  return page;
}

bool MatchesMetered(Execution& x, std::string_view pattern, std::string_view key) {
  constexpr int64_t kSteps = 100'000;
  GlobMatch match(pattern, key);
  auto outcome = GlobMatch::Outcome::kUndecided;
  while (outcome == GlobMatch::Outcome::kUndecided && x.Affords(0)) {
    int64_t steps = kSteps;
    outcome = match.Go(&steps);
    x.meter()->Spend(static_cast<uint64_t>(kSteps - steps));
  }
  return outcome == GlobMatch::Outcome::kMatches;
}

// Adds the matching keys of one page. Returns the next cursor, or nothing as ReadPage does.
std::optional<uint64_t> CollectPage(Execution& x, uint64_t cursor, const ScanOptions& options,
                                    std::vector<Key>* found) {
  const auto count = static_cast<uint32_t>(std::min<uint64_t>(options.count, kPageKeys));
  std::optional<KeyPage> page = ReadPage(x, cursor, count);
  if (!page) return std::nullopt;
  std::erase_if(page->keys, [&](const auto& key) {
    return (options.type && !EqualsIgnoreCase(NameOf(key.second), *options.type)) ||
           (!options.matches_all() && !MatchesMetered(x, options.pattern, key.first));
  });
  // The next run has more keys in its workspace, and must see the same order.
  SortMetered(x.meter(), &page->keys, std::less<>());
  for (auto& [key, type] : page->keys) {
    if (!x.AffordsToShow(sizeof(Key) + key.size())) return std::nullopt;
    found->push_back({x.db(), std::move(key)});
  }
  return page->next;
}

// Adds the matching keys of as many pages as it takes to look at `options.count` keys.
std::optional<uint64_t> CollectKeys(Execution& x, uint64_t cursor, ScanOptions options,
                                    std::vector<Key>* found) {
  for (;; options.count -= kPageKeys) {
    const std::optional<uint64_t> next = CollectPage(x, cursor, options, found);
    if (!next || *next == 0 || options.count <= kPageKeys) return next;
    cursor = *next;
  }
}

void ReplyListed(Execution& x, const std::vector<Key>& keys) {
  x.reply().Array(keys.size());
  for (const Key& key : keys) x.reply().Bulk(key.bytes);
}

void ListByPattern(Execution& x) {
  std::vector<Key> keys;
  if (!CollectKeys(x, 0, {x.word(1), UINT64_MAX, {}}, &keys)) return;
  // Pages may overlap where many keys share a cursor.
  SortMetered(x.meter(), &keys, [](const Key& a, const Key& b) { return a.bytes < b.bytes; });
  if (!x.Affords(0)) return;
  keys.erase(std::unique(keys.begin(), keys.end()), keys.end());
  ReplyListed(x, keys);
}

void ListFromCursor(Execution& x) {
  const auto cursor = ParseCursor(x.word(1));
  if (!cursor) return x.Error(kInvalidCursor);
  const auto options = ParseScanOptions(x.words().subspan(2), Scanned::kKeys);
  if (!options) return x.Error(options.error().message);
  std::vector<Key> keys;
  std::optional<uint64_t> next = CollectKeys(x, *cursor, *options, &keys);
  while (next && !MayEndPage(*cursor, *next)) next = CollectPage(x, *next, *options, &keys);
  if (!next) return;
  const uint64_t end = RoundCursor(*next);
  if (end != *next) {
    const KeySource* const source = x.workspace()->key_source();
    std::erase_if(keys, [&](const Key& key) { return source->CursorOf(key) >= end; });
  }
  x.reply().Array(2);
  x.reply().Bulk(std::to_string(end));
  ReplyListed(x, keys);
}

// Picks among the keys behind a random place. If there are none, starts again from the front.
void PickAnyKey(Execution& x) {
  constexpr uint64_t kSlotCursors = uint64_t{1} << kCursorHashBits;
  const KeySource* const source = SourceOf(x);
  if (source == nullptr) return;
  const uint64_t first = source->CursorOf({x.db(), ""}) / kSlotCursors * kSlotCursors;
  std::vector<Key> keys;
  for (uint64_t cursor : {first + x.chance()->Below(kSlotCursors), first}) {
    do {
      const std::optional<uint64_t> next = CollectPage(x, cursor, {}, &keys);
      if (!next) return;
      cursor = *next;
    } while (keys.empty() && cursor != 0);
    if (!keys.empty()) return x.reply().Bulk(keys[x.chance()->Below(keys.size())].bytes);
  }
  x.reply().Null();
}

void CountAllKeys(Execution& x) {
  KeySource* const source = SourceOf(x);
  if (source == nullptr) return;
  const std::optional<uint64_t> stored = source->Count(x.db(), x.meter());
  if (!stored) return x.Error(kNotListed);
  auto keys = static_cast<int64_t>(*stored);
  for (const Workspace::Entry& entry : x.workspace()->entries()) {
    x.meter()->Spend(kCommandWork);
    if (!x.Affords(0)) return;
    if (entry.key.db != x.db()) continue;
    keys += (entry.type() != KeyType::kNone ? 1 : 0) - (source->IsCounted(entry.key) ? 1 : 0);
  }
  x.reply().Integer(std::max<int64_t>(keys, 0));
}

// A script cannot wait for the members' decision on a flush. So this deletes each key.
void RemoveAllKeys(Execution& x) {
  const std::string way = x.word_count() > 1 ? LowerCase(x.word(1)) : "sync";
  if (x.word_count() > 2 || (way != "sync" && way != "async")) return x.Error("ERR syntax error");
  std::vector<Key> keys;
  if (!CollectKeys(x, 0, {"*", UINT64_MAX, {}}, &keys)) return;
  if (!x.Affords(keys.size() * kWriteElementWork)) return;
  for (const Key& key : keys) x.Remove(key);
  x.reply().Ok();
}

}  // namespace

Program FindListing(std::string_view name) {
  if (name == "keys") return ListByPattern;
  if (name == "scan") return ListFromCursor;
  if (name == "randomkey") return PickAnyKey;
  if (name == "dbsize") return CountAllKeys;
  return name == "flushdb" ? RemoveAllKeys : nullptr;
}

}  // namespace cartwheel
