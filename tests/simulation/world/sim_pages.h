// SimPages: the pages of a SimEngine's large collections. The engine's own records stay whole, so
// these pages need not survive a crash. They show whether the nodes read what they wrote: pages
// leave memory at random moments, and each is deleted as early as the rules allow.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "base/random.h"
#include "storage/collection/paged_record.h"
#include "storage/lmdb/tree/files_in_use.h"

namespace cartwheel::sim {

class SimPages final : private PageSource {
 public:
  using Open = std::map<Position, OpenRecord>;

  SimPages(DiskReads* disk, uint64_t seed) : disk_(disk), random_(seed) {}
  ~SimPages() { cache_->Close(); }
  SimPages(const SimPages&) = delete;
  SimPages& operator=(const SimPages&) = delete;

  const std::shared_ptr<PageCache>& cache() const { return cache_; }
  void NoteWritten(const Position& position) { heads_.erase(position); }
  // The paged record that was closed at this position, if any.
  std::optional<OpenRecord> Reopen(const Position& position);
  // Ends a turn. It may begin or end a checkpoint, drop pages from memory, and close records.
  void EndTurn(Open* open);

 private:
  std::optional<std::string_view> ReadPage(const Position& position, uint64_t page) override;
  bool IsPageCold(const Position&, uint64_t) override { return random_.Chance(1, 4); }
  bool CheckPages(const Position&, uint64_t* page, uint64_t end) override {
    *page = end;
    return true;
  }
  void NoteFile(const Position& position, uint64_t first, bool is_in_use) override {
    in_use_.Note(position, first, is_in_use);
  }
  DiskReads& disk() override { return *disk_; }

  void BeginCheckpoint(Open* open);
  void EndCheckpoint(const Open& open);

  DiskReads* const disk_;
  Random random_;
  FilesInUse in_use_;
  // A block has two or three elements.
  const std::shared_ptr<PageCache> cache_{
      new PageCache(this, {.block_bytes = 120, .most_on_shelf = 6})};
  std::map<Position, std::map<uint64_t, std::string>> pages_;
  std::map<Position, std::string> heads_;  // of the paged records that are not ahead
  PagesByPosition frozen_;
  uint64_t next_page_ = 1;
};

}  // namespace cartwheel::sim
