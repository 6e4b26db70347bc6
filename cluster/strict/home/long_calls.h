// LongCalls estimates how long a call may hold the home's loop, and announces that first
// (cluster/links/long_turns.h). If an estimate is too low, the home loses its place, and the call
// runs again. So a node allows more time whenever a call returns to it, and at last refuses it.
#pragma once

#include <map>
#include <utility>
#include <vector>

#include "cluster/links/long_turns.h"
#include "cluster/strict/home/executor.h"
#include "cluster/strict/home/feed.h"

namespace cartwheel::strict {

class LongCalls {
 public:
  LongCalls(const Group* group, Copy* copy, Feed* feed, Executor* executor);

  // Whether this node has too often lost its place as the home during the call.
  bool IsHopeless(const CallName& name);
  // Before the executor begins a call, or stores the results of the sliced one. Returns false while
  // the peers have yet to hear of the work.
  bool MayRun(const CallName& name, const ProgramCall& program, size_t call_bytes);
  // The executor has just moved the call into slices.
  void OnSliced(const CallName& name);
  // In each round during those slices. Some steps of a call cannot pause.
  void AnnounceSlices(const CallName& name);

 private:
  TurnWork WorkToBegin(const ProgramCall& program, size_t call_bytes) const;
  int64_t SliceAllowanceUs() const;
  void NoteBegun(const CallName& name);
  // Like LongTurns::Announce, with more time for a call that has returned.
  bool Announce(const CallName& name, int64_t allowance_us);
  // Returns false in the turn in which the followers learn of a large transfer.
  bool HasWarned(const CallName& name, size_t bytes);

  const Group* const group_;
  NodeContext* const context_;
  Copy* const copy_;
  Feed* const feed_;
  Executor* const executor_;
  // Long calls of this node's earlier leaderships in this placement, once for each leadership.
  std::vector<CallName> earlier_;
  int64_t forget_us_;      // by Group::now_us: after this time, none of them can return
  int64_t sliced_us_ = 0;  // in mono_us: when the slices began
  // By coordinator: the call of its last warning, and the Group::now_us of that.
  std::map<NodeId, std::pair<CallName, int64_t>> warned_;
};

}  // namespace cartwheel::strict
