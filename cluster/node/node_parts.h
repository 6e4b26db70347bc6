// NodeParts holds the parts of one node, and routes each input and message to its part. Only
// node*.cc include it. node.cc has the interface and the control image, node_dispatch.cc the
// inputs, and node_finish.cc the end of every step.
#pragma once

#include <algorithm>
#include <functional>
#include <string>
#include <utility>

#include "cluster/backup/backup_reader.h"
#include "cluster/backup/backup_source.h"
#include "cluster/cache/cache_watch.h"
#include "cluster/cache/refill.h"
#include "cluster/changes/step_reader.h"
#include "cluster/health/disk_watch.h"
#include "cluster/health/health_watch.h"
#include "cluster/membership/membership.h"
#include "cluster/messages/messages.h"
#include "cluster/node/full_context.h"
#include "cluster/node/node.h"
#include "cluster/node/node_siblings.h"
#include "cluster/node/prober.h"
#include "cluster/node/replica_log.h"
#include "cluster/node/settings_guard.h"
#include "cluster/programs/shared/inquiry.h"
#include "cluster/programs/votes/voter.h"
#include "cluster/quorum/ranges/range_coordinator.h"
#include "cluster/quorum/replica_service.h"
#include "cluster/quorum/writes/batch_minter.h"
#include "cluster/rebalance/motion.h"
#include "cluster/rebalance/transfer.h"
#include "cluster/repair/anti_entropy.h"
#include "cluster/repair/handoff.h"
#include "cluster/repair/reaper.h"
#include "cluster/replica/expiry_sweep.h"
#include "cluster/replica/field_sweep.h"
#include "cluster/replica/flush_sweep.h"
#include "cluster/replica/scrub.h"
#include "cluster/replica/value_census.h"
#include "cluster/requests/coordinator.h"
#include "cluster/requests/home_duty.h"
#include "cluster/requests/script_survey.h"
#include "cluster/requests/sync_survey.h"
#include "cluster/search/ring_search.h"
#include "cluster/sites/pacer.h"
#include "cluster/sites/sites.h"
#include "cluster/strict/databases.h"
#include "cluster/strict/switch/early_requests.h"
#include "cluster/tracking/change_follower.h"
#include "cluster/tracking/change_reporter.h"

namespace cartwheel {

struct NodeParts {
  // `returns`: the node was started before.
  NodeParts(NodeOptions options, StorageEngine* engine, Births births, bool returns)
      : context(std::move(options), engine, births),
        membership(context.options, &context.random, &context.clock),
        service(&context),
        coordinator(&context),
        duty(&context, &coordinator, returns),
        ranges(&context),
        survey(&context),
        syncs(&context),
        disk_watch(&context),
        handoff(&context),
        reaper(&context, &handoff),
        anti_entropy(&context),
        strict(&context, &membership, {&coordinator, &anti_entropy, &flushes}),
        sites(&context, {&membership, &service, &coordinator, &handoff, &strict}),
        backup_source(&context, &anti_entropy, &strict),
        backups(&context, &backup_source),
        transfer(&context),
        motion(&context, &membership, &transfer, &coordinator.hand_over(), &strict),
        reporter(&context),
        follower(&context),
        cache(&context),
        refill(&context),
        prober(&context, &membership, &context.tools),
        outages(&context, &strict),
        health(&context, &outages),
        replica_log(&context.replica),
        expiry(&context.replica, context.options.stopwatch, context.on_probe()),
        fields(&context.replica, context.options.stopwatch),
        flushes(&context.replica, context.options.stopwatch),
        census(&context.replica, context.options.stopwatch),
        scrub(&context.replica, &context.counters, context.options.stopwatch) {}

  void Dispatch(const NodeStep& step, ClientOp&& op);
  void Dispatch(const NodeStep& step, const FrameReceived& frame);
  void Dispatch(const NodeStep& step, const Tick&);
  void Dispatch(const NodeStep& step, const Ending&);
  void Dispatch(const NodeStep& step, const MemoryReady& ready);
  void Dispatch(const NodeStep& step, const LinkUp& link);
  void Dispatch(const NodeStep& step, const LinkLost& link);

