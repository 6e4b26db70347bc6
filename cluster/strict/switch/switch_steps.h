// SwitchSteps: a member's part in DYN.STRICT and DYN.LAYOUT. It does each step that the driver asks
// for, and says when that is done (cluster/messages/strict_messages.h).
#pragma once

#include <map>
#include <optional>
#include <utility>

#include "cluster/repair/anti_entropy.h"
#include "cluster/replica/flush_sweep.h"
#include "cluster/requests/coordinator.h"
#include "cluster/strict/copy/copy.h"

namespace cartwheel::strict {

class SwitchSteps {
 public:
  struct Uses {
    Coordinator* coordinator;
    AntiEntropy* anti_entropy;
    const FlushSweep* flushes;
  };
  struct OfStrict {
    Copy* copy;
    bool is_idle;   // its lane
    bool is_clean;  // Database::IsClean
    bool is_whole;  // all its replicas count
  };

  SwitchSteps(NodeContext* context, Common* common, const Uses& uses)
      : context_(context), common_(common), uses_(uses) {}

  bool IsIdle() const { return tasks_.empty(); }
  // Whether this run has taken part in the switch that followed that epoch.
  bool HasCompared(uint32_t db, uint64_t epoch) const { return compared_ == std::pair(db, epoch); }
  // `strict` is nullptr under Dynamo's rules.
  SwitchResponse Report(const NodeStep& step, const SwitchRequest& request, const OfStrict* strict);
  void Tick(const NodeStep& step);

 private:
  // The work for one request.
  struct Task {
    uint32_t db = 0;
    uint16_t slot = 0;
    int64_t since_us = 0;  // in mono_us
    int64_t asked_us = 0;  // likewise
    std::optional<uint64_t> repair = {};
    bool is_repaired = false;
    std::optional<Position> to_count = {};
    uint64_t figure = 0;
    std::optional<uint64_t> to_sync = {};
    std::optional<Position> to_search = Position();
  };

  bool IsDone(const NodeStep& step, SwitchStep asked, const OfStrict* strict, Task* task);
  bool IsReadyForOff(const NodeStep& step, const OfStrict& strict, Task* task) const;
  bool HasHandedOver(const Task& task) const;
  bool HasRepaired(const NodeStep& step, Task* task);
  // Notes the figure at the first call.
  bool HasSynced(uint64_t figure, Task* task);
  bool HasDrained(const NodeStep& step, uint32_t db) const;
  bool HasSealed(const NodeStep& step, Task* task);
  // Looks for a live value for one slice of time, also among hints and left-overs.
  bool HasSearched(const NodeStep& step, Task* task);
  void CountSiblings(const NodeStep& step, Task* task);

  NodeContext* const context_;
  Common* const common_;
  const Uses uses_;
  std::map<uint64_t, Task> tasks_;
  std::pair<uint32_t, uint64_t> compared_;
};

}  // namespace cartwheel::strict
