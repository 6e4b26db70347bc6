// Comparer decides when this node compares with one other site, and which partitions. A *pass*
// covers those whose first live replica with room it is. It is complete when the site has stored
// all that its descents have queued. The node then tells both sites' members of the new marks.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <span>

#include "cluster/sites/link/descent.h"
#include "cluster/sites/link/marks.h"

namespace cartwheel::sites {

class Comparer {
 public:
  Comparer(NodeContext* context, const FarSite* site, Compressor* compressor, Queue* queue);

  // The next pass begins now. It covers those of the partitions that this node holds, whether it is
  // their first replica or not. Returns a number for HasMet.
  uint64_t Demand(std::span<const uint32_t> partitions);
  bool HasMet(uint64_t demand) const { return met_ >= demand; }
  // How many passes in a row have failed since the last demand.
  int failures() const { return failures_; }
  // Whether the site has lost data. Its clients then wait for the marks.
  void SetNeeded(bool is_needed);

  void OnState(const NodeStep& step);
  void OnAnswer(const NodeStep& step, NodeId from, const SiteAnswer& answer);
  void OnPeerLost(NodeId peer);
  void OnStored(const NodeStep& step) {
    if (pass_) next_us_ = std::min(next_us_, step.now.mono_us);
  }
  void Tick(const NodeStep& step);
  int64_t NextDeadline() const { return next_us_; }

  // Of the comparisons from this node's site.
  Marks& marks() { return marks_; }
  const Marks& marks() const { return marks_; }

 private:
  struct Pass {
    Now began;
    uint64_t epoch = 0;
    uint64_t placement = 0;
    uint64_t demand = 0;
    std::map<NodeId, Descent> descents = {};
    bool is_transfer = false;
    bool is_whole = true;   // each partition has a live replica there
    int64_t queued_us = 0;  // when the last descent ended
  };

  bool MayBegin(int64_t mono_us);
  bool Leads(uint16_t slot) const;
  bool IsFit(uint16_t slot) const;
  bool Covers(uint32_t partition) const;
  void Begin(const NodeStep& step);
  uint64_t RateOf(const Pass& pass) const;
  void GoOn(const NodeStep& step, Pass* pass);
  void End(const NodeStep& step, const Pass& pass, bool is_stored);
  void Announce(const NodeStep& step, const SiteMarks& marks);

  NodeContext* context_;
  const FarSite* site_;
  Compressor* compressor_;
  Queue* queue_;
  RateLimit limit_{0};
  Marks marks_;
  std::optional<Pass> pass_;
  std::set<uint32_t> demanded_;
  uint64_t demands_ = 0;
  uint64_t met_ = 0;
  bool is_needed_ = false;
  int failures_ = 0;
  int64_t due_us_ = 0;  // of the next pass
  int64_t next_us_ = 0;
};

}  // namespace cartwheel::sites
