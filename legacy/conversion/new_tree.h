// NewTree: fills a tree of today's format with records that arrive in the order of their places. It
// holds one batch in memory. Its calls block. One thread.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/status.h"
#include "storage/image.h"
#include "storage/lmdb/tree/tree.h"

namespace cartwheel::legacy {

class NewTree {
 public:
  // The file must not exist. `bytes` is about the size that it will have.
  static Result<NewTree> Create(const std::string& path, uint64_t bytes);

  // Both return kFull if the disk has no room.
  Result<void> Add(const Position& place, Image image);
  // Afterwards the file's contents are on the disk, and it is closed.
  Result<void> Finish(const LogMark& mark);

 private:
  explicit NewTree(std::unique_ptr<Tree> tree) : tree_(std::move(tree)) {}
  Result<void> WriteBatch(std::optional<LogMark> mark);

  std::unique_ptr<Tree> tree_;
  std::vector<ObjectBuffer::Entry> batch_;
  uint64_t batch_bytes_ = 0;
};

}  // namespace cartwheel::legacy
