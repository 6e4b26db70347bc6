#include "storage/collection/flushed.h"

#include <algorithm>
#include <utility>

#include "storage/collection/roots.h"
#include "storage/collection/value_start.h"

namespace cartwheel {
namespace {

bool HasFlushedEntry(const Element& element, uint64_t flushed_before) {
  return !element.entries.empty() && element.entries.back().time < flushed_before;
}

Element WithoutFlushed(ElementKind kind, Element element, uint64_t flushed_before) {
  if (!HasFlushedEntry(element, flushed_before)) return element;
  // The expiry of a replaced value must not outlast the entry that overrules it.
  const uint64_t previous_end =
      kind == ElementKind::kExpiry ? ValueStart::Of(element).previous_end : 0;
  const auto goes = [&](const Entry& entry) {
    return entry.time < flushed_before ||
           (previous_end != 0 && ValueStart::Of(entry.value).began < previous_end);
  };
  auto& entries = element.entries;
  entries.erase(std::remove_if(entries.begin(), entries.end(), goes), entries.end());
  return element;
}

Elements CopyWithoutFlushed(const Elements& elements, uint64_t flushed_before) {
  Elements rest;
  rest.cover = elements.cover;
  rest.sibling_cover = elements.sibling_cover;
  if (elements.MayHaveStrays()) rest.NoteStrays();
  rest.NoteTime(elements.latest());
  elements.ForEach([&](ElementKind kind, const ElementKey& key, const Element& element) {
    const Element kept = WithoutFlushed(kind, element, flushed_before);
    if (!kept.empty()) rest.Set(kind, key, kept);
  });
  return rest;
}

void EraseFlushed(uint64_t flushed_before, Elements* elements) {
  const auto is_flushed = [&](ElementKind, const ElementKey&, const Element& element) {
    return HasFlushedEntry(element, flushed_before);
  };
  for (const ElementName& name : elements->NamesOf(is_flushed)) {
    const Elements::Located old = elements->Locate(name.kind, name.key());
    elements->Set(old, WithoutFlushed(name.kind, old.element, flushed_before));
  }
  // Otherwise each later merge would walk all elements again.
  Elements::Summary summary = elements->summary();
  summary.earliest = std::min(flushed_before, summary.latest);
  elements->Restore(summary);
}

bool MayHaveFlushedEntries(const Object& object, uint64_t flushed_before) {
  if (!object.elements || object.elements->earliest() >= flushed_before ||
      object.LatestTime() < flushed_before)
    return false;
  constexpr ElementKind kKinds[] = {ElementKind::kHash, ElementKind::kSet, ElementKind::kSortedSet,
                                    ElementKind::kList, ElementKind::kStream};
  return std::ranges::any_of(kKinds,
                             [&](ElementKind kind) { return object.elements->Count(kind) != 0; });
}

}  // namespace

bool MayHaveFlushed(const Object& object, uint64_t flushed_before) {
  return MayHaveFlushedRoot(object, flushed_before) ||
         MayHaveFlushedEntries(object, flushed_before);
}

[[gnu::noinline]] bool DropFlushed(uint64_t flushed_before, bool of_all_types, Object* object) {
  if (!object->elements || object->elements->earliest() >= flushed_before) return true;
  if (!of_all_types || !MayHaveFlushedEntries(*object, flushed_before))
    return DropFlushedRoot(flushed_before, object);
  Elements& elements = *object->elements;
  const bool is_whole = RunInterruptible([&] {
    size_t flushed = 0;
    elements.ForEach([&](ElementKind, const ElementKey&, const Element& element) {
      flushed += HasFlushedEntry(element, flushed_before) ? 1 : 0;
    });
    // Each change rebuilds a block, so the smaller part is changed.
    if (2 * flushed < elements.size()) return EraseFlushed(flushed_before, &elements);
    elements = CopyWithoutFlushed(elements, flushed_before);
  });
  if (elements.empty()) object->elements = {};
  return is_whole;
}

}  // namespace cartwheel
