// Desk turns the operations of this node's clients into the calls of a lane, and their replies into
// answers.
#pragma once

#include "cluster/strict/lane/blocked.h"

namespace cartwheel::strict {

class Desk final : private Caller {
 public:
  explicit Desk(const Group* group) : group_(group), lane_(group, this), blocked_(group, &lane_) {}
  Desk(const Desk&) = delete;
  Desk& operator=(const Desk&) = delete;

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

  void OnReply(const NodeStep& step, const Errand* errand, const LaneReply& reply,
               uint64_t after) override;
  void OnFailure(const NodeStep& step, const Errand& errand, bool may_have_run) override;
  void OnNewHome(const NodeStep& step, bool is_closed) override;

  const Group* const group_;
  Lane lane_;
  Blocked blocked_;
};

}  // namespace cartwheel::strict
