// How the writers of Redis's forms count their work (base/work_meter.h).
#pragma once

#include <absl/functional/function_ref.h>

#include <cstddef>
#include <cstdint>

#include "base/work_meter.h"

namespace cartwheel {

// Counts work that is done. It may pause. Its caller holds no view of a block.
using SpendWork = absl::FunctionRef<void(uint64_t work)>;

// The work for a text of this size. Compression takes most of it.
constexpr uint64_t WorkToDump(size_t bytes) { return kReadElementWork + 6 * bytes; }

}  // namespace cartwheel
