// Sites is the seam of cluster/sites/ (docs/internals/sites.md). The node gives it the messages of
// other sites, and shows it the clients' operations. In a ring of one site it does nothing.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "cluster/sites/drain.h"
#include "cluster/sites/fences.h"
#include "cluster/sites/held_answers.h"
#include "cluster/sites/home/caller.h"
#include "cluster/sites/home/gateway.h"
#include "cluster/sites/link/link.h"
#include "cluster/sites/link/question.h"
#include "cluster/sites/planned_stop.h"
#include "cluster/sites/progress_exchange.h"
#include "cluster/sites/receiver.h"

namespace cartwheel::sites {

class Sites final : public OtherSites {
 public:
  // All of these outlive this.
  struct Uses {
    Membership* membership;
    ReplicaService* service;
    Coordinator* coordinator;
    const Handoff* handoff;
    strict::Databases* strict;
  };
  Sites(NodeContext* context, const Uses& uses);
  Sites(const Sites&) = delete;
  Sites& operator=(const Sites&) = delete;

  // While this is false, the node need call only OnState, Start and On.
  bool is_in_use() const { return is_in_use_; }

  // Its part of the control image. Only a node that was started before calls Restore.
  bool Restore(std::string_view durable) { return progress_.Restore(durable); }
  std::string Durable() const { return progress_.Durable(); }
  bool TakeDirty() { return progress_.TakeDirty(); }

  // --- clients
  // Returns true if it has taken the operation, and will answer it.
  bool Take(const NodeStep& step, ClientOp* op);
  void Start(const NodeStep& step, uint64_t client, SitesOperation operation);
  // The node must begin these operations now, as if they had just arrived.
  std::vector<ClientOp> TakeReady() { return std::exchange(ready_, {}); }
  bool HasReady() const { return !ready_.empty(); }
  // Takes the answers that must wait, or go to another site. Call it before the driver sees any.
  void Collect(const NodeStep& step);
  // Whether the database's commands may go as runs, which Take does not see.
  bool AllowsRuns(uint32_t db) const { return Serves() && !leaves_ && !caller_.Takes(db); }
  // False until a new or emptied site has the ring's data.
  bool Serves() const { return !joins_ && !losses_.loads(); }
  // Whether an empty copy alone could answer a peer's client, before that peer knows of the loss.
  bool WithholdsCopies() const { return losses_.loads() && context_->ring->r() == 1; }
  // Empty if clients should use this site.
  std::string WhyNotReady() const;

  // Whether a sweep may delete the ended collection. Another site may have extended its life.
  bool MayDelete(const EndedKey& ended) const;

  // --- peers
  void OnState(const NodeStep& step);
  void OnHeard(NodeId from) { fences_.OnHeard(from); }
  void OnPeerLost(const NodeStep& step, NodeId peer);
  bool OnMergeResponse(const NodeStep& step, NodeId from, const MergeResponse& response) {
    return receiver_.OnMergeResponse(step, from, response);
  }
  void On(const NodeStep& step, NodeId from, const SiteWrites& m);
  void On(const NodeStep& step, NodeId from, const SiteFull& m);
  void On(const NodeStep& step, NodeId from, const SiteStored& m);
  void On(const NodeStep& step, NodeId from, const SiteQuestion& m);
  void On(const NodeStep& step, NodeId from, const SiteAnswer& m);
  void On(const NodeStep& step, NodeId from, const SiteMarks& m);
  void On(const NodeStep& step, NodeId from, const SiteProgress& m) {
    progress_.OnReport(step, from, m);
  }
  void On(const NodeStep& step, NodeId from, const SitesRequest& m) {
    held_.OnRequest(step, from, m);
  }
  void On(const NodeStep& step, NodeId from, const SitesResponse& m) {
    held_.OnResponse(step, from, m);
  }
  void On(const NodeStep& step, NodeId from, const BirthRequest& m) {
    step.Respond(from, BirthResponse{m.request, context_->replica.births()->last()});
  }
  void On(const NodeStep& /*step*/, NodeId from, const BirthResponse& m) {
    fences_.OnBirth(from, m);
  }
  void On(const NodeStep& step, NodeId from, const HomeCall& m) {
    is_in_use_ = true;
    gateway_.OnCall(step, from, m);
  }
  void On(const NodeStep& step, NodeId /*from*/, const HomeAnswer& m) { caller_.OnAnswer(step, m); }
  void On(const NodeStep& step, NodeId from, const HomeRenewal& m) {
    gateway_.OnRenewal(step, from, m);
  }
  void On(const NodeStep& step, NodeId from, const DrainReport& m) {
    drain_.OnReport(step, from, m);
  }
  void On(const NodeStep& step, NodeId from, const StopNotice& m);
  void On(const NodeStep& /*step*/, NodeId from, const StopHeard& m) {
    if (stop_) stop_->OnHeard(from, m);
  }

  // The process is about to end.
  void OnEnding(const NodeStep& step);
  bool MayEnd() const { return !stop_ || stop_->IsOver(); }

  void Tick(const NodeStep& step);
  int64_t NextDeadline() const;

  std::vector<SiteReport> Reports(const Now& now) const;
  // This site has all writes of the others that are older.
  int64_t BehindMs(const Now& now) const;

 private:
  void Send(int64_t mono_us, const Rope& writes, uint16_t first_slot) override;
  bool HasSent(int64_t mono_us) const override;
  Set Absent() const override { return fences_.Absent(); }
  bool IsUnknownTo(Set sites, const CausalContext& context) const override {
    return fences_.IsUnknownTo(sites, context);
  }

  Link* LinkOf(NodeId member);
  void SayIfFull(const NodeStep& step, NodeId to, uint64_t request) const;
  bool Refuses(const NodeStep& step, const ClientOp& op) const;
  void Look(const NodeStep& step);
  void LogChanges(const NodeStep& step, Link* link) const;
  void MoveWaitingClients(const NodeStep& step);
  bool HasEarnedVote() const;

  NodeContext* context_;
  Uses uses_;
  Compressor compressor_;
  Links links_;
  std::vector<ClientOp> ready_;
  Receiver receiver_{context_, uses_.service, &compressor_};
  Answerer answerer_{context_, &compressor_};
  Fences fences_{context_};
  Losses losses_{context_, &links_};
  ProgressExchange progress_{context_, &links_, &losses_, uses_.strict};
  HeldAnswers held_{context_, &links_, uses_.strict};
  Gateway gateway_{context_, &ready_};
  Caller caller_{context_, &links_, &ready_};
  Drain drain_{
      context_,
      {uses_.membership, uses_.coordinator, uses_.handoff, uses_.strict, &caller_, &links_}};
  std::optional<PlannedStop> stop_;
  std::vector<NodeId> members_;  // of the last state
  bool is_in_use_ = false;
  bool joins_ = false;
  bool leaves_ = false;
  int64_t look_us_ = 0;
};

}  // namespace cartwheel::sites
