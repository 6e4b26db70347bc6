#include "base/fiber.h"

#include <sys/mman.h>
#include <ucontext.h>

#include <bit>
#include <cstddef>
#include <cstdint>
#include <utility>

#include "base/check.h"

// AddressSanitizer must know which stack is in use. In other builds these functions are null.
// NOLINTBEGIN
extern "C" {
[[gnu::weak]] void __sanitizer_start_switch_fiber(void** frames, const void* stack, size_t bytes);
[[gnu::weak]] void __sanitizer_finish_switch_fiber(void* frames, const void** stack, size_t* bytes);
[[gnu::weak]] void __asan_unpoison_memory_region(const volatile void* begin, size_t bytes);
}
// NOLINTEND

namespace cartwheel {

struct StackContext {
  ucontext_t registers = {};
  const void* stack = nullptr;
  size_t bytes = 0;
  void* frames = nullptr;  // AddressSanitizer's
};

namespace {

// As much as the main thread has. Only the pages in use take memory.
constexpr size_t kStackBytes = 8 << 20;
// An overflow hits these pages and ends the process.
constexpr size_t kGuardBytes = 256 << 10;

void FinishSwitch(StackContext* from, const StackContext& to) {
  if (__sanitizer_finish_switch_fiber == nullptr) return;
  __sanitizer_finish_switch_fiber(to.frames, &from->stack, &from->bytes);
}

// Avoids swapcontext, because AddressSanitizer prints a warning for it.
void SwitchStack(StackContext* from, StackContext* to, bool for_good) {
  volatile bool is_back = false;
  CHECK(getcontext(&from->registers) == 0);
  if (is_back) return FinishSwitch(to, *from);
  is_back = true;
  if (__sanitizer_start_switch_fiber != nullptr) {
    __sanitizer_start_switch_fiber(for_good ? nullptr : &from->frames, to->stack, to->bytes);
  }
  setcontext(&to->registers);
}

}  // namespace

struct Fiber::Stacks {
  void* memory = nullptr;
  StackContext own;
  StackContext caller;
  bool has_begun = false;  // otherwise the stack holds nothing to unwind
};

Fiber::Fiber(std::function<void()> function)
    : function_(std::move(function)), stacks_(std::make_unique<Stacks>()) {
  void* const memory = mmap(nullptr, kStackBytes, PROT_READ | PROT_WRITE,
                            MAP_PRIVATE | MAP_ANONYMOUS | MAP_STACK | MAP_NORESERVE, -1, 0);
  CHECK(memory != MAP_FAILED && mprotect(memory, kGuardBytes, PROT_NONE) == 0);
  StackContext& own = stacks_->own;
  own.stack = stacks_->memory = memory;
  own.bytes = kStackBytes;
  CHECK(getcontext(&own.registers) == 0);
  own.registers.uc_stack = {.ss_sp = memory, .ss_flags = 0, .ss_size = kStackBytes};
  // makecontext passes only arguments of 32 bits.
  const auto address = std::bit_cast<uint64_t>(this);
  makecontext(&own.registers, reinterpret_cast<void (*)()>(Enter), 2,
              static_cast<unsigned>(address >> 32), static_cast<unsigned>(address));
}

Fiber::~Fiber() {
  CHECK(done_ || !stacks_->has_begun);
  if (__asan_unpoison_memory_region != nullptr) {
    __asan_unpoison_memory_region(stacks_->memory, kStackBytes);
  }
  munmap(stacks_->memory, kStackBytes);
}

void Fiber::Enter(unsigned high, unsigned low) {
  auto* const fiber = std::bit_cast<Fiber*>(uint64_t{high} << 32 | low);
  FinishSwitch(&fiber->stacks_->caller, fiber->stacks_->own);
  fiber->function_();
  fiber->done_ = true;
  fiber->Pause();
}

void Fiber::Resume() {
  CHECK(!done_);
  stacks_->has_begun = true;
  SwitchStack(&stacks_->caller, &stacks_->own, false);
}

void Fiber::Pause() { SwitchStack(&stacks_->own, &stacks_->caller, done_); }

}  // namespace cartwheel
