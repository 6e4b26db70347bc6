// Replica, merging: takes another node's object into the local copy.
#include <algorithm>
#include <utility>
#include <vector>

#include "cluster/replica/ends.h"
#include "cluster/replica/replica.h"
#include "storage/collection/flushed.h"
#include "storage/collection/parts.h"
#include "storage/collection/sliced_merge.h"

namespace cartwheel {
namespace {

[[gnu::noinline]] Boxed<Unreplaced> FindUnreplaced(const Replica& replica, const Object& copy,
                                                   const Object& delta, bool is_plain) {
  if (is_plain && HasUnseenWrite(copy, delta))
    return Unreplaced::AllOf(copy, replica.CutsOver(copy));
  std::vector<Replaced> retries = UnnamedRetries(copy, delta);
  if (retries.empty()) return {};
  return Unreplaced{.context = {}, .replaces = std::move(retries), .cuts = {}};
}

}  // namespace

// Whether `incoming` is the reaped version, and adds only its long context or its tombstones. Merge
// always takes values that this copy has not seen.
bool Replica::WasReaped(const KeyRef& key, const Object& incoming, const Object& current,
                        const View& view) const {
  const uint64_t reaped = reaped_.Find(key.position);
  if (reaped == 0 || key.hint_for != 0 || HasCollection(incoming) ||
      VersionHash(key.position, incoming) != reaped) {
    return false;
  }
  return incoming.Newest(view) == nullptr ||
         std::all_of(incoming.siblings.begin(), incoming.siblings.end(),
                     [&](const Sibling& s) { return current.context.Contains(s.dot); });
}

// Without the bytes of strings, which may be huge. A damaged copy counts as none.
Object Replica::LoadForMerge(const KeyRef& key) {
  StoredVersion own;
  return Load(key, &own, {.all = true}) ? std::move(own.object) : Object();
}

std::shared_ptr<SlicedMerge> Replica::BeginMerge(const KeyRef& key, const Object& incoming,
                                                 bool was_offered, const Slicing& slicing) {
  if (Caches(key.db) || IsStrict(key.db)) return nullptr;
  const Object own = LoadForMerge(key);
  if (!SlicedMerge::Applies(own, incoming)) return nullptr;
  if (!was_offered && !SlicedMerge::ReachesFar(own, incoming)) return nullptr;
  auto merge = std::make_shared<SlicedMerge>(incoming, slicing);
  merges_.emplace(VersionHash(key.position, incoming), merge);
  return merge;
}

bool Replica::AdvanceMerge(const KeyRef& key, SlicedMerge* merge) {
  return merge->Work([&] { return LoadForMerge(key); });
}

bool Replica::FinishMerge(const KeyRef& key, const Object& incoming, Object* current) {
  std::erase_if(merges_, [](const auto& entry) { return entry.second.expired(); });
  const auto [first, end] = merges_.equal_range(VersionHash(key.position, incoming));
  return std::any_of(first, end,
                     [current](const auto& entry) { return entry.second.lock()->Finish(current); });
}

Result<VersionHead> Replica::Merge(const KeyRef& key, Object&& incoming, const View& view,
                                   std::string_view encoded, PutCheck* check) {
  StoredVersion current;
  // A damaged copy counts as none. If both have a sibling, the merge takes the incoming one.
  const Replacing by{.context = &incoming.context, .successor = is_cache() ? nullptr : &incoming};
  auto loaded = Load(key, &current, by);
  if (!loaded && loaded.error().code != ErrorCode::kDamaged)
    return std::unexpected(std::move(loaded.error()));
  if (check != nullptr && !Caches(key.db)) {
    check->is_damaged = !loaded;
    if (!current.object.context.empty() && !AllFlushed(current.object, view.flushed_before))
      check->unreplaced = FindUnreplaced(*this, current.object, incoming, check->is_plain);
  }
  for (const Sibling& sibling : incoming.siblings) {
    Observe(sibling.time, view);
    merged_sets_.Note({sibling.operation, sibling.dot, sibling.time});
  }
  if (incoming.elements) Observe(incoming.elements->latest(), view);
  if (!reaped_.empty() && WasReaped(key, incoming, current.object, view)) {
    return VersionHead{current.hash, current.sequence, current.record_bytes};
  }
  uint64_t mark = current.mark;
  if (mark != 0) {
    const Actor actor{self_, mark};
    if (incoming.context.HighestCounter(actor) > current.object.context.HighestCounter(actor)) {
      ++counters_->clock_amnesia;
      mark = 0;
    }
  }
  if (current.hash == 0) {
    if (incoming.context.empty()) return VersionHead{};
    // A flushed object need not come back as a record.
    if (AllFlushed(incoming, view.flushed_before)) return VersionHead{};
  }
  if (Caches(key.db)) {
    current.mark = mark;
    if (incoming.elements && !DropFlushed(view.flushed_before, notes_removals_, &incoming))
      return LostPage();
    return KeepLatest(key, std::move(current), std::move(incoming));
  }
  // Most writes replace all that was there. Then there is nothing to merge or to encode.
  const bool is_all =
      current.object.context.empty() && !current.object.elements && !incoming.elements;
  Object& merged = is_all ? incoming : current.object;
  const bool is_merged = is_all || (!merges_.empty() && FinishMerge(key, incoming, &merged));
  if (!is_merged && !TryMergeInto(&merged, std::move(incoming))) return LostPage();
  if (merged.elements && !IsStrict(key.db) &&
      !DropFlushed(view.flushed_before, notes_removals_, &merged))
    return LostPage();
  const View dead_by = key.hint_for == 0 ? BeforeRecentExpiry(merged, view) : view;
  if (EmptyDead(&merged, dead_by) || !is_all || IsOffer(encoded)) encoded = {};
  const uint64_t hash = VersionHash(key.position, merged);
  if (hash == current.hash && mark == current.mark) {
    return VersionHead{hash, current.sequence, current.record_bytes};
  }
  if (ByteSize(merged) > limits_.record_max_bytes) {
    return Error(ErrorCode::kTooMany, "the versions of the key are too large together");
  }
  Touch(key);
  const size_t set_aside = set_aside_.size();
  const uint64_t sequence = Store(key, merged, hash, mark, current, encoded);
  if (set_aside_.size() != set_aside) return LostPage();
  return VersionHead{hash, sequence, 0};
}

}  // namespace cartwheel
