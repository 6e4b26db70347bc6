#include "cluster/membership/changes/removals.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "base/coding.h"
#include "cluster/ring/sites.h"
#include "cluster/ring/state_changes.h"
#include "cluster/ring/strict_changes.h"

namespace cartwheel {
namespace {

Status StillHeard(NodeId node, NodeId by) {
  return {ErrorCode::kInvalid,
          fmt::format("node {} is still heard by node {}: tell it DYN.LEAVE, or use FORCE",
                      FormatNodeId(node), FormatNodeId(by))};
}

// A change of copies may move data at each node of its site, and would wait for one that is down.
// During a motion, it may be the way back.
Result<void> MayBeginCopying(const OwnRing& ring, const SitesOperation& operation) {
  const ClusterState named = WithNamedSites(ring.state());
  const Site& site = *SiteNamed(named, operation.site);
  if (site.phase != MotionPhase::kSettled || CopiesOf(named, site) == operation.copies) return {};
  for (const NodeId node : MembersOfSite(named, site.number)) {
    if (!ring.IsDown(node)) continue;
    return Error(ErrorCode::kInvalid,
                 fmt::format("COPIES needs all nodes of site {}, and node {} does not answer: "
                             "start it, or mend the link. If it is lost, use DYN.REMOVE",
                             site.name, FormatNodeId(node)));
  }
  return {};
}

}  // namespace

void Removals::Remove(ControlStep step, Wish wish, bool force) {
  const ClusterState& state = ring_.state();
  if (const auto may = WithForced(state, wish.nodes, state.ring_id, {}); !may) {
    return RefuseWish(step, wish, may.error());
  }
  // Within one ring, a member's status never goes back. So only a new ring can keep the leavers.
  const bool keeps_leavers = !AnyStays(state, wish.nodes);
  if (keeps_leavers && !force) {
    return RefuseWish(step, wish,
                      {ErrorCode::kInvalid,
                       "nobody would be left in the ring but leaving members: FORCE keeps them"});
  }
  if (!force) return Inquire(step, std::move(wish));
  if (Contains(wish.nodes, ring_.self())) {
    return RefuseWish(step, wish,
                      {ErrorCode::kInvalid, "that is this node itself: tell it DYN.LEAVE"});
  }
  if (!ring_.HasMajority() || keeps_leavers) return Force(step, wish);
  decider_.Submit(step, std::move(wish));
}

void Removals::ChangeSites(ControlStep step, Wish wish) {
  const SitesOperation& operation = wish.sites;
  const Site* const site = SiteNamed(ring_.state(), operation.site);
  const bool removes = operation.change == SitesOperation::Change::kRemove;
  const bool takes_votes = operation.change == SitesOperation::Change::kAway;
  const auto refuse = [&](std::string why) {
    RefuseWish(step, wish, {ErrorCode::kInvalid, std::move(why)});
  };
  // Such a change may look like one that has come true.
  if (site == nullptr && (removes || operation.change == SitesOperation::Change::kRename)) {
    if (const Result<void> may = MayWish(ring_, wish); !may) return refuse(may.error().message);
  }
  if (operation.change == SitesOperation::Change::kCopies) {
    const Result<void> may =
        MayWish(ring_, wish).and_then([&] { return MayBeginCopying(ring_, operation); });
    if (!may) return refuse(may.error().message);
  }
  if (site != nullptr && removes && operation.force) {
    wish.kind = Wish::Kind::kRemove;
    wish.nodes = MembersOfSite(ring_.state(), site->number);
    if (Contains(wish.nodes, ring_.self())) return refuse("send FORCE to a node of another site");
    return Remove(step, std::move(wish), true);
  }
  if (site != nullptr && takes_votes && site->votes()) {
    if (const NodeId heard = HeardHere(MembersOfSite(ring_.state(), site->number)); heard != 0) {
      return refuse(
          fmt::format("site {} is not silent: node {} answers", site->name, FormatNodeId(heard)));
    }
    if (operation.force && !ring_.HasMajority()) return ForceAway(step, wish);
  }
  decider_.SubmitUnlessTrue(step, std::move(wish));
}

// All silent sites go at once. After a second FORCE, they could not follow the ring any more.
void Removals::ForceAway(ControlStep step, const Wish& wish) {
  const ClusterState& state = ring_.state();
  std::vector<uint8_t> silent;
  for (const Site& site : state.sites) {
    if (site.votes() && HeardHere(MembersOfSite(state, site.number)) == 0) {
      silent.push_back(site.number);
    }
  }
  BeginForced(step, wish,
              WithSitesForcedAway(state, silent, NewRingId(), {ring_.self(), step.now.wall_ms}));
}

NodeId Removals::HeardHere(std::span<const NodeId> nodes) const {
  for (const NodeId node : nodes) {
    if (node == ring_.self() || (ring_.HasMember(node) && !ring_.IsDown(node))) return node;
  }
  return 0;
}

void Removals::Inquire(ControlStep step, Wish wish) {
  const std::vector<NodeId> gone =
      wish.kind == Wish::Kind::kJoin ? std::vector<NodeId>{wish.replaces} : wish.nodes;
  if (const NodeId heard = HeardHere(gone); heard != 0) {
    return RefuseWish(step, wish, StillHeard(heard, ring_.self()));
  }
  if (const auto spares = SparesStrictMajorities(ring_.state(), gone); !spares) {
    return RefuseWish(step, wish, spares.error());
  }
  for (const Inquiry& inquiry : inquiries_) {
    if (wish.kind == Wish::Kind::kJoin && inquiry.wish.member.id == wish.member.id) return;
  }
  const std::vector<NodeId> peers = ring_.LivePeers();
  Inquiry inquiry{
      random_->Next(), std::move(wish), {peers, step.in_ms(options_.replica_timeout_ms)}};
  if (peers.empty()) return decider_.Submit(step, std::move(inquiry.wish));
  std::string nodes;
  for (const NodeId node : gone) PutFixed64(&nodes, node);
  for (const NodeId member : peers) step.Say(member, false, HearAsk{inquiry.request, nodes});
  inquiries_.push_back(std::move(inquiry));
}

void Removals::Receive(ControlStep step, NodeId from, const HearAsk& ask) const {
  std::vector<NodeId> nodes;
  Reader in(ask.nodes);
  while (in.ok() && !in.done()) nodes.push_back(in.Fixed64());
  if (!in.ok() || !ring_.ready()) return;
  step.Say(from, true, HearAnswer{ask.request, HeardHere(nodes)});
}

void Removals::Receive(ControlStep step, NodeId from, const HearAnswer& answer) {
  const auto at = std::find_if(inquiries_.begin(), inquiries_.end(), [&](const Inquiry& inquiry) {
    return inquiry.request == answer.request;
  });
  if (at == inquiries_.end()) return;
  at->survey.StrikeOff(from);
  if (answer.heard == 0 && !at->survey.IsComplete()) return;
  Wish wish = std::move(at->wish);
  inquiries_.erase(at);
  if (answer.heard != 0) return RefuseWish(step, wish, StillHeard(answer.heard, from));
  decider_.Submit(step, std::move(wish));
}

void Removals::Tick(ControlStep step) {
  for (auto at = inquiries_.begin(); at != inquiries_.end();) {
    if (!at->survey.IsLate(step.now.mono_us)) {
      ++at;
      continue;
    }
    decider_.Submit(step, std::move(at->wish));
    at = inquiries_.erase(at);
  }
}

int64_t Removals::NextDeadline() const {
  int64_t next = INT64_MAX;
  for (const Inquiry& inquiry : inquiries_) next = std::min(next, inquiry.survey.deadline_us());
  return next;
}

// A majority is lost, so the remaining members form a new ring. The wish must name every absent
// member. Otherwise that member could be in both rings.
void Removals::Force(ControlStep step, const Wish& wish) {
  for (const NodeId node : ring_.down()) {
    if (Contains(wish.nodes, node) || !Contains(VotersOf(ring_.state()), node)) continue;
    return RefuseWish(
        step, wish,
        {ErrorCode::kInvalid,
         fmt::format("node {} does not answer either: name it as well", FormatNodeId(node))});
  }
  Result<ClusterState> next =
      WithForced(ring_.state(), wish.nodes, NewRingId(), {ring_.self(), step.now.wall_ms});
  if (!next) return RefuseWish(step, wish, next.error());
  BeginForced(step, wish, *std::move(next));
}

uint64_t Removals::NewRingId() {
  uint64_t ring = 0;
  while (ring == 0) ring = random_->Next();
  return ring;
}

void Removals::BeginForced(ControlStep step, const Wish& wish, ClusterState state) {
  step.Log(LogLevel::kWarning, fmt::format("ring {:016x} is made by force of ring {:016x}",
                                           state.ring_id, ring_.state().ring_id));
  decider_.Adopt(step, std::move(state));
  for (const Member& member : ring_.state().members) {
    if (member.id != ring_.self()) gossip_.PushState(step, member.id, false, false);
  }
  GrantWish(step, ring_, wish);
}

}  // namespace cartwheel
