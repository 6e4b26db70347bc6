// LoopWaker: lets another thread end the loop's sleep. The loop then sees all earlier writes of
// that thread. It must outlive the loop's last run.
//
// uv_async_t of libuv 1.44 makes the woken loop spin until the sender has left its call. The loop
// often takes the sender's processor, so it would spin for a whole time slice.
#pragma once

#include <sys/eventfd.h>
#include <unistd.h>
#include <uv.h>

#include <functional>
#include <utility>

#include "base/check.h"

namespace cartwheel {

class LoopWaker {
 public:
  LoopWaker() { CHECK(event_ >= 0); }
  ~LoopWaker() { close(event_); }
  LoopWaker(const LoopWaker&) = delete;
  LoopWaker& operator=(const LoopWaker&) = delete;

  // The loop calls `woken`, if given, while it polls.
  void Start(uv_loop_t* loop, std::function<void()> woken = {}) {
    woken_ = std::move(woken);
    CHECK(uv_poll_init(loop, &poll_, event_) == 0);
    poll_.data = this;
    CHECK(uv_poll_start(&poll_, UV_READABLE, OnWoken) == 0);
  }

  void Close() { uv_close(reinterpret_cast<uv_handle_t*>(&poll_), nullptr); }

  // Any thread may call it.
  void Wake() const { eventfd_write(event_, 1); }

 private:
  static void OnWoken(uv_poll_t* poll, int /*status*/, int /*events*/) {
    eventfd_t count = 0;
    const auto* const self = static_cast<LoopWaker*>(poll->data);
    eventfd_read(self->event_, &count);
    if (self->woken_) self->woken_();
  }

  const int event_ = eventfd(0, EFD_NONBLOCK | EFD_CLOEXEC);
  uv_poll_t poll_{};
  std::function<void()> woken_;
};

}  // namespace cartwheel
