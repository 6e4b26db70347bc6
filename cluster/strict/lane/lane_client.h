// LaneClient turns the operations of this node's clients into the calls of a lane, and their
// replies into answers.
#pragma once

#include "cluster/strict/lane/blocked.h"

namespace cartwheel::strict {

class LaneClient final : private Caller {
 public:
  explicit LaneClient(const Group* group)
      : group_(group), lane_(group, this), blocked_(group, &lane_) {}
  LaneClient(const LaneClient&) = delete;
  LaneClient& operator=(const LaneClient&) = delete;

  Lane* lane() { return &lane_; }
  Blocked* blocked() { return &blocked_; }
  bool IsIdle() const { return lane_.IsIdle() && blocked_.empty(); }

  // The operation concerns the keys of this database.
  void Start(const NodeStep& step, ClientOp&& op);
  void Start(const NodeStep& step, const SentRun& sent);

 private:
  // Answers the client if a script keeps the home busy.
  bool RefusesAsBusy(const NodeStep& step, uint64_t client);
  void StartPut(const NodeStep& step, uint64_t client, const PutOperation& put);

  void OnReply(const NodeStep& step, const OpenCall* open_call, const LaneReply& reply,
               uint64_t after) override;
  void OnFailure(const NodeStep& step, const OpenCall& open_call, bool may_have_run) override;
  void OnNewHome(const NodeStep& step, bool is_closed) override;

  const Group* const group_;
  Lane lane_;
  Blocked blocked_;
};

}  // namespace cartwheel::strict
