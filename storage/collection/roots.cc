#include "storage/collection/roots.h"

#include <algorithm>

#include "storage/collection/liveness.h"
#include "storage/collection/merge.h"

namespace cartwheel {
namespace {

bool HasRootedKind(const Object& object) {
  return object.elements && (object.elements->Count(ElementKind::kJson) != 0 ||
                             object.elements->Count(ElementKind::kBloom) != 0);
}

// Also if its elements have only covers.
bool HasRootedTable(const Object& object) {
  return object.elements && (object.elements->Find(ElementKind::kJson) != nullptr ||
                             object.elements->Find(ElementKind::kBloom) != nullptr);
}

}  // namespace

// An element without a cover has no cause that the context lacks, so its root ends with it. The
// context must name no other event: a replica would take it for applied, without its cover.
[[gnu::noinline]] std::optional<CausalContext> SparingContextOf(const Object& deleted) {
  if (!HasRootedKind(deleted) || !deleted.elements->HasCovers()) return std::nullopt;
  CausalContext spared;
  bool can_spare = deleted.elements->cover.empty();
  const auto spare = [&](ElementKind kind, const ElementKey& key, const Element& element) {
    if (element.cover.empty()) return;
    // A value must end, and a removal leaves no dot to spare.
    const bool is_value = kind != ElementKind::kExpiry && !HangsOnRoot(kind, key);
    can_spare = can_spare && !is_value && !element.entries.empty();
    for (const Entry& entry : element.entries) spared.Add(entry.dot);
  };
  (void)RunInterruptible([&] { deleted.elements->ForEachCovered(spare); });
  if (spared.empty() || !can_spare) return std::nullopt;
  CausalContext context = deleted.context;
  context.Subtract(spared);
  return context;
}

[[gnu::noinline]] void AddMissingCauses(const Object& ended, CausalContext* context) {
  if (HasRootedTable(ended) && !ended.elements->CoversNothing()) context->Join(SeenIn(ended));
}

[[gnu::noinline]] bool MayHaveFlushedRoot(const Object& object, uint64_t flushed_before) {
  return object.elements && object.elements->earliest() < flushed_before && HasRootedKind(object);
}

[[gnu::noinline]] bool DropFlushedRoot(uint64_t flushed_before, Object* object) {
  if (!MayHaveFlushedRoot(*object, flushed_before)) return true;
  Elements& elements = *object->elements;
  const auto is_flushed = [&](const Entry& entry) { return entry.time < flushed_before; };
  const bool is_whole = RunInterruptible([&] {
    for (const ElementKind kind : {ElementKind::kExpiry, ElementKind::kJson, ElementKind::kBloom}) {
      Element element = elements.Get(kind, {});
      auto& entries = element.entries;
      const auto flushed = std::remove_if(entries.begin(), entries.end(), is_flushed);
      if (flushed == entries.end()) continue;
      // The expiry of a replaced value must not outlast the entry that overrules it.
      if (kind == ElementKind::kExpiry && flushed != entries.begin()) continue;
      entries.erase(flushed, entries.end());
      elements.Set(kind, {}, element);
    }
  });
  if (elements.empty()) object->elements = {};
  return is_whole;
}

[[gnu::noinline]] int64_t AwaitsRootFrom(const Object& object) {
  if (!HasRootedTable(object) || object.elements->CoversNothing()) return 0;
  const Elements& elements = *object.elements;
  if (KeyExpiryOf(elements) != 0) return 0;
  const auto latest_ms = static_cast<int64_t>(object.LatestTime() >> 16);
  if (!HoldsValue(object)) return latest_ms;
  const int64_t end_ms = RootExpiryOf(elements);
  return end_ms != 0 ? std::max(end_ms, latest_ms) : 0;
}

}  // namespace cartwheel
