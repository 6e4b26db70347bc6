// Node::Parts holds the parts of one node, and routes each input and message to its part. Only
// node*.cc include it. node.cc has the interface and the control image, node_dispatch.cc the
// inputs, and node_finish.cc the end of every step.
#pragma once

#include <algorithm>
#include <string>
#include <utility>

#include "cluster/cache/cache_watch.h"
#include "cluster/context/node_context.h"
#include "cluster/membership/membership.h"
#include "cluster/messages/messages.h"
#include "cluster/node/change_follower.h"
#include "cluster/node/change_reporter.h"
#include "cluster/node/node.h"
#include "cluster/node/prober.h"
#include "cluster/node/replica_log.h"
#include "cluster/rebalance/motion.h"
#include "cluster/rebalance/transfer.h"
#include "cluster/repair/anti_entropy.h"
#include "cluster/repair/handoff.h"
#include "cluster/repair/reaper.h"
#include "cluster/replica/expiry_sweep.h"
#include "cluster/replica/flush_sweep.h"
#include "cluster/replica/scrub.h"
#include "cluster/requests/coordinator.h"
#include "cluster/requests/home/home_duty.h"
#include "cluster/requests/ranges/range_coordinator.h"
#include "cluster/requests/replica_service.h"
#include "cluster/requests/script_survey.h"

namespace cartwheel {

struct Node::Parts {
  // `returns`: the node was started before.
  Parts(NodeOptions options, StorageEngine* engine, Births births, bool returns)
      : context(std::move(options), engine, births),
        membership(context.options, &context.random, &context.clock),
        service(&context),
        coordinator(&context),
        duty(&context, &coordinator, returns),
        ranges(&context),
        survey(&context),
        handoff(&context),
        reaper(&context, &handoff),
        anti_entropy(&context),
        transfer(&context),
        motion(&context, &membership, &transfer, &coordinator.hand_over()),
        reporter(&context),
        follower(&context),
        cache(&context),
        prober(&context, &membership),
        replica_log(&context.replica),
        expiry(&context.replica),
        flushes(&context.replica),
        scrub(&context.replica, &context.counters) {}

  void Dispatch(const Turn& turn, ClientOp&& op);
  void Dispatch(const Turn& turn, const FrameReceived& frame);
  void Dispatch(const Turn& turn, const Tick&);
  void Dispatch(const Turn& turn, const Ending&);
  void Dispatch(const Turn& turn, const MemoryReady& ready);
  void Dispatch(const Turn& turn, const LinkUp& link);
  void Dispatch(const Turn& turn, const LinkLost& link);

