// CacheWatch keeps a node of a cache from showing versions that were overwritten without its
// knowledge. The node asks its peers for the writes that it has missed. It drops the versions that
// those writes may have replaced. It vouches for versions only while half of the ring answers.
// Dynamo has no such part: see docs/decisions/0023-a-cache.md.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "cluster/cache/held_answers.h"
#include "cluster/context/node_context.h"

namespace cartwheel {

class CacheWatch {
 public:
  explicit CacheWatch(NodeContext* context) : context_(context), held_(context) {}

  // `returns`: an earlier run of this node may have acknowledged writes.
  void SetEvicts(Evicts evicts, const Now& now, bool returns = false);
  // `distrusts`: this node may hold copies of slots whose writes did not come here.
  void OnPlacementChanged(const Now& now, bool distrusts);

  void OnRequest(const NodeStep& step, NodeId from, const MissesRequest& request);
  // Returns true if the node has dropped keys that must stay. Repair must bring them back.
  bool OnResponse(const NodeStep& step, NodeId from, const MissesResponse& response);

  // Ends each step.
  void Finish(const NodeStep& step) {
    if (!context_->sloppy_answers.empty() || !held_.empty()) held_.Finish(step);
  }
  // Returns true each time that writes and evictions have changed a good part of this node's keys.
  // Reads must then tell the other replicas again which keys are hot.
  bool TakeTurnover();
  void Tick(const NodeStep& step);
  int64_t NextDeadline() const;  // in mono_us

 private:
  struct Peer {
    uint64_t taken = 0;      // the last of its notes that this node has taken
    uint64_t has_taken = 0;  // the last of this node's notes that it has taken
    int64_t until_us = 0;    // its last answer counts until then
    int64_t heard_us = 0;    // when that answer came
    int64_t asked_us = 0;    // when its last question came
  };

  int64_t LeaseUs() const { return context_->timeouts.LeaseUs(); }
  std::string NotesFor(NodeId peer, uint64_t taken) const;
  std::string KeyNotesFor(NodeId peer, uint64_t taken) const;
  // These return false if the notes are malformed.
  bool TakeNotes(std::string_view notes, const Now& now);
  bool TakeKeyNotes(std::string_view notes);
  // The peer has given up key notes up to that time. Returns true if this node has dropped keys.
  bool EmptyIfAway(const NodeStep& step, const Peer& peer, uint64_t given_up);
  void Ask(const NodeStep& step);
  void ForgetKeyNotes(const Now& now);
  void Renew(int64_t now_us);
  void Sweep();

  NodeContext* context_;
  HeldAnswers held_;
  std::map<NodeId, Peer> peers_;
  int64_t ask_us_ = 0;
  int64_t informed_us_ = 0;    // this node has taken all notes that its peers had then
  int64_t half_until_us_ = 0;  // the answers of half of the ring count until then
  int64_t half_since_us_ = 0;  // and have counted without a lapse since then
  int64_t back_us_ = 0;        // when this node began to vouch after its last lapse
  uint64_t emptied_time_ = 0;  // this node has dropped all that it held before
  int64_t sweep_us_ = 0;
  Position sweep_from_;
  uint64_t swept_misses_ = 0;       // Floors::misses when the sweep began
  uint64_t turnover_sequence_ = 0;  // of the engine
  bool warned_ = false;
};

}  // namespace cartwheel
