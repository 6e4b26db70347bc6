// HealthWatch keeps the vitals that the peers' pongs have brought. From them it judges whether this
// node can serve, and whether it may stop. No request depends on that judgement, and it sends
// nothing.
#pragma once

#include <map>
#include <span>
#include <string>

#include "cluster/api/health.h"
#include "cluster/api/strict.h"
#include "cluster/health/outage_watch.h"
#include "cluster/shared/node_context.h"

namespace cartwheel {

class HealthWatch {
 public:
  HealthWatch(const NodeContext* context, const OutageWatch* outages)
      : context_(*context), outages_(*outages) {}

  void SetUsage(const Usage& usage);
  const Notices& notices() const { return notices_; }
  void SetNotices(const Notices& notices);
  Vitals Own() const;
  void OnPong(NodeId from, const Vitals& vitals);
  // The peer may return as a new process, so what it has said no longer counts.
  void OnPeerLost(NodeId peer);
  // What the member has said last.
  Vitals Of(NodeId member) const;

  // These need a known ring.
  Health Judge(std::span<const StrictStatus> strict) const;
  // The first node for the slot that this node reaches and that is on duty, or else this node.
  NodeId HomeInReach(uint16_t slot) const;

 private:
  struct Said {
    Vitals vitals;
    bool is_current = true;
    uint64_t pongs = 0;  // since this node was asked to stop
  };

  ptrdiff_t CountAlive() const;
  std::string NameOf(NodeId member) const;
  void JudgeServing(Health* health) const;
  void JudgeStrict(const StrictStatus& database, Health* health) const;
  std::string WhyTooFewWithoutSelf() const;
  std::string WhoCatchesUp() const;
  std::string WhoStopsFirst() const;
  bool AreAllAskedToStop() const;

  const NodeContext& context_;
  const OutageWatch& outages_;
  Usage usage_;
  Notices notices_;
  std::map<NodeId, Said> said_;
};

}  // namespace cartwheel
