#include "storage/collection/roots.h"

#include "storage/collection/liveness.h"

namespace cartwheel {
namespace {

bool HasRootedKind(const Object& object) {
  return object.elements && (object.elements->Count(ElementKind::kJson) != 0 ||
                             object.elements->Count(ElementKind::kBloom) != 0);
}

}  // namespace

// An element without a cover has no cause that the context lacks, so its root ends with it.
[[gnu::noinline]] std::optional<CausalContext> SparingContextOf(const Object& deleted) {
  if (!HasRootedKind(deleted) || !deleted.elements->HasCovers()) return std::nullopt;
  CausalContext spared;
  const auto spare = [&spared](ElementKind kind, const ElementKey& key, const Element& element) {
    if (!HangsOnRoot(kind, key) || element.cover.empty()) return;
    for (const Entry& entry : element.entries) spared.Add(entry.dot);
  };
  (void)RunInterruptible([&] { deleted.elements->ForEachCovered(spare); });
  if (spared.empty()) return std::nullopt;
  CausalContext context = deleted.context;
  context.Subtract(spared);
  return context;
}

[[gnu::noinline]] bool HasFlushedRoot(const Object& object, uint64_t flushed_before) {
  return HasRootedKind(object) && HoldsValue(object) && !IsAlive(object, {0, flushed_before});
}

}  // namespace cartwheel
