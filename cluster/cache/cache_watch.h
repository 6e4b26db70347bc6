// CacheWatch keeps a node of a cache from serving a version that a missed write has replaced. It
// asks all peers for their notes, five times in each lease. It drops the versions that the notes
// make stale. Dynamo has no such part: see docs/internals/cache.md.
//
// The terms of cluster/cache/:
// - A *cell* is one of 8192 groups of keys, chosen by the key's hash.
// - A cell's *floor* is a hybrid time: the node has evicted or missed no later version in the cell.
// - A replica *vouches* for a version if it cannot have evicted or missed a later one.
// - A *miss note* says that a replica has missed a write: it has the write's cell and time.
// - A *trace* is what a node remembers of a version that it has dropped
// (cluster/replica/undoing.h).
// - An evictable version is *stale* if it is older than a miss note for its node and cell.
// - A version *must stay* if no node may evict it: it has no expiry, and the policy is volatile.
// - A *key note* names a key in which a write may have replaced a version that must stay.
// - A *lease* is the time for which a node relies on a peer's last list of notes.
//
// A node vouches only while it has leases from half of the ring, itself included.
#pragma once

#include <cstdint>
#include <map>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "cluster/cache/held_answers.h"
#include "cluster/cache/relayed_notes.h"
#include "cluster/shared/node_context.h"

namespace cartwheel {

class CacheWatch {
 public:
  explicit CacheWatch(NodeContext* context)
      : context_(context), relayed_(context), held_(context, &relayed_) {}

  // `returns`: this node has restarted, and may have acknowledged writes before that.
  void SetEvicts(Evicts evicts, const Now& now, bool returns = false);
  // This node's copies in the `missed` partitions are stale (cluster/cache/missed_partitions.h).
  void OnPlacementChanged(const Now& now, std::span<const uint32_t> missed);

  void OnRequest(const NodeStep& step, NodeId from, const MissesRequest& request);
  // Returns true if this node has dropped versions that must stay. Repair must fetch them again.
  bool OnResponse(const NodeStep& step, NodeId from, const MissesResponse& response);

  // This node is about to stop. It vouches no more, so writes need not wait for its leases to end.
  void ReturnLeases(const NodeStep& step);

  // Call this at the end of each step.
  void Finish(const NodeStep& step) {
    if (!context_->sloppy_answers.empty() || !held_.empty()) held_.Finish(step);
  }
  // Returns true each time that writes and evictions add up to a quarter of this node's records.
  // Reads must then tell the other replicas again which keys are in use.
  bool TakeTurnover();
  void Tick(const NodeStep& step);
  int64_t NextDeadline() const;  // in mono_us

 private:
  struct Peer {
    uint64_t taken = 0;      // the number of the peer's last note that this node has received
    uint64_t has_taken = 0;  // the number of this node's last note that the peer has received
    int64_t until_us = 0;    // the lease from the peer ends then
    int64_t heard_us = 0;    // when its last MissesResponse arrived
    int64_t asked_us = 0;    // when its last MissesRequest arrived
    Stamp latest = {};       // of its requests
  };

  int64_t LeaseUs() const { return context_->timeouts.LeaseUs(); }
  // While answers wait for a relay, this node asks it so often.
  int64_t HurryUs() const { return LeaseUs() / 100; }
  std::string NotesFor(NodeId peer, uint64_t taken) const;
  std::string KeyNotesFor(NodeId peer, uint64_t taken) const;
  // These return false if the notes are malformed.
  bool TakeNotes(std::string_view notes, const Now& now);
  bool TakeKeyNotes(std::string_view notes);
  // The peer's list has overflowed, and lost key notes up to the time `given_up`. Returns true if
  // this node has therefore dropped versions that must stay.
  bool DropStayingIfAway(const NodeStep& step, const Peer& peer, uint64_t given_up);
  void NoteRequest(const NodeStep& step, NodeId from, const MissesRequest& request, uint64_t taken);
  void TakeOwnNotes();
  // Fills the request's other fields.
  void AskPeer(const NodeStep& step, NodeId peer, MissesRequest request);
  void Ask(const NodeStep& step);
  void Hurry(const NodeStep& step);
  void Relay(const NodeStep& step);
  void ForgetKeyNotes(const Now& now);
  void Renew(int64_t now_us);
  void Sweep();

  NodeContext* context_;
  RelayedNotes relayed_;
  HeldAnswers held_;
  std::map<NodeId, Peer> peers_;
  int64_t ask_us_ = 0;
  int64_t hurry_us_ = 0;
  int64_t relay_us_ = 0;       // Relay does nothing before then
  int64_t informed_us_ = 0;    // this node has received all notes that its peers had then
  int64_t half_until_us_ = 0;  // this node has leases from half of the ring until then
  int64_t half_since_us_ = 0;  // it has had them without a gap since then
  int64_t back_us_ = 0;        // when this node last began to vouch again
  uint64_t dropped_time_ = 0;  // this node has dropped what it held before this hybrid time
  int64_t sweep_us_ = 0;
  Position sweep_from_;
  uint64_t swept_misses_ = 0;       // Floors::misses when the sweep began
  uint64_t turnover_sequence_ = 0;  // TakeTurnover waits for this sequence of the engine
  bool warned_ = false;
  bool has_returned_ = false;
};

}  // namespace cartwheel
