// Fiber: a function with a stack of its own. The function can pause at any depth and go on later.
// A fiber is no thread: it runs only within Resume, on the caller's thread.
#pragma once

#include <functional>
#include <memory>

namespace cartwheel {

class Fiber {
 public:
  explicit Fiber(std::function<void()> function);
  // The function must have returned: nothing unwinds its stack.
  ~Fiber();
  Fiber(const Fiber&) = delete;

  // Runs the function until it pauses or returns.
  void Resume();
  // Only from within the function.
  void Pause();
  bool done() const { return done_; }

 private:
  struct Stacks;
  static void Enter(unsigned high, unsigned low);

  std::function<void()> function_;
  std::unique_ptr<Stacks> stacks_;
  bool done_ = false;
};

}  // namespace cartwheel
