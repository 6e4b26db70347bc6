#include "storage/collection/page_reader.h"

#include "base/check.h"
#include "storage/collection/interruption.h"

namespace cartwheel {

PageReader::PageReader(PageCache* cache, Fiber* fiber)
    : cache_(cache), if_cold_(IfCold::kPause), fiber_(fiber) {
  if (cache_ != nullptr) ++cache_->pausing_readers_;
}

void PageReader::End() {
  Unpin();
  if (!std::exchange(has_ended_, true) && cache_ != nullptr) --cache_->pausing_readers_;
}

void PageReader::Miss() {
  ++misses_;
  Interrupt();
}

void PageReader::Pause() {
  CHECK(fiber_ != nullptr);
  if (!is_cancelled_) fiber_->Pause();
  if (is_cancelled_) Miss();
}

void PageReader::Pin(const Held& held) {
  held.node->pinned_by = this;
  if (!is_pinned_.insert(held.node.get()).second) return;
  pinned_.push_back(held.node);
  ++held.node->pins;
}

void PageReader::UnpinAfter(size_t kept) {
  for (size_t i = kept; i < pinned_.size(); ++i) {
    const std::shared_ptr<BlockNode> node = pinned_[i].lock();
    if (node == nullptr) {
      // Its address stays in `is_pinned_`. The weak pointer keeps other nodes from getting it.
      pinned_[kept++].swap(pinned_[i]);
      continue;
    }
    --node->pins;
    if (node->pinned_by == this) node->pinned_by = nullptr;
    is_pinned_.erase(node.get());
  }
  pinned_.resize(kept);
}

void PageReader::Unpin() {
  UnpinAfter(0);
  pinned_ = {};
  is_pinned_.clear();
}

[[gnu::noinline]] void PageReader::Visit(const Held& held, std::span<const Held> neighbours) {
  BlockNode& node = *held.node;
  PageReader* const reader = node.cache->reader_;
  if (reader == nullptr) {
    if (!node.cache->Load(&node)) Interrupt();
    return;
  }
  if (reader->pauses()) reader->Pin(held);
  if (!node.is_absent) return;
  if (reader->is_cancelled_) reader->Miss();
  const auto [file, page] = node.source();
  if (reader->if_cold_ != IfCold::kRead && file != nullptr && file->IsCold(page)) {
    reader->AwaitPage(node, neighbours);
  }
  // Other work may have read it meanwhile.
  if (node.is_absent && !node.cache->Load(&node)) reader->Miss();
}

void PageReader::AwaitPage(const BlockNode& node, std::span<const Held> neighbours) {
  // A look-up needs a page or two in each table. Work that needs more probably walks.
  constexpr uint64_t kWaitsOfALookUp = 6;
  const auto want = [this](const BlockNode& wanted) {
    const auto [file, page] = wanted.source();
    if (file != nullptr) wanted_.push_back(file->StretchOf(page));
  };
  want(node);
  if (!pauses()) Miss();
  if (++waits_ <= kWaitsOfALookUp) neighbours = {};
  for (const Held& other : neighbours) {
    if (other.node.get() != &node) want(*other.node);
  }
  const uint64_t ticket = cache_->ReadAhead(TakeWanted());
  awaits_page_ = true;
  while (!cache_->HasRead(ticket)) Pause();
  awaits_page_ = false;
}

}  // namespace cartwheel
