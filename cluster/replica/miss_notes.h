// MissNotes: the writes that peers have missed, as far as this node knows. A cache keeps these
// instead of hints. A note has only a cell and a time (cluster/replica/floors.h), so the number of
// notes is bounded. cluster/cache/cache_watch.h hands them over.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>

#include "cluster/api/types.h"

namespace cartwheel {

class MissNotes {
 public:
  struct Note {
    uint64_t time = 0;  // of the latest write
    uint64_t number = 0;
    uint64_t own_number = 0;  // of the last write that this node has noted itself
  };
  using ByCell = std::map<uint32_t, Note>;

  // `era` is above the numbers of all earlier runs.
  explicit MissNotes(uint64_t era) : last_number_(era) {}

  void Add(NodeId peer, uint32_t cell, uint64_t time, bool from_peer = false) {
    Note& note = notes_[peer][cell];
    ++last_number_;
    note = {std::max(note.time, time), last_number_, from_peer ? note.own_number : last_number_};
  }
  // Drops the peer's notes up to the number that it has taken. Returns the rest.
  const ByCell& After(NodeId peer, uint64_t taken) {
    ByCell& notes = notes_[peer];
    if (taken > last_number_) return notes;
    std::erase_if(notes, [taken](const auto& entry) { return entry.second.number <= taken; });
    return notes;
  }
  const std::map<NodeId, ByCell>& all() const { return notes_; }
  void Forget(NodeId peer) { notes_.erase(peer); }
  uint64_t NextNumber() { return ++last_number_; }
  uint64_t last_number() const { return last_number_; }

 private:
  std::map<NodeId, ByCell> notes_;
  uint64_t last_number_;
};

}  // namespace cartwheel
