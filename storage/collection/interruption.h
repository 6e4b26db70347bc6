// An interruption ends work on a collection at any depth: a page is cold or lost, or the work has
// taken too long. Passing an error through every look-up would touch each command. So this is the
// one place where the store throws. Only storage/, commands/ and search/ are compiled to unwind.
//
// Interrupted work leaves its collections half changed. So it must work on copies, and drop them.
#pragma once

#include <absl/functional/function_ref.h>

namespace cartwheel {

[[noreturn]] void Interrupt();
// Returns false if the work was interrupted.
[[nodiscard]] bool RunInterruptible(absl::FunctionRef<void()> work);

}  // namespace cartwheel
