#include "legacy/conversion/new_tree.h"

#include <bit>
#include <utility>

namespace cartwheel::legacy {
namespace {

constexpr uint64_t kMostBatchBytes = 8 << 20;

}  // namespace

Result<NewTree> NewTree::Create(const std::string& path, uint64_t bytes) {
  auto tree = Tree::Open(path, std::bit_ceil(bytes));
  if (!tree) return std::unexpected(tree.error());
  return NewTree(std::move(*tree));
}

Result<void> NewTree::Add(const Position& place, Image image) {
  batch_bytes_ += image.view().size();
  batch_.push_back(
      {.high = place.high, .low = place.low, .image = std::move(image), .slot = place.slot});
  return batch_bytes_ < kMostBatchBytes ? Result<void>() : WriteBatch(std::nullopt);
}

Result<void> NewTree::Finish(const LogMark& mark) {
  auto done = WriteBatch(mark);
  tree_.reset();
  return done;
}

Result<void> NewTree::WriteBatch(std::optional<LogMark> mark) {
  std::vector<const ObjectBuffer::Entry*> entries;
  entries.reserve(batch_.size());
  for (const ObjectBuffer::Entry& entry : batch_) entries.push_back(&entry);
  const LeafChanges leaves;
  const Tree::Batch batch{.entries = entries, .leaves = &leaves, .mark = mark, .indexes = false};
  auto outcome = tree_->WriteBatch(batch, {});
  while (outcome == Tree::BatchOutcome::kMapFull) {
    if (auto grown = tree_->Remap(); !grown) return grown;
    outcome = tree_->WriteBatch(batch, {});
  }
  if (!outcome) return std::unexpected(outcome.error());
  if (*outcome == Tree::BatchOutcome::kDiskFull) return Error(ErrorCode::kFull, "the disk is full");
  batch_.clear();
  batch_bytes_ = 0;
  return {};
}

}  // namespace cartwheel::legacy
