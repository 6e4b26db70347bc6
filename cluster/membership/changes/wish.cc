#include "cluster/membership/changes/wish.h"

#include <algorithm>

#include "cluster/ring/import_changes.h"
#include "cluster/ring/layout_changes.h"
#include "cluster/ring/placement_rules.h"
#include "cluster/ring/resolver_changes.h"
#include "cluster/ring/strict_changes.h"

namespace cartwheel {

Result<ClusterState> WithWish(const OwnRing& ring, const Wish& wish, uint64_t flush_time,
                              int64_t wall_ms) {
  const ClusterState& state = ring.state();
  const Author author{ring.self(), wall_ms};
  switch (wish.kind) {
    case Wish::Kind::kJoin:
      return MayRun(state, wish.release).and_then([&] {
        return WithMemberOfSite(state, wish.member, wish.site, wish.replaces, author);
      });
    case Wish::Kind::kUpdate: return WithUpdatedMember(state, wish.member, author);
    case Wish::Kind::kLeave: return WithLeaving(state, ring.self(), author);
    case Wish::Kind::kRemove: return WithRemoved(state, wish.nodes, author);
    case Wish::Kind::kSettings: return WithSettings(state, wish.settings, author);
    case Wish::Kind::kPhase: return WithNextPhaseOfSite(state, wish.placement_version, author);
    case Wish::Kind::kDepart: return WithDeparted(state, ring.self(), author);
    case Wish::Kind::kLevel:
      if (HasComeTrue(ring, wish)) return Error(ErrorCode::kInvalid, "the pledges have ended");
      return WithLevel(state, wish.level, author);
    case Wish::Kind::kStrict:
      if (HasComeTrue(ring, wish)) return Error(ErrorCode::kInvalid, "the ring has changed");
      return WithStrictMode(state, wish.db, wish.mode, author);
    case Wish::Kind::kLayout:
      if (HasComeTrue(ring, wish)) return Error(ErrorCode::kInvalid, "the ring has changed");
      return WithLayoutChange(state, wish.layout, author);
    case Wish::Kind::kSites:
      if (wish.state_hash != 0 && wish.state_hash != ring.hash())
        return Error(ErrorCode::kInvalid, "the ring has changed: try again");
      return WithSiteChange(state, wish.sites, author);
    case Wish::Kind::kSiteStep:
      if (HasComeTrue(ring, wish)) return Error(ErrorCode::kInvalid, "the ring has changed");
      return WithSiteStep(state, wish.site_step, author);
    case Wish::Kind::kKey: return WithKey(state, wish.key, author);
    case Wish::Kind::kMove: return WithAddresses(state, wish.addresses, author);
    case Wish::Kind::kToolNote: return WithToolNote(state, wish.note, flush_time, author);
    case Wish::Kind::kResolver: return WithResolverChange(state, wish.resolver, author);
    case Wish::Kind::kFlush: break;
  }
  return WithFlush(state, wish.db, flush_time, author);
}

Result<void> MayWish(const OwnRing& ring, const Wish& wish) {
  if (wish.kind == Wish::Kind::kJoin) {
    if (ring.loads()) return Error(ErrorCode::kBusy, std::string(kFounderLoads));
    if (ring.evicts() && JoinsSeveralSites(ring.state(), wish.site)) {
      return Error(ErrorCode::kInvalid, std::string(kSitesForbidEviction));
    }
    return MayRun(ring.state(), wish.release).and_then([&] {
      return MayJoinSite(ring.state(), wish.member, wish.site, wish.replaces);
    });
  }
  const Result<ClusterState> next = WithWish(ring, wish, 0, 0);
  if (!next) return std::unexpected(next.error());
  return {};
}

bool HasComeTrue(const OwnRing& ring, const Wish& wish) {
  const ClusterState& state = ring.state();
  const Member* known = state.Find(wish.member.id);
  switch (wish.kind) {
    case Wish::Kind::kJoin: return known != nullptr;
    case Wish::Kind::kUpdate: {
      Member wanted = wish.member;
      if (known == nullptr) return false;
      wanted.status = known->status;
      wanted.site = known->site;
      wanted.weight_thousandths = GrantedWeight(state, wanted);
      return *known == wanted;
    }
    case Wish::Kind::kLeave: return state.Find(ring.self())->status == MemberStatus::kLeaving;
    case Wish::Kind::kRemove:
      return std::none_of(wish.nodes.begin(), wish.nodes.end(),
                          [&](NodeId node) { return ring.HasMember(node); });
    case Wish::Kind::kSettings: {
      const ClusterSettings& now = state.settings;
      const auto is = [](uint8_t wanted, uint8_t in_force) {
        return wanted == 0 || wanted == in_force;
      };
      const uint8_t lease_ms = state.read_lease_ms.value_or(0);
      return wish.settings.read_lease_ms.value_or(lease_ms) == lease_ms &&
             is(wish.settings.n, now.n) && is(wish.settings.r, now.r) &&
             is(wish.settings.w, now.w) &&
             wish.settings.placement.value_or(now.placement) == now.placement;
    }
    case Wish::Kind::kPhase: return state.placement_version != wish.placement_version;
    case Wish::Kind::kDepart: return state.Find(ring.self())->status != MemberStatus::kLeaving;
    case Wish::Kind::kSites: return HasSiteChange(state, wish.sites);
    case Wish::Kind::kSiteStep:
    case Wish::Kind::kMove:
    case Wish::Kind::kStrict:
    case Wish::Kind::kLayout:
    case Wish::Kind::kLevel: return ring.hash() != wish.state_hash;
    case Wish::Kind::kKey: return !state.key_is_provisional;
    case Wish::Kind::kToolNote: return HasToolNote(state, wish.note);
    case Wish::Kind::kResolver: return HasResolverChange(state, wish.resolver);
    case Wish::Kind::kFlush: break;
  }
  return false;
}

void GrantWish(ControlStep step, const OwnRing& ring, const Wish& wish) {
  if (wish.client_op_id) step.Reply(*wish.client_op_id, Done{});
  if (wish.kind != Wish::Kind::kJoin) return;
  step.Say(wish.member.id, true, JoinAnswer{JoinStatus::kJoined, {}, ring.encoded()});
}

void RefuseWish(ControlStep step, const Wish& wish, const Status& why) {
  if (wish.client_op_id) step.Reply(*wish.client_op_id, why);
  if (wish.kind == Wish::Kind::kJoin) {
    step.Say(wish.member.id, true, JoinAnswer{JoinStatus::kRefused, why.message, {}});
  } else if (wish.kind == Wish::Kind::kUpdate) {
    step.Log(LogLevel::kWarning, "the ring does not take this node's new address: " + why.message);
  }
}

}  // namespace cartwheel
