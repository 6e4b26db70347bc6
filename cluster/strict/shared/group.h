// Group: the replicas of one strict database under the present placement, and what a majority of
// them is. All parts of the database point to it. The replicas of one site vote, and those of all
// other sites follow.
#pragma once

#include <fmt/format.h>

#include <algorithm>
#include <deque>

#include "base/compression.h"
#include "cluster/ring/sites.h"
#include "cluster/shared/node_context.h"
#include "cluster/strict/shared/call_name.h"
#include "cluster/strict/shared/tail.h"

namespace cartwheel::strict {

// What the strict databases of a node share.
struct Common {
  // Times silences and deadlines. It stands still while the node does.
  int64_t now_us = 1;
  int64_t tick_us = 0;    // in mono_us
  int64_t called_us = 0;  // when a voter's calls last arrived
  bool is_control_dirty = false;
  bool has_wiped = false;
  // A home here has resigned as unfit, and no operator has chosen this node since.
  bool has_given_way = false;
  bool ends = false;    // the process does
  int64_t ends_us = 0;  // since then
  Compressor compressor;
  TailBudget tails;
  std::deque<BegunCall> long_calls;  // the latest ones (cluster/strict/home/long_calls.h)
};

class Group {
 public:
  Group(NodeContext* context, Common* common, StrictName name)
      : context_(context), common_(common), name_(name), slot_(context->SlotOf({name.db, {}})) {}

  NodeContext* context() const { return context_; }
  Common* common() const { return common_; }
  const StrictName& name() const { return name_; }
  uint32_t db() const { return name_.db; }
  uint16_t slot() const { return slot_; }
  NodeId self() const { return context_->self(); }
  const ProbeListener& on_probe() const { return context_->on_probe(); }
  const StrictEntry& entry() const { return context_->state->strict.at(db()); }

  int64_t now_us() const { return common_->now_us; }
  int64_t TimeoutUs() const { return context_->timeouts.ReplicaUs(); }
  // A call must outlast an election.
  int64_t NodeTimeoutUs() const {
    return std::max(context_->options.node_timeout_ms * 1000, 3 * TimeoutUs());
  }
  int64_t StallUs() const { return context_->timeouts.StallUs(); }
  void TickAt(int64_t mono_us) const { common_->tick_us = std::min(common_->tick_us, mono_us); }
  void TickSoon(const NodeStep& step) const { TickAt(step.now.mono_us + Slicer::kPauseUs); }

  // Only the serving replicas stand and vote. Gainers just follow.
  std::span<const NodeId> voters() const { return serving().nodes; }
  NodeList holders() const { return context_->HoldersInAllSites(slot_); }
  bool Votes(NodeId node) const { return Contains(voters(), node); }
  // For a node of this site.
  bool Holds(NodeId node) const { return context_->Holds(slot_, node); }
  // Whether this site's next placement has other majorities.
  bool Moves() const {
    const Ring* const own = &*context_->ring;
    return (own == &voting() || own == gaining()) && MovesIn(*own);
  }
  bool Switches() const { return SwitchesIn(voting()) || gaining() != nullptr; }
  bool HomeSiteMoves() const { return gaining() != nullptr; }
  // Whether no answer waits for the node, because it is of another site than the voters.
  bool IsBystander(NodeId node) const {
    return context_->with_sites != nullptr && !voting().Holds(slot_, node) &&
           (gaining() == nullptr || !gaining()->Holds(slot_, node));
  }
  // Whether the ring goes on without the site of the voters.
  bool IsAway() const {
    const Site* const site = SiteNumbered(context_->whole(), VotingSiteOf(context_->whole(), db()));
    return site != nullptr && site->number != context_->site && site->status == SiteStatus::kAway;
  }

