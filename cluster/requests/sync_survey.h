// SyncSurvey: asks nodes what they hold of some keys and slots. Each peer answers once that is on
// its disk, whatever its fsync policy. The survey only collects the reports. The server judges them
// (server/execution/sync_tally.h).
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <vector>

#include "cluster/context/node_context.h"

namespace cartwheel {

class SyncSurvey {
 public:
  explicit SyncSurvey(NodeContext* context) : context_(context) {}

  void Start(const NodeStep& step, uint64_t client, const SyncOperation& operation);
  void OnRequest(const NodeStep& step, NodeId from, const SyncRequest& request);
  void OnResponse(const NodeStep& step, NodeId from, const SyncResponse& response);
  // Answers the surveys whose time is over.
  void Tick(const NodeStep& step);
  int64_t NextDeadline() const;

 private:
  struct Survey {
    uint64_t client = 0;
    int64_t until_us = 0;
    size_t keys = 0;
    size_t slots = 0;
    SyncAnswer answer = {};
    std::vector<NodeId> awaited = {};
  };
  using Surveys = std::map<uint64_t, Survey>;  // by request

  // Nothing if a record cannot be read.
  std::optional<SyncReport> ReportHere(std::span<const KeyRef> keys,
                                       std::span<const uint16_t> slots);
  Surveys::iterator Finish(const NodeStep& step, Surveys::iterator survey);

  NodeContext* context_;
  Surveys surveys_;
};

}  // namespace cartwheel
