// Turn: what the parts of search share at the end of a node's turn. It has the budget of their
// work, and collects their operations and deadlines.
#pragma once

#include <algorithm>
#include <utility>
#include <vector>

#include "cluster/api/slice_timer.h"
#include "cluster/shared/node_context.h"

namespace cartwheel::searching {

using Pending = KeyQuestions::Pending;

struct Turn {
  NodeContext* context = nullptr;
  NodeStep step = {};
  bool has_data = false;  // this node's site has the ring's data
  int64_t now_us = 0;     // leaves out the time in which the node stood still

  uint64_t work = 0;  // that is left, as in base/work_meter.h
  SliceTimer timer = SliceTimer();

  std::vector<ClientOp> operations = {};
  std::vector<Key> deleted = {};  // for RingSearch::TakeDeletedKeys
  int64_t wait_us = INT64_MAX;    // until a part has something to do

  // The node runs the operation like a client's, so the rules of its database hold.
  Pending Start(ClientOp op) {
    Pending pending = context->key_questions.Expect(&op);
    operations.push_back(std::move(op));
    return pending;
  }
  // The answer proves that the strict database's home was its home after this call, and that a
  // majority has all that the home had written before.
  Pending StartBarrier(uint32_t db) { return Start({0, CountOperation{.db = db, .whole = true}}); }

  void Spend(uint64_t spent) { work -= std::min(work, spent); }
  // After a no, the next slice follows at once.
  bool MayWork() {
    if (work != 0 && !timer.IsOver()) return true;
    wait_us = 0;
    return false;
  }
  // Takes at least one step of a DocumentTrial. Returns true at its end.
  template <typename Trial>
  bool Finish(Trial* trial) {
    do {
      Spend(trial->step_work());
      if (trial->Step()) return true;
    } while (MayWork());
    return false;
  }
  void WakeIn(int64_t us) { wait_us = std::min(wait_us, std::max<int64_t>(us, 0)); }
  // A coordinator repeats its open questions this often.
  int64_t PollUs() const { return context->timeouts.ReplicaUs() / 5; }
};

}  // namespace cartwheel::searching