  // The data messages, one overload each.
  void On(const NodeStep& step, NodeId from, const StrictMessage auto& m) {
    strict.On(step, from, m);
  }
  void On(const NodeStep& step, NodeId from, const SiteMessage auto& m) { sites.On(step, from, m); }
  void On(const NodeStep& step, NodeId from, const SiteWrites& m) {
    pacer.OnParcel(step, from, [&] { sites.On(step, from, m); });
  }
  void On(const NodeStep& step, NodeId from, const Publish& m) {
    context.audience.OnPublish(step, from, m);
  }
  void On(const NodeStep& step, NodeId from, const RelayMessage auto& m) {
    context.audience.On(step, from, m);
  }
  void On(const NodeStep& step, NodeId from, const DeliveryMessage auto& m) {
    context.audience.deliveries().On(step, from, m);
  }
  void On(const NodeStep& step, NodeId from, const AudienceUpdate& m) {
    context.audience.OnUpdate(step, from, m);
  }
  void On(const NodeStep& step, NodeId from, const AudienceHeard& m) {
    context.audience.OnHeard(step, from, m);
  }
  void On(const NodeStep& step, NodeId from, const UsersPush& m) {
    context.users.OnPush(step, from, m);
  }
  void On(const NodeStep& step, NodeId from, const UsersHeard& m) {
    context.users.OnHeard(step, from, m);
  }
  void On(const NodeStep& step, NodeId, const ExpiredNotice& m) {
    context.expired_events.OnNotice(step, m);
  }
  void On(const NodeStep& step, NodeId from, const FollowRequest&) {
    reporter.OnRequest(step, from);
    context.replica.set_notes_changes(true);
  }
  void On(const NodeStep& step, NodeId from, const ChangeReport& m) {
    follower.OnReport(step, from, m);
  }
  void On(const NodeStep& step, NodeId from, const MissesRequest& m) {
    cache.OnRequest(step, from, m);
  }
  void On(const NodeStep& step, NodeId from, const MissesResponse& m) {
    if (cache.OnResponse(step, from, m)) NoteLost(step);
  }
  void On(const NodeStep& step, NodeId from, const LeaseRequest& m) {
    context.grants.OnRequest(step, from, m);
  }
  void On(const NodeStep& step, NodeId from, const LeaseResponse& m) {
    context.leases.OnResponse(step, from, m);
  }
  void On(const NodeStep&, NodeId from, const LeaseReturn& m) { context.grants.OnReturn(from, m); }
  void On(const NodeStep& step, NodeId from, const RevokeRequest& m) {
    step.Respond(from,
                 RevokeResponse{m.request, m.holder, context.grants.Revoke(step.now, m.holder)});
  }
  void On(const NodeStep& step, NodeId from, const RevokeResponse& m) {
    coordinator.OnRevokeResponse(step, from, m);
  }
  void On(const NodeStep&, NodeId, const UsesNotice& m) { context.key_uses.OnNotice(m); }
  void On(const NodeStep& step, NodeId from, const ReadRequest& m) {
    service.OnRead(step, from, m);
  }
  void On(const NodeStep& step, NodeId from, const SameRequest& m) {
    AnswerSameRequest(&context, &service, step, from, m);
  }
  void On(const NodeStep& step, NodeId from, const ValuesRequest& m) {
    AnswerValuesRequest(&context, &service, step, from, m);
  }
  void On(const NodeStep& step, NodeId from, const ValuesResponse& m) {
    coordinator.reads().OnValuesResponse(step, from, m);
  }
  void On(const NodeStep& step, NodeId from, const SameResponse& m) {
    coordinator.reads().OnSameResponse(step, from, m);
  }
  void On(const NodeStep& step, NodeId from, const PartsRequest& m) {
    context.offers.OnRequest(step, from, m);
  }
  void On(const NodeStep& step, NodeId from, const PartsResponse& m) {
    context.pulls.OnResponse(step, from, m, std::bind_front(&NodeParts::DispatchAgain, this));
  }
  void On(const NodeStep& step, NodeId from, const FrameSegment& m) {
    context.segment_receiver.OnSegment(step, from, m,
                                       std::bind_front(&NodeParts::DispatchAgain, this));
  }
  void On(const NodeStep& step, NodeId from, const SegmentHeard& m) {
    context.segments.OnHeard(step, from, m);
  }
  void On(const NodeStep& step, NodeId from, const LongTurnNotice& m) {
    context.long_turns.On(step, from, m);
  }
  void On(const NodeStep& step, NodeId from, const LongTurnHeard& m) {
    context.long_turns.On(step, from, m);
  }
  void On(const NodeStep& step, NodeId from, const LargeAnswer& m) {
    if (!refill.OnResponse(step, from, m)) coordinator.OnLargeAnswer(step, from, m);
  }
  void On(const NodeStep& step, NodeId from, const CompareRequest& m) {
    service.OnCompare(step, from, m);
  }
  void On(const NodeStep& step, NodeId from, const MintRequest& m) {
    service.OnMint(step, from, m);
  }
  void On(const NodeStep& step, NodeId from, const MintsRequest& m) {
    AnswerMintsRequest(&context, &service, step, from, m);
  }
  void On(const NodeStep& step, NodeId from, const MintsResponse& m) {
    coordinator.OnMintsResponse(step, from, m);
  }
  void On(const NodeStep& step, NodeId from, const MergeRequest& m) {
    if (m.synced && context.forgetting.IsOldCopy(from)) return;
    if (service.OnMerge(step, from, m)) anti_entropy.OnMerged(step, from, m);
  }
  void On(const NodeStep& step, NodeId from, const ScanRequest& m) {
    ranges.OnScanRequest(step, from, m);
  }
  void On(const NodeStep& step, NodeId from, const CountRequest& m) {
    ranges.answers().OnRequest(step, from, m);
  }
  void On(const NodeStep& step, NodeId from, const BatchRequest& m) {
    coordinator.OnBatchRequest(step, from, m);
  }
  void On(const NodeStep& step, NodeId from, const ProgramRequest& m) {
    coordinator.OnProgramRequest(step, from, m);
  }
  void On(const NodeStep& step, NodeId from, const ConfirmRequest& m) {
    service.OnConfirm(step, from, m);
  }
  void On(const NodeStep& step, NodeId from, const WritesRequest& m) {
    if (service.OnWrites(step, from, m)) coordinator.keeper().KeepAll(from, m.pops, step.now);
  }
  void On(const NodeStep& step, NodeId from, const AcrossMessage auto& m) {
    coordinator.across().On(step, from, m);
  }
  void On(const NodeStep& step, NodeId from, const VoteRequest& m) {
    if (m.transaction.id != 0) return coordinator.across().On(step, from, m, &voter);
    if (voter.OnRequest(step, from, m)) coordinator.keeper().KeepAll(from, m.pops, step.now);
  }
  void On(const NodeStep& step, NodeId from, const VoteResponse& m) {
    coordinator.OnVoteResponse(step, from, m);
  }
  void On(const NodeStep& step, NodeId from, const HandedRound& m) {
    const std::string names = voter.OnHandedRound(step, from, m);
    if (!names.empty()) coordinator.Testify(step, m.inquirer, names);
  }
  void On(const NodeStep& step, NodeId from, const PopsSettled& m) {
    if (!context.waits.Ready(step, from, m, {.in_sender_line = true})) return;
    coordinator.keeper().OnPopsSettled(m);
  }
  void On(const NodeStep& step, NodeId from, const SilenceRequest& m) {
    coordinator.keeper().OnSilenceRequest(step, from, m);
  }
  void On(const NodeStep& step, NodeId, const SilenceResponse& m) {
    coordinator.keeper().OnSilenceResponse(m, step.now);
  }
  void On(const NodeStep& step, NodeId from, const InquiryRequest& m) {
    AnswerInquiry(&context, step, from, m);
    HandOnRounds(&context, step, from, m.names);
  }
  void On(const NodeStep& step, NodeId from, const InquiryResponse& m) {
    coordinator.OnInquiryResponse(step, from, m);
  }
  void On(const NodeStep& step, NodeId from, const TicketWake& m) {
    coordinator.waiting_clients().OnTicketWake(step, from, m);
  }
  void On(const NodeStep& step, NodeId from, const TicketReturn& m) {
    coordinator.tickets().GiveUp(step, {from, m.ticket});
  }
  void On(const NodeStep& step, NodeId from, const TicketsRequest& m) {
    coordinator.tickets().OnRequest(step, from, m);
  }
  void On(const NodeStep& step, NodeId from, const TicketsResponse& m) {
    coordinator.waiting_clients().OnTicketsResponse(step, from, m);
  }
  void On(const NodeStep& step, NodeId from, const ScriptsRequest& m) {
    survey.OnRequest(step, from, m);
  }
  void On(const NodeStep& step, NodeId from, const ScriptsResponse& m) {
    survey.OnResponse(step, from, m);
  }
  void On(const NodeStep& step, NodeId from, const SyncRequest& m) {
    if (disk_watch.OnRequest(m)) syncs.OnRequest(step, from, m);
  }
  void On(const NodeStep& step, NodeId from, const SyncResponse& m) {
    disk_watch.OnResponse(from, m);
    syncs.OnResponse(step, from, m);
  }
  void On(const NodeStep& step, NodeId from, const DutyNotice& m) { duty.OnNotice(step, from, m); }
  void On(const NodeStep&, NodeId from, const DutyHeard& m) { duty.OnHeard(from, m); }
  void On(const NodeStep& step, NodeId from, const ReadResponse& m) {
    if (!refill.OnResponse(step, from, m)) coordinator.OnReadResponse(step, from, m);
  }
  void On(const NodeStep& step, NodeId from, const MintResponse& m) {
    coordinator.OnMintResponse(step, from, m);
  }
  void On(const NodeStep& step, NodeId from, const MergeResponse& m) {
    if (handoff.OnMergeResponse(from, m) || anti_entropy.OnMergeResponse(step, m)) return;
    if (sites.is_in_use() && sites.OnMergeResponse(step, from, m)) return;
    coordinator.OnMergeResponse(step, from, m);
  }
  void On(const NodeStep& step, NodeId from, const ConfirmResponse& m) {
    coordinator.OnConfirmResponse(step, from, m);
  }
  void On(const NodeStep& step, NodeId from, const BatchResponse& m) {
    coordinator.OnBatchResponse(step, from, m);
  }
  void On(const NodeStep& step, NodeId from, ProgramResponse& m) {
    coordinator.OnProgramResponse(step, from, std::move(m));
  }
  void On(const NodeStep& step, NodeId from, const ScanResponse& m) {
    if (!refill.OnResponse(step, from, m)) ranges.OnScanResponse(step, from, m);
  }
  void On(const NodeStep& step, NodeId from, const CountResponse& m) {
    if (!refill.OnResponse(step, from, m)) ranges.OnCountResponse(step, from, m);
  }
  void On(const NodeStep& step, NodeId from, const Ping& m) {
    if (!IsFar(from)) {
      duty.OnPing(from, m);
      context.full_disks.Note(from, m.full);
    }
    context.forgetting.OnPing(step.now, from, m, step.effects);
    context.tools.OnPing(m, step.now.wall_ms);
    membership.SetRelease(step.now, from, m.release);
    if (context.liveness.WantsPingBack(from, step.now.mono_us)) {
      step.Request(from, prober.MakePing(step.now));
    }
    const auto wall_ms = static_cast<uint64_t>(step.now.own_wall_ms());
    step.Respond(from, Pong{.request = m.request,
                            .wall_ms = wall_ms,
                            .stamp = context.StampOf(step.now),
                            .off_duty = context.homes.IsOffDuty(context.self()),
                            .release = context.options.release,
                            .vitals = health.Own(),
                            .time = prober.TellTime(step.now),
                            .forgotten_ms = context.forgetting.ToTell(from),
                            .repaired_w = settings_guard.RepairedW()});
  }
  void On(const NodeStep& step, NodeId from, const Pong& m) {
    const bool is_far = IsFar(from);
    if (!is_far) duty.OnPong(step, from, m);
    membership.SetRelease(step.now, from, m.release);
    context.forgetting.OnPong(step.now, from, m, step.effects);
    settings_guard.OnPong(step, from, m);
    prober.OnPong(step, from, m);
    health.OnPong(from, m.vitals);
    context.audience.OnPong(from);
    context.users.LookSoon();
    if (is_far) return;
    coordinator.hearsay().OnPong(step, from, m);
    ranges.answers().OnPong(step, from, m);
    // A node that has just started is about to be a home again. It should have its hints by then.
    if (m.off_duty && membership.ready()) handoff.OnAlive(from, step.now);
  }
  void On(const NodeStep& step, NodeId from, const ReachRequest& m) {
    coordinator.hearsay().OnRequest(step, from, m);
  }
  void On(const NodeStep& step, NodeId from, const ReachResponse& m) {
    coordinator.hearsay().OnResponse(step, from, m);
  }
  void On(const NodeStep& step, NodeId from, const HoldsRequest& m) {
    service.OnHolds(step, from, m);
  }
  void On(const NodeStep& step, NodeId from, const LeavesRequest& m) {
    service.OnLeaves(step, from, m);
  }
  void On(const NodeStep& step, NodeId from, const ReapRequest& m) {
    reaper.OnRequest(step, from, m);
    if (context.forgetting.TakeDirty(step.now)) control_dirty = true;
  }
  void On(const NodeStep& step, NodeId from, const ReapResponse& m) {
    reaper.OnResponse(step, from, m);
    if (context.forgetting.TakeDirty(step.now)) control_dirty = true;
  }
  void On(const NodeStep& step, NodeId from, const ReapCommit& m) {
    reaper.OnCommit(step, from, m);
    if (context.forgetting.TakeDirty(step.now)) control_dirty = true;
  }
  void On(const NodeStep& step, NodeId from, const HoldsResponse& m) {
    handoff.OnHoldsResponse(step, from, m);
  }
  void On(const NodeStep&, NodeId from, const LeavesResponse& m) {
    handoff.OnLeavesResponse(from, m);
  }
  void On(const NodeStep& step, NodeId from, const TreeRequest& m) {
    anti_entropy.OnTreeRequest(step, from, m);
  }
  void On(const NodeStep& step, NodeId from, const TreeResponse& m) {
    anti_entropy.OnTreeResponse(step, from, m);
  }
  void On(const NodeStep& step, NodeId from, const FetchRequest& m) {
    anti_entropy.OnFetchRequest(step, from, m);
  }
  void On(const NodeStep& step, NodeId from, const BackupRequest& m) {
    if (const auto response = backup_source.Answer(step, from, m)) {
      step.Respond(from, *response, backup_source.SequenceOfAnswer(m));
    }
  }
  void On(const NodeStep& step, NodeId from, const BackupResponse& m) {
    backups.OnResponse(step, from, m);
  }
  void On(const NodeStep& step, NodeId from, const StepRequest& m);
  void On(const NodeStep& step, NodeId from, const StepResponse& m) { steps.On(step, from, m); }
  void On(const NodeStep& step, NodeId from, const TransferRequest& m) {
    transfer.OnRequest(step, from, m);
  }
  void On(const NodeStep& step, NodeId from, const TransferResponse& m) {
    transfer.OnResponse(step, from, m);
  }
  void On(const NodeStep& step, NodeId from, const MotionReport& m) {
    motion.OnReport(step, from, m);
  }
  void On(const NodeStep& step, NodeId from, const MatchesRequest& m) { search.On(step, from, m); }
  void On(const NodeStep& step, NodeId from, const MatchesResponse& m) { search.On(step, from, m); }
  void On(const NodeStep&, NodeId, const IndexesNotice& m) { search.On(m); }

