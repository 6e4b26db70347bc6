// ObjectBuffer: the newest image of every position that was written since the last checkpoint
// began. A dropped position has an empty image, or no entry if no older record lies beneath it.
// The buffer counts the memory that it really holds.
// The loop's thread writes it. Once it is frozen, the loop and the checkpoint thread only read it.
// Dynamo, section 6.1.
//
// Every read and write looks here first, and each visit to memory costs as much as a hundred
// instructions. So entries lie side by side in chunks, and a hash table (open addressing) finds one
// in two visits. The entries of a slot form a chain, which is sorted on demand. A slot with many
// entries has a chain for each run of hashes, so that no step sorts more than one run.
#pragma once

#include <absl/container/btree_map.h>

#include <cstdint>
#include <memory>
#include <span>
#include <vector>

#include "base/prefetch.h"
#include "storage/image.h"
#include "storage/position.h"

namespace cartwheel {

class ObjectBuffer {
  // The newest entry of each chain in the slots with many entries, by the first position that the
  // chain may hold.
  using Chains = absl::btree_map<Position, uint32_t>;

 public:
  struct Entry {
    uint64_t high = 0;
    uint64_t low = 0;
    Image image;  // empty: dropped
    uint64_t sequence = 0;
    uint32_t next_in_chain = 0;  // its number, 0: none
    uint16_t slot = 0;
    bool is_first = false;  // no older buffer shows a record here, and neither does the tree

    Position position() const { return {slot, high, low}; }
  };

  // The entry of exactly this position, or nullptr.
  const Entry* Find(const Position& position) const;
  // Only a new entry takes `is_first`.
  void Set(const Position& position, Image image, uint64_t sequence, bool is_first = false);
  // The same with a copy of the bytes. It uses the old image's memory if that fits.
  void Copy(const Position& position, std::string_view image, uint64_t sequence, bool is_first);
  // Removes the position's entry if it is the first. Returns whether it did.
  bool EraseFirst(const Position& position);
  // For StorageEngine::LookAhead: a Find visits the table first, then an entry.
  void PrefetchPlace(const Position& position) const {
    if (size_ != 0) PrefetchLine(&table_[FirstPlace(position)]);
  }
  // The entry that Find will visit first, or nullptr. Does not visit it. If there is none,
  // prefetches the memory that Set needs for a new entry.
  const Entry* LikelyEntry(const Position& position) const;

  // All entries in the order of their positions. O(n log n).
  std::vector<const Entry*> InOrder() const;
  // Prefetches for a walk over `entries` that is now at index `at`.
  static void LookAhead(std::span<const Entry* const> entries, size_t at) {
    constexpr size_t kAhead = 8;
    if (at + 2 * kAhead < entries.size()) PrefetchWhole(entries[at + 2 * kAhead]);
    if (at + kAhead < entries.size()) entries[at + kAhead]->image.Prefetch();
  }

  // Walks in order from a position to the end of a slot. It stops there because the search for the
  // next entry of a sparse buffer would be long. Valid until the next write. The loop's thread
  // only.
  class Cursor {
   public:
    bool valid() const { return slot_ < end_; }
    const Entry& entry() const;
    void Next();

   private:
    friend class ObjectBuffer;
    Cursor(const ObjectBuffer* buffer, const Position& first, uint16_t last_slot);
    void EnterSlots();
    void EnterRun(uint32_t newest);

    const ObjectBuffer* buffer_;
    uint32_t slot_;
    uint32_t end_;
    Chains::const_iterator chain_;                      // in a slot with many entries
    std::shared_ptr<const std::vector<uint32_t>> run_;  // the chain's entries in order
    size_t at_ = 0;
  };
  Cursor Seek(const Position& first, uint16_t last_slot) const {
    return Cursor(this, first, last_slot);
  }

  bool empty() const { return size_ == 0; }
  size_t size() const { return size_; }
  // Bytes of memory, including the allocator's overhead.
  uint64_t held() const;
  // The bytes of images that take 1 MiB or more.
  uint64_t large_bytes() const { return large_bytes_; }
  // held() after the next step of growth: a thousand more entries, and a table with room for them.
  // Bounds on the buffer use this.
  uint64_t held_soon() const;

 private:
  static constexpr uint32_t kChunkBits = 10;
  static constexpr uint32_t kChunkEntries = 1 << kChunkBits;
  static constexpr uint32_t kManyInSlot = 256;

  struct Slot {
    uint32_t newest = 0;   // the head of its chain, unless there are many
    uint32_t entries = 0;  // it does not fall once there are many

    bool has_many() const { return entries >= kManyInSlot; }
  };

  // The table keeps 32 bits of a position's hash, above the entry's number. In a hint's position
  // only `low` is a hash.
  static uint64_t TagOf(const Position& position) { return (position.high ^ position.low) << 32; }

  // Entries have numbers: 1, 2, 3 ...
  Entry& At(uint32_t number) const {
    const uint32_t index = number - 1;
    return chunks_[index >> kChunkBits][index & (kChunkEntries - 1)];
  }
  // Where a search in the table begins.
  size_t FirstPlace(const Position& position) const { return TagOf(position) >> shift_; }
  // Where the position's number stands in the table, or the free place where it would.
  size_t Probe(const Position& position) const;
  // The table is at most five eighths full.
  bool MustGrow(uint64_t entries) const { return entries * 8 > table_.size() * 5; }
  void Grow();
  void FreePlace(size_t place);
  void Uncount(const Image& image);
  // Takes the newest entry out of the position's chain, and returns its number.
  uint32_t UnlinkNewest(const Position& position);
  // Puts the entry at the head of its chain.
  void Link(uint32_t number);
  void Divide(Slot* slot);
  void AppendSorted(uint32_t newest, std::vector<const Entry*>* entries) const;
  std::shared_ptr<const std::vector<uint32_t>> RunOf(uint32_t newest) const;

  std::vector<std::unique_ptr<Entry[]>> chunks_;
  std::vector<uint64_t> table_;  // an entry's number under 32 bits of its hash; 0: free
  int shift_ = 64;               // of the hash: its upper bits are the place
  std::vector<Slot> slots_;      // room for the hints' slots comes with the first hint
  Chains chains_;
  uint32_t size_ = 0;
  uint32_t unused_ = 0;  // the head of a chain of erased entries
  uint64_t image_bytes_ = 0;
  uint64_t large_bytes_ = 0;
  // The chain that was sorted last. Its order stays valid while its newest entry is the same.
  mutable uint32_t run_newest_ = 0;
  mutable std::shared_ptr<const std::vector<uint32_t>> run_;
};

}  // namespace cartwheel
