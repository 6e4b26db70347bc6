#include "server/memory/warm_up.h"

#include <memory>
#include <utility>

#include "base/check.h"
#include "server/memory/large_blocks.h"
#include "storage/lmdb/tree/page_guard.h"

namespace cartwheel {
namespace {

// A record and a message are larger than their value, and the allocator's next size may be needed.
constexpr size_t kBesides = 64 << 10;

}  // namespace

struct WarmUp::Work {
  uv_work_t request{};
  size_t bytes = 0;
  std::vector<std::string_view> stored;
  std::function<void()> done;
  WarmUp* owner = nullptr;  // nullptr: nobody waits any more
};

WarmUp::~WarmUp() {
  if (work_ != nullptr) work_->owner = nullptr;
}

void WarmUp::Begin(size_t bytes, std::function<void()> done, std::vector<std::string_view> stored) {
  CHECK(!busy());
  work_ = new Work{{}, bytes, std::move(stored), std::move(done), this};
  work_->request.data = work_;
  const auto warm = [](uv_work_t* request) {
    const Work& work = *static_cast<Work*>(request->data);
    for (const std::string_view value : work.stored) PageGuard::ReadAhead(value);
    // One block for a new record or a reply, and one for the copy from the disk.
    WarmLargeBlocks(work.bytes + kBesides, work.stored.empty() ? 1 : 2);
  };
  const auto finish = [](uv_work_t* request, int) {
    const std::unique_ptr<Work> work(static_cast<Work*>(request->data));
    if (work->owner == nullptr) return;
    work->owner->work_ = nullptr;
    work->done();
  };
  CHECK(uv_queue_work(loop_, &work_->request, warm, finish) == 0);
}

}  // namespace cartwheel
