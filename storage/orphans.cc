#include "storage/orphans.h"

#include <algorithm>
#include <vector>

#include "base/sort.h"

namespace cartwheel {
namespace {

// Whether `sibling` has replaced a later attempt of the write on which `copy` builds. The origin is
// then a twin that the merge would drop.
bool TakesOriginOf(const Sibling& sibling, const Sibling& copy) {
  const Replaced* const replaced = sibling.FindReplaced(copy.base());
  if (replaced == nullptr || copy.FindReplaced(sibling.base()) != nullptr) return false;
  const Replaced* const own = copy.FindReplaced(copy.base());
  return (own != nullptr ? own->attempt : 0) < replaced->attempt;
}

// Returns the origins of the copies in `of` that `side` has replaced.
std::vector<Dot> OriginsReplacedBy(const Object& side, const Object& of) {
  std::vector<Dot> held;
  for (const Sibling& sibling : side.siblings) {
    if (!sibling.is_orphan()) held.push_back(sibling.OwnOrigin().dot);
  }
  Sort(&held);
  std::vector<Dot> replaced;
  for (const Sibling& copy : of.siblings) {
    if (!copy.origin || copy.is_orphan()) continue;
    const Dot& dot = copy.origin->dot;
    const auto takes = [&](const Sibling& sibling) {
      return !sibling.is_orphan() && !of.context.Contains(sibling.dot) &&
             TakesOriginOf(sibling, copy);
    };
    if (side.context.Contains(dot) ? !std::ranges::binary_search(held, dot)
                                   : std::ranges::any_of(side.siblings, takes)) {
      replaced.push_back(dot);
    }
  }
  Sort(&replaced);
  return replaced;
}

void MarkCopiesOf(const std::vector<Dot>& origins, Object* object) {
  for (Sibling& copy : object->siblings) {
    if (copy.origin && std::ranges::binary_search(origins, copy.origin->dot))
      copy.origin->is_orphan = true;
  }
}

bool IsCutIn(const Object& object, const CounterPart& part) {
  const auto cuts = [&part](const CounterPart& other) {
    return other.first == part.first && other.cut_at >= part.Rank();
  };
  return std::ranges::any_of(object.siblings, [&cuts](const Sibling& sibling) {
    return sibling.counter && std::ranges::any_of(sibling.counter->parts, cuts);
  });
}

// A node may have emptied this sibling before it heard that another one extends their version.
bool HasEnded(const Object& object, const Sibling& sibling, const View& view) {
  const auto keeps = [&](const Sibling& other) {
    return AreOneVersion(sibling, other) && object.IsLive(other, view);
  };
  return sibling.time < view.flushed_before || std::ranges::none_of(object.siblings, keeps);
}

}  // namespace

void MarkOrphans(Object* one, Object* other) {
  const std::vector<Dot> in_one = OriginsReplacedBy(*other, *one);
  MarkCopiesOf(OriginsReplacedBy(*one, *other), other);
  MarkCopiesOf(in_one, one);
}

void MarkOrphans(const CausalContext& given, Object* object) {
  for (Sibling& copy : object->siblings) {
    if (copy.origin && given.Contains(copy.origin->dot)) copy.origin->is_orphan = true;
  }
}

void EmptyOrphans(Object* object) {
  const auto is_cut = [object](const CounterPart& part) { return IsCutIn(*object, part); };
  for (Sibling& copy : object->siblings) {
    if (!copy.origin || !(copy.origin->is_orphan || copy.origin->from_nothing)) continue;
    if (copy.counter && !std::ranges::all_of(copy.counter->parts, is_cut)) continue;
    copy.kind = Kind::kTombstone;
    copy.bytes.clear();
  }
}

[[gnu::noinline]] Counter SharedPartsOf(const Object& object, const View& view) {
  Counter shared{.has_cuts = true};
  for (const Sibling& version : object.siblings) {
    if (!version.has_cuts() || (version.stands_apart && !version.IsCounted())) continue;
    Counter own = *version.counter;
    if (HasEnded(object, version, view)) std::ranges::for_each(own.parts, &CounterPart::CutWhole);
    shared.Join(own.parts);
  }
  return shared;
}

}  // namespace cartwheel
