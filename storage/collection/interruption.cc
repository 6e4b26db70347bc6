#include "storage/collection/interruption.h"

namespace cartwheel {
namespace {

struct Interruption {};

}  // namespace

void Interrupt() { throw Interruption(); }

bool RunInterruptible(absl::FunctionRef<void()> work) {
  try {
    work();
  } catch (const Interruption&) {
    return false;
  }
  return true;
}

}  // namespace cartwheel