  // The data messages, one overload each.
  void On(const Turn& turn, NodeId, const Publish& m) {
    turn.effects->published.push_back({m.sharded, std::string(m.channel), std::string(m.message)});
  }
  void On(const Turn& turn, NodeId from, const FollowRequest&) {
    reporter.OnRequest(turn, from);
    context.replica.set_notes_changes(true);
  }
  void On(const Turn& turn, NodeId from, const ChangeReport& m) {
    follower.OnReport(turn, from, m);
  }
  void On(const Turn& turn, NodeId from, const MissesRequest& m) { cache.OnRequest(turn, from, m); }
  void On(const Turn& turn, NodeId from, const MissesResponse& m) {
    if (cache.OnResponse(turn, from, m)) NoteLost(turn);
  }
  void On(const Turn& turn, NodeId from, const ReadRequest& m) { service.OnRead(turn, from, m); }
  void On(const Turn& turn, NodeId from, const LargeAnswer& m) {
    coordinator.OnLargeAnswer(turn, from, m);
  }
  void On(const Turn& turn, NodeId, const CompareRequest& m) { service.OnCompare(turn, m); }
  void On(const Turn& turn, NodeId from, const MintRequest& m) { service.OnMint(turn, from, m); }
  void On(const Turn& turn, NodeId from, const MergeRequest& m) {
    if (service.OnMerge(turn, from, m)) anti_entropy.OnMerged(turn, from, m);
  }
  void On(const Turn& turn, NodeId from, const ScanRequest& m) { service.OnScan(turn, from, m); }
  void On(const Turn& turn, NodeId from, const CountRequest& m) { service.OnCount(turn, from, m); }
  void On(const Turn& turn, NodeId from, const ProgramRequest& m) {
    coordinator.OnProgramRequest(turn, from, m);
  }
  void On(const Turn& turn, NodeId from, const ConfirmRequest& m) {
    service.OnConfirm(turn, from, m);
  }
  void On(const Turn& turn, NodeId from, const WritesRequest& m) {
    if (service.OnWrites(turn, from, m)) coordinator.keeper().KeepAll(from, m.pops, turn.now);
  }
  void On(const Turn&, NodeId, const PopsSettled& m) { coordinator.keeper().OnPopsSettled(m); }
  void On(const Turn& turn, NodeId from, const SilenceRequest& m) {
    coordinator.keeper().OnSilenceRequest(turn, from, m);
  }
  void On(const Turn& turn, NodeId, const SilenceResponse& m) {
    coordinator.keeper().OnSilenceResponse(m, turn.now);
  }
  void On(const Turn& turn, NodeId from, const InquiryRequest& m) {
    service.OnInquiry(turn, from, m);
  }
  void On(const Turn& turn, NodeId from, const InquiryResponse& m) {
    coordinator.OnInquiryResponse(turn, from, m);
  }
  void On(const Turn& turn, NodeId from, const TicketCall& m) {
    coordinator.waiting_clients().OnTicketCall(turn, from, m);
  }
  void On(const Turn& turn, NodeId from, const TicketReturn& m) {
    coordinator.tickets().GiveUp(turn, {from, m.ticket});
  }
  void On(const Turn& turn, NodeId from, const TicketsRequest& m) {
    coordinator.tickets().OnRequest(turn, from, m);
  }
  void On(const Turn& turn, NodeId from, const TicketsResponse& m) {
    coordinator.waiting_clients().OnTicketsResponse(turn, from, m);
  }
  void On(const Turn& turn, NodeId from, const ScriptsRequest& m) {
    survey.OnRequest(turn, from, m);
  }
  void On(const Turn& turn, NodeId from, const ScriptsResponse& m) {
    survey.OnResponse(turn, from, m);
  }
  void On(const Turn&, NodeId from, const DutyNotice& m) { duty.OnNotice(from, m); }
  void On(const Turn&, NodeId from, const DutyHeard& m) { duty.OnHeard(from, m); }
  void On(const Turn& turn, NodeId from, const ReadResponse& m) {
    coordinator.OnReadResponse(turn, from, m);
  }
  void On(const Turn& turn, NodeId from, const MintResponse& m) {
    coordinator.OnMintResponse(turn, from, m);
  }
  void On(const Turn& turn, NodeId from, const MergeResponse& m) {
    if (handoff.OnMergeResponse(from, m) || anti_entropy.OnMergeResponse(turn, m)) return;
    coordinator.OnMergeResponse(turn, from, m);
  }
  void On(const Turn& turn, NodeId from, const ConfirmResponse& m) {
    coordinator.OnConfirmResponse(turn, from, m);
  }
  void On(const Turn& turn, NodeId from, ProgramResponse& m) {
    coordinator.OnProgramResponse(turn, from, std::move(m));
  }
  void On(const Turn& turn, NodeId from, const ScanResponse& m) {
    ranges.OnScanResponse(turn, from, m);
  }
  void On(const Turn& turn, NodeId from, const CountResponse& m) {
    ranges.OnCountResponse(turn, from, m);
  }
  void On(const Turn& turn, NodeId from, const Ping& m) {
    duty.OnPing(from, m);
    context.full_disks.Note(from, m.full);
    const auto wall_ms = static_cast<uint64_t>(turn.now.own_wall_ms());
    turn.Respond(from, Pong{.request = m.request,
                            .wall_ms = wall_ms,
                            .stamp = context.StampOf(turn.now),
                            .off_duty = context.homes.IsOffDuty(context.self())});
  }
  void On(const Turn& turn, NodeId from, const Pong& m) {
    duty.Note(from, m.off_duty, m.stamp);
    prober.OnPong(turn, from, m);
  }
  void On(const Turn& turn, NodeId from, const HoldsRequest& m) { service.OnHolds(turn, from, m); }
  void On(const Turn& turn, NodeId from, const LeavesRequest& m) {
    service.OnLeaves(turn, from, m);
  }
  void On(const Turn& turn, NodeId from, const ReapRequest& m) { reaper.OnRequest(turn, from, m); }
  void On(const Turn& turn, NodeId from, const ReapResponse& m) {
    reaper.OnResponse(turn, from, m);
  }
  void On(const Turn& turn, NodeId from, const ReapCommit& m) { reaper.OnCommit(turn, from, m); }
  void On(const Turn& turn, NodeId from, const HoldsResponse& m) {
    handoff.OnHoldsResponse(turn, from, m);
  }
  void On(const Turn&, NodeId from, const LeavesResponse& m) { handoff.OnLeavesResponse(from, m); }
  void On(const Turn& turn, NodeId from, const TreeRequest& m) {
    anti_entropy.OnTreeRequest(turn, from, m);
  }
  void On(const Turn& turn, NodeId from, const TreeResponse& m) {
    anti_entropy.OnTreeResponse(turn, from, m);
  }
  void On(const Turn& turn, NodeId from, const FetchRequest& m) {
    anti_entropy.OnFetchRequest(turn, from, m);
  }
  void On(const Turn& turn, NodeId from, const TransferRequest& m) {
    transfer.OnRequest(turn, from, m);
  }
  void On(const Turn& turn, NodeId from, const TransferResponse& m) {
    transfer.OnResponse(turn, from, m);
  }
  void On(const Turn& turn, NodeId from, const MotionReport& m) { motion.OnReport(turn, from, m); }