  template <typename Is>
  bool IsMajority(const Is& is) const {
    return HasMost(serving(), is);
  }
  // The node's bit in FeedRequest::counting, or 0 if it is no voter.
  unsigned BitOf(NodeId node) const {
    const auto all = voters();
    const auto found = std::ranges::find(all, node);
    return found != all.end() ? 1U << (found - all.begin()) : 0;
  }
  bool HasMajority(unsigned counting) const {
    return IsMajority([&](NodeId node) { return (counting & BitOf(node)) != 0; });
  }
  // Whether each majority has one of these nodes.
  template <typename Is>
  bool IsHalf(const Is& is) const {
    return 2 * static_cast<size_t>(std::ranges::count_if(voters(), is)) >= serving().count;
  }
  // Whether most of the voters have been removed.
  bool LacksMostSeats() const { return 2 * voters().size() <= serving().count; }
  // Whether these nodes are most of the replicas that this node's site has after its motion.
  template <typename Is>
  bool IsMostOfTarget(const Is& is) const {
    return HasMost(context_->ring->TargetSeats(slot_), is);
  }
  // Whether these nodes choose a batch.
  template <typename Is>
  bool IsQuorum(const Is& is) const {
    if (context_->with_sites == nullptr) return HasQuorumIn(*context_->ring, is);
    return HasQuorumIn(voting(), is) && (gaining() == nullptr || HasCopyIn(*gaining(), is));
  }
  // Whether these nodes are a majority of that site's replicas.
  template <typename Is>
  bool HasCopyIn(const Ring& site, const Is& is) const {
    return !site.ServingSeats(slot_).nodes.empty() && HasQuorumIn(site, is);
  }
  bool IsPair(NodeId one, NodeId other) const {
    return IsQuorum([=](NodeId node) { return node == one || node == other; });
  }

  // Whether the peer lives, and either has the faster disk or cannot dial this node.
  bool IsFitter(NodeId peer) const {
    constexpr int kLeastRounds = 3;
    const Fitness& fitness = context_->fitness;
    // A peer's pings may wait behind its calls.
    const bool is_unreached =
        fitness.OneWayRounds(peer) >= kLeastRounds && now_us() > common_->called_us + TimeoutUs();
    return (is_unreached || Contains(fitness.faster_disks, peer)) &&
           context_->liveness.IsAlive(peer);
  }
  // Whether a majority would serve better without this node (docs/internals/progress.md).
  bool IsUnfit() const {
    return IsMajority([this](NodeId node) { return IsFitter(node); });
  }
  bool HasRoom(NodeId node) const {
    return node == self() ? !context_->replica.disk().Full() : !context_->full_disks.IsFull(node);
  }
  // The only replica needs no stored batch for its reads, so it serves them on a full disk.
  bool ReadsWithoutRoom() const {
    return context_->replica.disk().TakesNothing() && holders().size() == 1;
  }
  bool IsStored(uint64_t sequence) const {
    return context_->replica.disk().sequences().stored >= sequence;
  }

  void Log(const NodeStep& step, LogLevel level, std::string_view text) const {
    step.effects->log.push_back({level, fmt::format("strict database {}: {}", db(), text)});
  }

 private:
  const Ring& voting() const {
    if (context_->with_sites == nullptr) return *context_->ring;
    return context_->RingOf(VotingSiteOf(*context_->with_sites, db()));
  }
  // The new home site, until it has a chosen batch. Otherwise nullptr.
  const Ring* gaining() const {
    if (context_->with_sites == nullptr) return nullptr;
    const auto home = context_->with_sites->home_sites.find(db());
    const bool moves = home != context_->with_sites->home_sites.end() &&
                       home->second.site != home->second.voting_site;
    return moves ? &context_->RingOf(home->second.site) : nullptr;
  }
  Ring::Seats serving() const { return voting().ServingSeats(slot_); }
  bool MovesIn(const Ring& ring) const {
    return ring.ServingSeats(slot_).count != ring.TargetSeats(slot_).count ||
           !ring.OtherReplicas(slot_).empty();
  }
  bool SwitchesIn(const Ring& ring) const {
    return ring.phase() == MotionPhase::kSwitch && MovesIn(ring);
  }

  template <typename Is>
  bool HasQuorumIn(const Ring& ring, const Is& is) const {
    return HasMost(ring.ServingSeats(slot_), is) &&
           (!SwitchesIn(ring) || HasMost(ring.TargetSeats(slot_), is));
  }
  // If most replicas were removed, the remaining ones count as all.
  template <typename Is>
  static bool HasMost(const Ring::Seats& seats, const Is& is) {
    const auto count = static_cast<size_t>(std::ranges::count_if(seats.nodes, is));
    return 2 * count > seats.count || count == seats.nodes.size();
  }

  NodeContext* const context_;
  Common* const common_;
  const StrictName name_;
  const uint16_t slot_;
};

}  // namespace cartwheel::strict
