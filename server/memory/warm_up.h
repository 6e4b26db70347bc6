// WarmUp: prepares memory for a large value on a libuv thread. The operation that needs the value
// waits, while the loop serves all others. The loop's thread only.
#pragma once

#include <uv.h>

#include <cstddef>
#include <functional>
#include <string_view>
#include <vector>

#include "cluster/api/effects.h"

namespace cartwheel {

class WarmUp {
 public:
  static constexpr size_t kLeastBytes = MemoryWanted::kLeastBytes;

  explicit WarmUp(uv_loop_t* loop) : loop_(loop) {}
  ~WarmUp();
  WarmUp(const WarmUp&) = delete;
  WarmUp& operator=(const WarmUp&) = delete;

  // Prepares memory for a value of that size, and reads the `stored` values from disk. Then calls
  // `done` once, unless this object was destroyed meanwhile.
  void Begin(size_t bytes, std::function<void()> done, std::vector<std::string_view> stored = {});
  bool busy() const { return work_ != nullptr; }

 private:
  struct Work;

  uv_loop_t* loop_;
  Work* work_ = nullptr;
};

}  // namespace cartwheel