  // Tells membership whether this node has data: it never gives up a ring of one that holds data.
  void NoteData() {
    if (membership.state().members.size() > 1) return;
    membership.SetHasData(context.replica.engine()->stats().records > 0);
  }
  // Whether the node has left the ring and holds nothing. Until its process ends, it still
  // coordinates its clients' operations.
  bool OnlyCoordinates() const { return membership.removed() && context.ring.has_value(); }
  bool Serves() const { return membership.ready() || OnlyCoordinates(); }
  void NoticePause(const Turn& turn);
  void Probe(const Turn& turn);
  void AdoptState(const Turn& turn);
  void MovePlacement(const Turn& turn, uint64_t before);
  std::string ControlImage();
  void NoticeComplete(const Turn& turn);
  // This node has lost keys. It fetches them from the other replicas.
  void NoteLost(const Turn& turn);
  void PassOnChanges(const Turn& turn);
  void Finish(const Turn& turn);

  NodeContext context;
  Membership membership;
  ReplicaService service;
  Coordinator coordinator;
  HomeDuty duty;
  RangeCoordinator ranges;
  ScriptSurvey survey;
  Handoff handoff;
  Reaper reaper;
  AntiEntropy anti_entropy;
  Transfer transfer;
  Motion motion;
  ChangeReporter reporter;
  ChangeFollower follower;
  CacheWatch cache;
  Prober prober;
  ReplicaLog replica_log;
  ExpirySweep expiry;
  FlushSweep flushes;
  Scrub scrub;

  uint64_t adopted_ring = 0;
  uint64_t adopted_epoch = 0;
  uint64_t adopted_placement = 0;
  int64_t last_step_us = 0;
  bool control_dirty = true;
};

}  // namespace cartwheel
