#include "server/memory/lazy_purge.h"

#include <utility>

#include "base/check.h"
#include "server/memory/process_memory.h"

namespace cartwheel {

void LazyPurge::Add(uint64_t values) {
  *pending_ += values;
  if (purging_ != 0 || *pending_ == 0) return;
  purging_ = *pending_;
  request_.data = this;
  const auto purge = [](uv_work_t*) { PurgeAllocator(); };
  const auto finish = [](uv_work_t* request, int) {
    auto* const self = static_cast<LazyPurge*>(request->data);
    *self->pending_ -= self->purging_;
    *self->done_ += std::exchange(self->purging_, 0);
    self->Add(0);
  };
  CHECK(uv_queue_work(loop_, &request_, purge, finish) == 0);
}

}  // namespace cartwheel
