#include "cluster/changes/edits.h"

#include <fmt/format.h>

#include <algorithm>
#include <ranges>
#include <utility>

#include "protocol/double_text.h"
#include "storage/collection/chunks.h"
#include "storage/collection/difference.h"
#include "storage/collection/liveness.h"

namespace cartwheel {
namespace {

// The edits are in memory together, and cost their reader more than an entry of the same size.
constexpr size_t kMostEditedBytes = 8 << 20;
constexpr size_t kEditBytes = 48;  // beside its name and value
// A Redis that follows must not end the old version before the edits arrive.
constexpr int64_t kLeastLifeMs = 60'000;

// Removals come last, so that the key keeps its expiry.
void AddElementEdits(const Difference& difference, Edits* edits) {
  const auto& [key, old, next, names, spend] = difference;
  const ElementKind kind = next->kind();
  Edits removals;
  for (const std::string& name : names) {
    spend(2 * kReadElementWork);
    if (!next->Has(name)) {
      const bool is_hash = kind == ElementKind::kHash;
      removals.push_back({is_hash                     ? "HDEL"
                          : kind == ElementKind::kSet ? "SREM"
                                                      : "ZREM",
                          key, name});
    } else if (kind == ElementKind::kSet) {
      edits->push_back({"SADD", key, name});
    } else if (kind == ElementKind::kSortedSet) {
      edits->push_back({"ZADD", key, FormatDouble(next->GetScore(name).value_or(0)), name});
    } else {
      edits->push_back({"HSET", key, name, std::string(next->Get(name).value_or(""))});
      if (const int64_t deadline_ms = next->GetDeadline(name).value_or(0); deadline_ms != 0)
        edits->push_back({"HPEXPIREAT", key, std::to_string(deadline_ms), "FIELDS", "1", name});
    }
  }
  edits->append_range(removals | std::views::as_rvalue);
}

// How many of these elements are the first ones of their list, and how many the last ones.
std::pair<size_t, size_t> CountAtEnds(Collection* list, const std::vector<std::string>& names,
                                      SpendWork spend) {
  size_t front = 0;
  for (auto at = list->First(); front < names.size() && at.name() == names[front]; at.Next()) {
    ++front;
    spend(kReadElementWork);
  }
  size_t back = 0;
  for (auto at = list->End();
       front + back < names.size() && at.Back() && at.name() == names[names.size() - 1 - back];) {
    ++back;
    spend(kReadElementWork);
  }
  return {front, back};
}

// Redis finds an element in the middle only by its value. So it first gets a `mark` by its rank.
bool AddListEdits(const Difference& difference, const std::string& mark, Edits* edits) {
  constexpr size_t kMostInMiddle = 256;  // each costs Redis a walk through the list
  const auto& [key, old, next, names, spend] = difference;
  std::vector<std::string> removed;
  std::vector<std::string> added;
  std::vector<std::string> changed;
  for (const std::string& name : names) {
    const bool was_there = old->Has(name);
    const bool is_there = next->Has(name);
    if (was_there || is_there) (!is_there ? removed : was_there ? changed : added).push_back(name);
    spend(2 * kReadElementWork);
  }
  if (removed.size() == old->Count()) return false;
  const auto [trimmed_front, trimmed_back] = CountAtEnds(old, removed, spend);
  const auto [pushed_front, pushed_back] = CountAtEnds(next, added, spend);
  const auto taken = std::span(removed).first(removed.size() - trimmed_back).subspan(trimmed_front);
  const auto inserted = std::span(added).first(added.size() - pushed_back).subspan(pushed_front);
  if (taken.size() + inserted.size() + changed.size() > kMostInMiddle) return false;
  const auto value_of = [&](const std::string& name) {
    spend(kReadElementWork);
    return std::string(next->Get(name).value_or(""));
  };
  for (const std::string& name : taken)
    edits->push_back({"LSET", key, std::to_string(old->Find(name).rank()), mark});
  if (trimmed_front + trimmed_back != 0) {
    edits->push_back(
        {"LTRIM", key, std::to_string(trimmed_front), fmt::format("-{}", trimmed_back + 1)});
  }
  if (!taken.empty()) edits->push_back({"LREM", key, std::to_string(taken.size()), mark});
  for (const std::string& name : std::span(added).first(pushed_front) | std::views::reverse)
    edits->push_back({"LPUSH", key, value_of(name)});
  for (const std::string& name : inserted) {
    Collection::Cursor at = next->Find(name);
    CHECK(at.Back());
    const std::string rank = std::to_string(at.rank());
    std::string neighbour(at.value());
    edits->push_back({"LSET", key, rank, mark});
    edits->push_back({"LINSERT", key, "AFTER", mark, value_of(name)});
    edits->push_back({"LSET", key, rank, std::move(neighbour)});
  }
  for (const std::string& name : std::span(added).last(pushed_back))
    edits->push_back({"RPUSH", key, value_of(name)});
  for (const std::string& name : changed)
    edits->push_back({"LSET", key, std::to_string(next->Find(name).rank()), value_of(name)});
  return true;
}

bool AddChunkEdits(std::string_view key, const Object& old, const Object& next,
                   std::vector<uint64_t> chunks, SpendWork spend, Edits* edits) {
  const uint64_t length = next.siblings.front().chunked_bytes;
  const uint64_t old_length = old.siblings.front().chunked_bytes;
  if (length < old_length) return false;
  // The string may have grown by zeros alone.
  if (length > old_length && !std::ranges::contains(chunks, CountChunks(length) - 1))
    chunks.push_back(CountChunks(length) - 1);
  for (const uint64_t chunk : chunks) {
    const uint64_t offset = chunk * kChunkBytes;
    std::string bytes;
    ReadChunks(next, offset, std::min<uint64_t>(kChunkBytes, length - offset), nullptr, &bytes);
    edits->push_back({"SETRANGE", std::string(key), std::to_string(offset), std::move(bytes)});
    spend(kReadElementWork + kChunkBytes);
  }
  return true;
}

// Whether the elements that the two objects store are just those that clients see.
bool AreComparable(const Object& old, const Object& next, const View& view) {
  if (!old.elements || !next.elements || TypeOf(old, view) != TypeOf(next, view)) return false;
  const int64_t old_end_ms = KeyExpiryOf(old);
  if (old_end_ms != 0 && old_end_ms < view.true_ms() + kLeastLifeMs) return false;
  if (TypeOf(next, view) == KeyType::kString) return IsChunked(old) && IsChunked(next);
  return SurelyAllLive(view, *old.elements) && SurelyAllLive(view, *next.elements);
}

}  // namespace

std::optional<Edits> FindEdits(std::string_view key, Object* old, Object* next, const View& view,
                               SpendWork spend) {
  if (!AreComparable(*old, *next, view)) return std::nullopt;
  // A string has the number of its chunks.
  const auto kind = static_cast<ElementKind>(TypeOf(*next, view));
  if (IsRooted(kind)) return std::nullopt;
  const size_t most_bytes = std::min(ByteSize(*next), kMostEditedBytes);
  size_t bytes = 0;
  std::vector<std::string> names;
  std::vector<uint64_t> chunks;
  const auto note = [&](ElementKind of, const ElementKey& name, const Element&,
                        const Element& now) {
    if (of != kind || bytes > most_bytes) return;
    bytes += kEditBytes + key.size() + name.rest.size();
    if (const Entry* const entry = now.NewestValue()) bytes += entry->value.size();
    NameRoom room;
    kind == ElementKind::kChunk ? chunks.push_back(name.order)
                                : void(names.emplace_back(NameOf(kind, name, &room)));
  };
  ForEachDifferent(*old->elements, *next->elements, note, spend);
  if (bytes > most_bytes) return std::nullopt;
  Edits edits;
  if (kind == ElementKind::kChunk) {
    if (!AddChunkEdits(key, *old, *next, std::move(chunks), spend, &edits)) return std::nullopt;
  } else {
    Collection was(kind, view, old);
    Collection is(kind, view, next);
    const Difference difference{std::string(key), &was, &is, std::move(names), spend};
    if (kind == ElementKind::kList) {
      // No client knew the list's hash when it wrote an element.
      const std::string mark = fmt::format("cartwheel-mark-{:016x}", next->elements->Hash());
      if (!AddListEdits(difference, mark, &edits)) return std::nullopt;
    } else if (kind == ElementKind::kStream) {
      if (!AddStreamEdits(difference, &edits)) return std::nullopt;
    } else {
      AddElementEdits(difference, &edits);
    }
  }
  if (const int64_t end_ms = KeyExpiryOf(*next); end_ms != 0) {
    edits.push_back({"PEXPIREAT", std::string(key), std::to_string(end_ms)});
  } else if (KeyExpiryOf(*old) != 0) {
    edits.push_back({"PERSIST", std::string(key)});
  }
  return edits;
}

}  // namespace cartwheel
