// WarmUp: has memory for a large value prepared by a thread of libuv's. Whoever needs the value
// waits for that; the loop serves all others meanwhile. The loop's thread only.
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

  // Calls `done`, once, when a command on a value of that size will not have to wait for memory,
  // nor for the disk that has the `stored` ones; never when this is gone by then.
  void Begin(size_t bytes, std::function<void()> done, std::vector<std::string_view> stored = {});
  bool busy() const { return work_ != nullptr; }

 private:
  struct Work;

  uv_loop_t* loop_;
  Work* work_ = nullptr;
};

}  // namespace cartwheel
