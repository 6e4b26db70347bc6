// MissNotes lists the writes that replicas have missed, as far as this node knows. A cache keeps
// these instead of hints. There is at most one miss note for each node and cell, so the list is
// bounded. cluster/cache/cache_watch.h defines the terms, and sends the notes to the peers.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>

#include "cluster/api/types.h"

namespace cartwheel {

class MissNotes {
 public:
  struct Note {
    uint64_t time = 0;        // of the latest write
    uint64_t number = 0;      // grows with each change of any note
    uint64_t own_number = 0;  // `number` at the last change that did not come from a peer
  };
  using ByCell = std::map<uint32_t, Note>;

  // `era` is above all numbers that this node has used before its start.
  explicit MissNotes(uint64_t era) : last_number_(era) {}

  void Add(NodeId peer, uint32_t cell, uint64_t time, bool from_peer = false) {
    Note& note = notes_[peer][cell];
    ++last_number_;
    note = {std::max(note.time, time), last_number_, from_peer ? note.own_number : last_number_};
  }
  // Drops the peer's miss notes up to the number `taken`, which it has received. Returns the rest.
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
