#include "storage/late_sets.h"

#include <algorithm>

namespace cartwheel {
namespace {

bool IsVotedNumber(const Sibling& version) {
  return version.origin && version.origin->is_voted && version.IsCounted();
}

// After its expiry, a SET has no bytes.
bool MayBeLateSet(const Sibling& version) {
  return NeedsMajority(version.operation) && !version.origin && !version.stands_apart &&
         (version.kind == Kind::kTombstone || ParseAmount(version.bytes));
}

}  // namespace

void SettleLateSets(Object* object, const View& view) {
  auto& versions = object->siblings;
  Sibling* const number = std::ranges::find_if(versions, IsVotedNumber);
  if (number == versions.end() || !number->LiveAt(view)) return;
  if (std::any_of(versions.begin(), number, MayBeLateSet)) {
    std::ranges::for_each(number->counter->parts, &CounterPart::CutWhole);
    return;
  }
  for (Sibling& version : versions) {
    if (!MayBeLateSet(version)) continue;
    version.kind = Kind::kTombstone;
    version.bytes.clear();
    version.stands_apart = true;
  }
}

}  // namespace cartwheel
