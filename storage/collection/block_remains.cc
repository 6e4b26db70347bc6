#include "storage/collection/block_remains.h"

#include <algorithm>
#include <utility>

namespace cartwheel {

[[gnu::noinline]] void BlockRemains::Add(const Elements& elements) {
  constexpr size_t kLargeBytes = 8 << 20;
  if (elements.ByteSize() < kLargeBytes) return;
  elements.AllBlocks([this](const BlockList& blocks) {
    if (blocks.has_shelves() && std::ranges::count(roots_, blocks.root()) == 0) {
      roots_.push_back(blocks.root());
    }
    return true;
  });
}

void BlockRemains::FreeSome() {
  constexpr size_t kMostNodes = 4096;
  if (shelves_.empty() && !roots_.empty()) {
    std::shared_ptr<BlockNode> root = std::move(roots_.front());
    roots_.pop_front();
    root.use_count() == 1 ? shelves_.push_back(std::move(root)) : roots_.push_back(std::move(root));
  }
  for (size_t freed = 0; freed < kMostNodes && !shelves_.empty();) {
    const std::shared_ptr<BlockNode> shelf = std::move(shelves_.back());
    shelves_.pop_back();
    ++freed;
    if (shelf.use_count() > 1) continue;
    freed += shelf->shelf.size();
    for (const Held& held : shelf->shelf) {
      if (!held.node->shelf.empty()) shelves_.push_back(held.node);
    }
  }
}

}  // namespace cartwheel