  // Whether the node is a member of another site.
  bool IsFar(NodeId node) const { return context.links.IsFar(node); }
  // Tells membership whether this node has data: it never gives up a ring of one that holds data.
  void NoteData() {
    if (membership.state().members.size() > 1) return;
    membership.SetHasData(context.replica.disk().stats().records > 0);
  }
  // Whether the node has left the ring and holds nothing. Until its process ends, it still
  // coordinates its clients' operations.
  bool OnlyCoordinates() const { return membership.removed() && context.ring.has_value(); }
  bool Serves() const { return membership.ready() || OnlyCoordinates(); }
  // `returns`: the node is starting, and was started before.
  void ApplyOptions(const Now& now, bool returns);
  void NoticePause(const NodeStep& step);
  void DoubtHomes();
  void Probe(const NodeStep& step);
  void AdoptState(const NodeStep& step);
  const ClusterState& AdoptView();
  void FollowSolitude(const Now& now);
  void MoveCache(const NodeStep& step, const Ring* before);
  void MovePlacement(const NodeStep& step, uint64_t before);
  std::string EncodedControl();
  // These handle the frame of the step. `may`: its sender may say that.
  void DispatchData(const NodeStep& step, NodeId from, bool may);
  void OnUnknown(const NodeStep& step, NodeId from, bool may);
  // The same for a message that has waited.
  void DispatchAgain(const NodeStep& step, NodeId from);
  void ResumeParked(const NodeStep& step);
  void NoticeComplete(const NodeStep& step);
  // This node has lost keys. It fetches them from the other replicas.
  void NoteLost(const NodeStep& step);
  void PassOnChanges(const NodeStep& step);
  void Finish(const NodeStep& step);
  // Runs and sends what the steps of this turn have collected.
  void RunCollected(const NodeStep& step);
  void RunSearches(const NodeStep& step);

