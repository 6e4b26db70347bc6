// LazyPurge: lets a thread of the pool give unused pages back to the kernel. Freeing a large value
// takes the loop no time, but giving its pages back does. Without `lazyfree-lazy-*` the allocator
// keeps them for some seconds, or the loop gives them back to hold `maxmemory`. The loop's thread
// only. It must outlive the loop's last run.
#pragma once

#include <uv.h>

#include <cstdint>

namespace cartwheel {

class LazyPurge {
 public:
  // *pending counts the values whose pages still wait. *done counts those whose pages went back.
  LazyPurge(uv_loop_t* loop, uint64_t* pending, uint64_t* done)
      : loop_(loop), pending_(pending), done_(done) {}

  // This many more large values were freed.
  void Add(uint64_t values);

 private:
  uv_loop_t* loop_;
  uint64_t* pending_;
  uint64_t* done_;
  uint64_t purging_ = 0;  // of the pending ones
  uv_work_t request_{};
};

}  // namespace cartwheel
