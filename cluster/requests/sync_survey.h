// SyncSurvey: asks nodes what they hold of some keys and slots. For WAITAOF, each peer answers once
// that is on its disk, whatever its fsync policy. The survey only collects the reports. The server
// judges them (server/execution/sync_tally.h).
#pragma once

#include <cstdint>
#include <optional>
#include <span>

#include "cluster/api/survey.h"
#include "cluster/shared/node_context.h"

namespace cartwheel {

class SyncSurvey {
 public:
  explicit SyncSurvey(NodeContext* context) : context_(context) {}

  void Start(const NodeStep& step, uint64_t client, const SyncOperation& operation);
  void OnRequest(const NodeStep& step, NodeId from, const SyncRequest& request);
  void OnResponse(const NodeStep& step, NodeId from, const SyncResponse& response);
  // Answers the surveys whose time is over.
  void Tick(const NodeStep& step);
  int64_t NextDeadline() const { return surveys_.NextDeadline(); }

 private:
  struct Tally {
    uint64_t client = 0;
    size_t keys = 0;
    size_t slots = 0;
    SyncAnswer answer = {};
  };

  void ExpectWaits(const NodeStep& step);
  // Nothing if a record cannot be read.
  std::optional<SyncReport> ReportHere(std::span<const KeyRef> keys,
                                       std::span<const uint16_t> slots);
  static void Finish(const NodeStep& step, Tally tally);

  NodeContext* context_;
  Surveys<Tally> surveys_;
};

}  // namespace cartwheel