  FullContext context;
  NodeSiblings siblings{&context};
  Membership membership;
  ReplicaService service;
  Voter voter{&context, &service};
  Coordinator coordinator;
  HomeDuty duty;
  RangeCoordinator ranges;
  ScriptSurvey survey;
  SyncSurvey syncs;
  DiskWatch disk_watch;
  Handoff handoff;
  Reaper reaper;
  AntiEntropy anti_entropy;
  strict::EarlyRequests early;
  strict::Databases strict;
  sites::Pacer pacer{context.options.stopwatch};
  sites::Sites sites;
  BackupSource backup_source;
  BackupReader backups;
  StepSource step_source{&context, &anti_entropy, &strict};
  StepReader steps{&context, &step_source, std::bind_front(&sites::Sites::BehindMs, &sites)};
  Transfer transfer;
  Motion motion;
  ChangeReporter reporter;
  ChangeFollower follower;
  CacheWatch cache;
  Refill refill;
  Prober prober;
  OutageWatch outages;
  HealthWatch health;
  ReplicaLog replica_log;
  ExpirySweep expiry;
  FieldSweep fields;
  FlushSweep flushes;
  ValueCensus census;
  Scrub scrub;
  RingSearch search{&context, &strict};
  SettingsGuard settings_guard{&context, &membership, &anti_entropy};

  // With named sites: the adopted state, and the view of this node's site.
  ClusterState with_sites;
  ClusterState view;
  uint64_t adopted_ring = 0;
  uint64_t adopted_epoch = 0;
  uint64_t adopted_placement = 0;
  int64_t last_step_us = 0;
  bool control_dirty = true;
};

}  // namespace cartwheel
