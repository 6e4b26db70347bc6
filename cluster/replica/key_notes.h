// KeyNotes lists the keys in which an evictable version may have replaced one that must stay. After
// the new version is evicted, a replica that has missed it could spread the old one again. A miss
// note cannot prevent that, because it never drops versions that must stay.
// cluster/cache/cache_watch.h defines the terms, and sends the notes to the peers. Plain data of
// the Replica.
#pragma once

#include <absl/container/btree_map.h>
#include <absl/container/flat_hash_map.h>

#include <cstdint>

#include "storage/position.h"

namespace cartwheel {

class KeyNotes {
 public:
  static constexpr size_t kMost = 16384;  // they take about 1.5 MB

  struct Note {
    Position position;
    uint64_t time = 0;    // all earlier versions of the key are replaced
    bool is_own = false;  // this node wrote the note; it did not come from a peer
  };

  // `number` is above all earlier ones. Past kMost, the list overflows and loses its oldest note.
  void Add(uint64_t number, Note note);
  // All peers have received the notes up to the number `taken`. Drops those from before `time`.
  void Forget(uint64_t taken, uint64_t time);

  bool Replaces(const Position& position, uint64_t time) const;
  // Calls visit(note) for this node's own notes above that number.
  template <typename Visit>
  void ForEachAfter(uint64_t taken, const Visit& visit) const {
    for (auto at = notes_.upper_bound(taken); at != notes_.end(); ++at) {
      if (at->second.is_own) visit(at->second);
    }
  }
  // If an overflow has lost an own note above the number `taken`, returns an upper bound on the
  // times of the lost notes. Otherwise returns 0.
  uint64_t GivenUpAfter(uint64_t taken) const {
    return given_up_number_ > taken ? given_up_time_ : 0;
  }

 private:
  void DropOldest();

  absl::btree_map<uint64_t, Note> notes_;            // by number
  absl::flat_hash_map<uint64_t, uint64_t> numbers_;  // by Position::low
  uint64_t given_up_number_ = 0;
  uint64_t given_up_time_ = 0;
};

}  // namespace cartwheel
