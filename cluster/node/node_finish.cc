#include <optional>
#include <utility>
#include <vector>

#include "cluster/cache/missed_partitions.h"
#include "cluster/node/node_parts.h"
#include "cluster/ring/sites.h"
#include "commands/scripting/script_engine.h"

namespace cartwheel {
namespace {

bool HasComparedAll(const NodeContext& context) {
  for (uint32_t partition = 0; partition < context.ring->partition_count(); ++partition) {
    const uint16_t slot = context.ring->FirstSlot(partition);
    if (!context.Holds(slot, context.self())) continue;
    // Comparisons cover a moving slot once reads have switched. The node that fetches it may have
    // the only other copy of a write. It may also be this node, which lost a fetched record.
    if (context.IsBehind(slot) || !context.ring->OtherReplicas(slot).empty()) return false;
  }
  return true;
}

}  // namespace

// Returns the state as this node's site sees it.
const ClusterState& NodeParts::AdoptView() {
  const ClusterState& whole = membership.state();
  context.with_sites = nullptr;
  if (const Member* const self = whole.Find(context.self())) context.site = self->site;
  if (whole.sites.empty()) return whole;
  with_sites = whole;
  context.with_sites = &with_sites;
  for (const Site& site : whole.sites) {
    if (site.number == context.site) {
      view = ViewOfSite(whole, site);
    } else {
      context.far_rings[site.number].emplace(ViewOfSite(whole, site));
    }
  }
  // If the whole site has left, its last view serves until the process ends.
  view.epoch = whole.epoch;
  return view;
}

void NodeParts::AdoptState(const NodeStep& step) {
  if (!membership.ready() && !OnlyCoordinates()) return;
  const ClusterState& whole = membership.state();
  if (whole.ring_id == adopted_ring && whole.epoch == adopted_epoch) return;
  const ClusterState& state = AdoptView();
  const bool moved = state.ring_id != adopted_ring || state.placement_version != adopted_placement;
  std::optional<Ring> before;
  if (state.ring_id == adopted_ring) before.swap(context.ring);
  // A node that starts with a closed database may have sealed it before.
  context.sealed = adopted_ring == 0 ? state.layouts.closed : std::nullopt;
  adopted_ring = whole.ring_id;
  adopted_epoch = state.epoch;
  context.state = &state;
  context.ring.emplace(state);
  context.options.programs.level = state.level;
  context.options.programs.has_imports = !state.imports.empty();
  context.replica.disk().AllowRenewals(whole.Has(Feature::kLoggedRenewals));
  context.replica.set_standing_clocks(StandingClocks(state.imports));
  // No write is concurrent with those of a ring's only member.
  context.replica.set_notes_removals(whole.members.size() > 1);
  context.replica.set_is_alone(!whole.has_several_sites() &&
                               (context.ring->n() == 1 || state.members.size() == 1));
  context.timeouts.FollowRing(!whole.has_several_sites() && whole.Has(Feature::kEarlyReaping),
                              step.now.mono_us);
  context.liveness.SetMembers(whole.members, step.now.mono_us, context.site);
  context.options.programs.site =
      whole.has_several_sites() ? std::optional(context.site) : std::nullopt;
  context.grants.OnState(step.now);
  context.leases.Forget(step.now);
  sites.OnState(step);
  strict.OnState(step);
  if (moved && context.replica.is_cache()) MoveCache(step, before ? &*before : nullptr);
  if (moved) MovePlacement(step, std::exchange(adopted_placement, state.placement_version));
  flushes.SetFlushes(state.flushed_before, state.settings.keys, state.layouts.changed);
  coordinator.NoteFlushes();
  context.audience.LookSoon();
  const bool has_joined = membership.TakeJoined();
  context.users.OnState(step, has_joined);
  context.forgetting.OnState(step.now, has_joined, step.effects);
  FollowSolitude(step.now);
  settings_guard.OnState(step.now);
  follower.AnnounceAll(step);  // a flush, other replicas, or another R
  for (ClientOp& op : strict.TakeReleased()) {
    Dispatch(step, std::move(op));
    AdoptState(step);
  }
  early.Resume(step, std::bind_front(&NodeParts::DispatchAgain, this));
}

void NodeParts::FollowSolitude(const Now& now) {
  const ClusterState& whole = context.whole();
  const bool is_only = whole.members.size() == 1 && whole.members[0].id == context.self() &&
                       !whole.in_motion() && context.other_sites == nullptr;
  // A removed member may go on sending for a while.
  Erasing* const erasing = context.replica.erasing();
  erasing->SetAlone(is_only, now.mono_us + kFarewellUs + context.timeouts.OldestDataUs());
  // A copy of the directory from before an erasure is an old copy for all later members. If this
  // is such a copy, Forgetting has said so by now.
  const int64_t erased_ms = is_only ? 0 : erasing->TakeLatestMs();
  if (erased_ms == 0 || !whole.Has(Feature::kToldForgetting)) return;
  context.forgetting.OnPoll(now, erased_ms);
  context.forgetting.OnDropped(erased_ms);
}

void NodeParts::MoveCache(const NodeStep& step, const Ring* before) {
  const std::vector<uint32_t> missed = MissedPartitions(before, context, context.self());
  cache.OnPlacementChanged(step.now, missed);
  refill.OnPlacementChanged(step.now, missed);
}

void NodeParts::MovePlacement(const NodeStep& step, uint64_t before) {
  // Earlier comparisons covered the old placement, so they no longer count.
  if (context.catch_up.may_have_lost()) context.catch_up.Lose();
  coordinator.ForgetCompared();
  handoff.OnPlacementChanged(step.now);
  anti_entropy.OnPlacementChanged(step);
  DoubtHomes();
  transfer.OnPlacementChanged(step, before);
  motion.OnPlacementChanged(step);
  coordinator.OnPlacementChanged(step);
  ranges.OnPlacementChanged(step);
}

// Clears may_have_lost once the node has compared all its slots. The flag must survive further
// restarts until then, so it is in the control image.
void NodeParts::NoticeComplete(const NodeStep& step) {
  if (!context.catch_up.TakeNews() || !context.catch_up.may_have_lost()) return;
  if (!HasComparedAll(context)) return;
  context.catch_up.SetComplete();
  context.replica.ForgetSetAside();
  control_dirty = true;
  step.effects->log.push_back({LogLevel::kNotice,
                               "compared with the other replicas: this node has its lost writes "
                               "again, and its answers count"});
}

void NodeParts::NoteLost(const NodeStep& step) {
  context.catch_up.Lose();
  context.leases.Forget(step.now);
  control_dirty = true;
  anti_entropy.CompareAll(step);
}

void NodeParts::PassOnChanges(const NodeStep& step) {
  for (KeyChange& change : context.replica.TakeChanges()) {
    reporter.Note(step, change);
    follower.Note(step, context.self(), std::move(change));
  }
  context.replica.set_notes_changes(reporter.has_followers() || follower.active());
}

void NodeParts::Finish(const NodeStep& step) {
  if (context.replica.HasNews()) {
    context.replica.MendLostPages();
    strict.OnDamage(step);
    replica_log.LogSalvaged(step);
    if (replica_log.LogSetAside(step) && membership.ready()) NoteLost(step);
    siblings.TellNews(step, &replica_log);
  }
  AdoptState(step);
  while (sites.HasReady()) {
    for (ClientOp& op : sites.TakeReady()) Dispatch(step, std::move(op));
  }
  if (context.local_writes.TakeWroteLeftOver()) handoff.NoteLeftOver(step.now);
  NoticeComplete(step);
  if (membership.ready()) {
    duty.Finish(step);
    if (context.ring_clock.Jumped(step.now)) prober.AskClocks(step);
  }
  do {
    if (context.waits.HasWork()) ResumeParked(step);
    if (context.holds.TakeAbandoned() && membership.ready()) anti_entropy.OnPause(step);
    if (Serves()) coordinator.FinishWaits(step);
  } while (context.waits.HasPosted());
  if (!context.key_questions.empty()) {
    ranges.ServeQuestions(step, [&](uint64_t client, ReadOperation&& read) {
      coordinator.Start(step, client, std::move(read));
    });
  }
  if (context.replica.is_cache()) {
    cache.Finish(step);
    if (duty.HasLeft()) cache.ReturnLeases(step);
    if (cache.TakeTurnover()) coordinator.ForgetCompared();
    context.replica.MakeRoom(&step.effects->evicted);
  }
  if (sites.is_in_use()) {
    sites.Collect(step);
    if (sites.TakeDirty()) control_dirty = true;
  }
  if (context.replica.notes_changes()) PassOnChanges(step);
  Births* births = context.replica.births();
  if (births->NeedsMore(step.now.wall_ms)) {
    births->Extend(step.now.wall_ms);
    control_dirty = true;
  }
  if (membership.TakeDirty()) {
    control_dirty = true;
    context.undecided_until_us =
        membership.HasOpenBallot() ? step.now.mono_us + context.timeouts.ReplicaUs() : 0;
  }
  if (strict.TakeDirty()) control_dirty = true;
  if (context.users.TakeDirty()) control_dirty = true;
  context.counters.states_refused = membership.refused_states();
  context.counters.foreign_rings = membership.sightings().foreign_rings();
  context.counters.may_have_lost = context.catch_up.may_have_lost() ? 1 : 0;
  if (control_dirty) step.effects->control = EncodedControl();
  control_dirty = false;
}

}  // namespace cartwheel
