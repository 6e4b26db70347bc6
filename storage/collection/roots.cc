#include "storage/collection/roots.h"

#include "storage/collection/liveness.h"

namespace cartwheel {
namespace {

bool HasRootedKind(const Object& object) {
  return object.elements && (object.elements->Count(ElementKind::kJson) != 0 ||
                             object.elements->Count(ElementKind::kBloom) != 0);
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

[[gnu::noinline]] bool HasFlushedRoot(const Object& object, uint64_t flushed_before) {
  return HasRootedKind(object) && HoldsValue(object) && !IsAlive(object, {0, flushed_before});
}

}  // namespace cartwheel
