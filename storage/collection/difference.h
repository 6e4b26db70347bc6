// The walk over the elements in which two versions of a collection differ. It skips the blocks that
// they share, and decodes no element that has the same bytes in both.
#pragma once

#include <absl/functional/function_ref.h>

#include <cstdint>

#include "storage/collection/elements.h"

namespace cartwheel {

// Gets the element of each version. It is empty if that version lacks it.
using DifferenceVisitor =
    absl::FunctionRef<void(ElementKind, const ElementKey&, const Element&, const Element&)>;

// Neither version may change during the walk. It reports its work to `spend` (base/work_meter.h),
// and holds no view of a block during that call.
void ForEachDifferent(const Elements& a, const Elements& b, DifferenceVisitor visit,
                      absl::FunctionRef<void(uint64_t work)> spend);

// Reads the pages of `old` that `next` lacks, also those of the derived orders. An engine needs
// them when `next` takes the place of `old`.
void ReadReplacedPages(const Elements& old, const Elements& next,
                       absl::FunctionRef<void(uint64_t work)> spend);

}  // namespace cartwheel
