// SwitchDriver runs a client's DYN.STRICT or DYN.LAYOUT. It has the register decide each mode, and
// takes all members through the steps between. Any other change of the ring ends the switch. If a
// database stays closed and no driver asks, any member proposes the mode that its data is in.
#pragma once

#include <deque>
#include <map>
#include <optional>
#include <variant>

#include "cluster/membership/membership.h"
#include "cluster/strict/shared/group.h"

namespace cartwheel::strict {

// What ON FORCE checks at this node: before it accepts a loss, and before it answers OK.
enum class ForceCheck : uint8_t { kMayHelp, kServes };
// The state of one such check. All fields are 0 before it begins. Times are by Group::now_us.
struct ForceWait {
  int64_t since_us = 0;
  int64_t copied_us = 0;    // when the replicas last copied from a home; never before since_us
  uint64_t life = 0;        // of the database whose lane has the calls
  uint64_t first_call = 0;  // a reply to this call, or to a later one, shows that it serves
};

class SwitchDriver {
 public:
  using AskSelf = absl::FunctionRef<SwitchResponse(const SwitchRequest&)>;
  // cluster/strict/force_check.h
  using Check = absl::FunctionRef<Result<bool>(uint32_t db, ForceCheck, ForceWait*)>;

  SwitchDriver(NodeContext* context, Common* common, Membership* membership)
      : context_(context), common_(common), membership_(membership) {}

  bool IsIdle() const { return !switch_; }
  void Start(const NodeStep& step, uint64_t client, const StrictOperation& operation);
  void Start(const NodeStep& step, uint64_t client, const LayoutOperation& operation);
  void OnResponse(const NodeStep& step, NodeId from, const SwitchResponse& response);
  // Some driver is at work on the database.
  void NoteAsked(uint32_t db) { asked_us_[db] = common_->now_us; }
  // It may change the cluster state.
  void Work(const NodeStep& step, AskSelf ask_self, Check check_force);

 private:
  using Stage = std::variant<SwitchStep, StrictMode, ForceCheck, LayoutChange::Kind>;
  struct Switch {
    uint64_t client = 0;
    uint32_t db = 0;
    std::variant<StrictOperation, LayoutOperation> operation;
    std::deque<Stage> stages;
    uint64_t epoch = 0;
    int64_t since_us = 0;  // of the database's present mode
    std::map<NodeId, int64_t> heard_us = {};
    uint64_t flush_time = 0;  // the highest clock that a sealed member has told
    // Of the first stage:
    uint64_t request = 0;
    int64_t ask_us = 0;
    std::map<NodeId, int64_t> far_ask_us = {};  // a member of another site is not asked before then
    std::map<NodeId, uint64_t> figures = {};
    int comparisons = 0;
    ForceWait wait = {};

    const StrictOperation* strict() const { return std::get_if<StrictOperation>(&operation); }
    const LayoutOperation* layout() const { return std::get_if<LayoutOperation>(&operation); }
  };

  Result<std::deque<Stage>> Plan(const StrictOperation& operation) const;
  Result<std::deque<Stage>> Plan(const LayoutOperation& operation) const;
  template <typename Operation>
  void Begin(const NodeStep& step, uint64_t client, const Operation& operation);
  // Returns true if the stage is over.
  Result<bool> Decide(const NodeStep& step, StrictMode mode);
  Result<bool> Decide(const NodeStep& step, LayoutChange::Kind kind);
  bool MayAsk(NodeId node);
  Result<bool> Survey(const NodeStep& step, SwitchStep asked, AskSelf ask_self);
  Result<bool> Judge(SwitchStep asked);
  Result<bool> JudgeLayout(const NodeStep& step, SwitchStep asked);
  bool IsLate() const;
  void End(const NodeStep& step, const Result<void>& result);
  void Reopen(const NodeStep& step);

  NodeContext* const context_;
  Common* const common_;
  Membership* const membership_;
  std::optional<Switch> switch_;
  NodeId evicting_ = 0;
  std::map<uint32_t, int64_t> asked_us_;  // by database
};

}  // namespace cartwheel::strict
