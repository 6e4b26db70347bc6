#include "storage/collection/removal.h"

#include <algorithm>
#include <functional>
#include <iterator>
#include <string>
#include <utility>

#include "base/check.h"
#include "base/sort.h"
#include "storage/collection/deadlines.h"
#include "storage/collection/liveness.h"
#include "storage/collection/page_cache.h"
#include "storage/collection/page_reader.h"

namespace cartwheel {
namespace {

// Another node has counted in this element, so it is likely to go on.
bool IsCountedElsewhere(const Entry& tombstone, uint64_t minter) {
  return std::ranges::any_of(tombstone.counter->parts, [minter](const CounterPart& part) {
    return part.first.actor.node != minter;
  });
}

bool IsOlderThan(const Entry& entry, int64_t age_ms, uint64_t time) {
  return entry.time + (static_cast<uint64_t>(age_ms) << 16) < time;
}

constexpr int64_t kTombstoneIsStaleMs = int64_t{24} * 3600 * 1000;

// Visits at least the elements that have counters, in the tables that are small enough.
void ForEachCounted(const Elements& elements, Elements::Visitor visit) {
  for (const ElementKind kind : {ElementKind::kHash, ElementKind::kSortedSet}) {
    const ElementTable* const table = elements.Find(kind);
    if (table == nullptr || elements.Count(kind) > kMostElementTombstones ||
        table->size() > 3 * kMostElementTombstones)
      continue;
    for (auto place = table->AtRank(0); place != table->end(); place = table->After(place)) {
      const ElementTable::Element at = table->At(place);
      if (MayHaveCounter(at.data)) visit(kind, at.key, elements.At(kind, place));
    }
  }
}

}  // namespace

[[gnu::noinline]] std::optional<Entry> TombstoneOf(ElementKind kind, const Element& removed) {
  Counter cuts{.has_cuts = true};
  Entry tombstone;
  for (const Entry& entry : removed.entries) {
    if (entry.counter) cuts.Join(entry.counter->parts);
    tombstone.written = std::max(tombstone.written, entry.Written());
  }
  if (cuts.parts.empty() || (kind != ElementKind::kHash && kind != ElementKind::kSortedSet))
    return std::nullopt;
  std::ranges::for_each(cuts.parts, &CounterPart::CutWhole);
  cuts.base = BaseAfterRemoval(tombstone.written);
  tombstone.counter = std::move(cuts);
  tombstone.value = ZeroOf(kind);
  tombstone.deadline_ms = Entry::kRemoved;
  return tombstone;
}

// It looks only at the neighbours, whose page the removal has changed anyway.
[[gnu::noinline]] void TrimTombstones(ElementKind kind, const ElementKey& key, Object* object,
                                      Events* events) {
  constexpr size_t kFewTombstones = 128;
  constexpr size_t kNeighbours = 16;
  const Elements& elements = *object->elements;
  const ElementTable& table = *elements.Find(kind);
  const size_t hidden = table.size() - elements.Count(kind);
  if (hidden <= kFewTombstones) return;
  // Old ones all go. Young ones go only a little faster than they come.
  const size_t most = hidden > kMostElementTombstones ? 2 : kNeighbours;
  std::vector<ElementName> names;
  ElementTable::Place place = table.LowerBound(key);
  for (size_t i = 0; i < kNeighbours && names.size() < most; ++i) {
    place = table.Before(place == ElementTable::Place() ? table.end() : place);
    const Element element = elements.At(kind, place);
    if (element.entries.empty() || !element.IsBare()) continue;
    const Entry& newest = element.entries.front();
    const bool is_shared = IsCountedElsewhere(newest, events->next.actor.node);
    if (hidden > kMostElementTombstones ||
        IsOlderThan(newest, is_shared ? kTombstoneIsStaleMs : kRemnantsStayMs, events->time)) {
      const ElementKey found = table.At(place).key;
      names.push_back({kind, found.order, std::string(found.rest)});
    }
  }
  for (const ElementName& name : names)
    ChangeElement(kind, name.key(), std::nullopt, object, events);
}

ElementTombstones::ElementTombstones(const Object& deleted, uint64_t minter, uint64_t time) {
  if (!HasCollection(deleted)) return;
  // Each deletion sends again what earlier ones have left, so it keeps only few of those.
  constexpr size_t kMostOwn = 16;
  constexpr size_t kMostShared = 1024;
  constexpr size_t kMostNameBytes = 1 << 20;
  const uint64_t last_deletion = deleted.siblings.empty() ? 0 : deleted.siblings.front().time;
  std::vector<Kept> own;
  std::vector<Kept> shared;
  size_t name_bytes = 0;
  const auto keep = [&](ElementKind kind, const ElementKey& key, const Element& element) {
    // An extension that this node has not seen must keep its number.
    if (HasExpired(element, static_cast<int64_t>(time >> 16))) return;
    std::optional<Entry> tombstone = TombstoneOf(kind, element);
    if (!tombstone || name_bytes + key.rest.size() > kMostNameBytes) return;
    tombstone->time = element.IsBare() ? element.entries.front().time : time;
    tombstone->written = std::min(tombstone->written, tombstone->time);
    if (IsOlderThan(*tombstone, kTombstoneIsStaleMs, time)) return;
    name_bytes += key.rest.size();
    std::vector<Kept>* list = &kept_;
    if (element.IsBare() && tombstone->time <= last_deletion)
      list = IsCountedElsewhere(*tombstone, minter) ? &shared : &own;
    list->push_back({{kind, key.order, std::string(key.rest)}, *std::move(tombstone)});
  };
  PageFile* const file = deleted.elements->file();
  PageReader reader(file != nullptr ? &file->cache() : nullptr, PageReader::IfCold::kInterrupt);
  const PageReader::Scope scope(&reader);
  (void)RunInterruptible([&] { ForEachCounted(*deleted.elements, keep); });
  KeepLatest(std::exchange(kept_, {}), kMostElementTombstones);
  KeepLatest(std::move(shared), std::max(kMostShared, kept_.size()));
  KeepLatest(std::move(own), kMostOwn);
}

void ElementTombstones::KeepLatest(std::vector<Kept> older, size_t most) {
  most = std::min(most, kMostElementTombstones - kept_.size());
  if (older.size() > most) {
    StableSort(&older, std::greater<>(), [](const Kept& one) { return one.entry.time; });
    older.resize(most);
  }
  std::ranges::move(older, std::back_inserter(kept_));
}

void ElementTombstones::MoveInto(Object* object, Dot* next, Object* delta) {
  for (Kept& one : std::exchange(kept_, {})) {
    if (!object->elements) object->elements = Elements();
    // Pages may have survived the deletion. They must not interrupt it.
    if (object->elements->file() != nullptr) return;
    const Elements::Located old = object->elements->Locate(one.name.kind, one.name.key());
    if (!old.element.entries.empty()) continue;
    CHECK(!object->context.Contains(*next));
    one.entry.dot = *next;
    if (delta != nullptr) {
      if (!delta->elements) delta->elements = Elements();
      delta->elements->Set(old.kind, old.key, {{one.entry}, {}});
      delta->context.Add(*next);
    }
    object->elements->Set(old, {{std::move(one.entry)}, old.element.cover});
    object->context.Add(*next);
    ++next->counter;
  }
}

int64_t RemnantsEndOf(const Object& object) {
  if (!object.elements || HoldsValue(object)) return 0;
  const Elements& elements = *object.elements;
  if (!elements.CoversNothing() || KeyExpiryOf(elements) != 0) return 0;
  // Without covers, the other elements are tombstones, or have lost their root.
  const bool has_others = elements.size() > elements.Count(ElementKind::kExpiry);
  const auto has_start = [](const Entry& entry) { return !entry.value.empty(); };
  if (!has_others &&
      std::ranges::none_of(elements.Get(ElementKind::kExpiry, {}).entries, has_start))
    return 0;
  return static_cast<int64_t>(object.LatestTime() >> 16) + kRemnantsStayMs;
}

}  // namespace cartwheel
