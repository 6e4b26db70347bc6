// Coordinator runs the reads, writes and programs of this node's clients (Dynamo, section 5). It
// also runs the programs of the slots whose home is this node. It has no state of its own. It
// connects the classes that do the work, and routes each event to the class of the operation's
// stage.
//
//   operations/  the operations in flight, and their deadlines
//   reads/       R answers, and read repair
//   writes/      minting, and W copies
//   programs/    the way of a program to its home, and of its answer back
//   home/        which programs run here, and when this node is a home
//   rounds/      how programs run here
//   votes/       a peer's vote on a round, and voids
//   across/      transactions over several slots
//   in_place/    commands that run without an operation of their own; runs.h hands them out
//   waiting/      clients that wait for keys
#pragma once

#include <cstdint>
#include <utility>

#include "cluster/api/client_op.h"
#include "cluster/messages/messages.h"
#include "cluster/programs/across/across.h"
#include "cluster/programs/forwarding/forwarder.h"
#include "cluster/programs/forwarding/inquiries.h"
#include "cluster/programs/forwarding/peer_programs.h"
#include "cluster/programs/forwarding/program_table.h"
#include "cluster/programs/home/home.h"
#include "cluster/programs/home/indirect_probe.h"
#include "cluster/programs/home/ticket_service.h"
#include "cluster/programs/rounds/round_driver.h"
#include "cluster/programs/shared/hand_over.h"
#include "cluster/programs/waiting/waiting_clients.h"
#include "cluster/quorum/operations/operation_table.h"
#include "cluster/quorum/reads/reads.h"
#include "cluster/quorum/writes/write_batches.h"
#include "cluster/quorum/writes/writes.h"
#include "cluster/requests/runs.h"
#include "cluster/shared/node_context.h"

namespace cartwheel {

class Coordinator {
 public:
  explicit Coordinator(NodeContext* context) : context_(context) {}
  Coordinator(const Coordinator&) = delete;
  Coordinator& operator=(const Coordinator&) = delete;

  void Start(const NodeStep& step, uint64_t client, ReadOperation&& operation) {
    reads_.Start(step, client, operation);
  }
  void Start(const NodeStep& step, uint64_t client, PutOperation&& operation) {
    reads_.batches().SendBefore(step, operation.key);
    writes_.Start(step, client, std::move(operation));
  }
  void Start(const NodeStep& step, uint64_t client, DeleteOperation&& operation) {
    reads_.batches().SendBefore(step, operation.key);
    if (!context_->WantsMajority(context_->SlotOf(operation.key), context_->WOf(operation.w)))
      return writes_.Start(step, client, std::move(operation));
    batches_.SendAll(step);
    forwarder_.Start(step, client, std::move(operation));
  }
  void Start(const NodeStep& step, uint64_t client, ProgramOperation&& operation) {
    if (runs_.Place() == RunPlace::kHere && runs_.TryRunHere(step, client, operation)) return;
    reads_.batches().SendBefore(step, operation.key);
    batches_.SendAll(step);
    IsAcross(operation.call) ? across_.Start(step, client, std::move(operation))
                             : forwarder_.Start(step, client, std::move(operation));
  }
  void Start(const NodeStep&, uint64_t, EndWaitOperation&& operation) {
    clients_.EndWait(operation);
  }
  // If this node is the home of the ended collection, deletes it. No client waits for the answer.
  void DeleteEnded(const NodeStep& step, const EndedKey& ended);
  void RemoveExpiredFields(const NodeStep& step, const Key& key);

  // Prefetches the operation, because an answer to this request comes next.
  void LookAhead(uint64_t request) const {
    operations_.LookAhead(request);
    programs_.LookAhead(request);
  }
  void OnReadResponse(const NodeStep& step, NodeId from, const ReadResponse& response);
  void OnLargeAnswer(const NodeStep& step, NodeId from, const LargeAnswer& answer);
  void OnMintResponse(const NodeStep& step, NodeId from, const MintResponse& response);
  void OnMintsResponse(const NodeStep& step, NodeId from, const MintsResponse& response) {
    puts_.OnResponse(step, from, response);
  }
  void OnMergeResponse(const NodeStep& step, NodeId from, const MergeResponse& response);
  void OnRevokeResponse(const NodeStep& step, NodeId from, const RevokeResponse& response);
  void OnConfirmResponse(const NodeStep& step, NodeId from, const ConfirmResponse& response);
  void OnVoteResponse(const NodeStep& step, NodeId from, const VoteResponse& response);
  void OnProgramRequest(const NodeStep& step, NodeId from, const ProgramRequest& request) {
    peer_programs_.OnRequest(step, from, request);
  }
  void OnProgramResponse(const NodeStep& step, NodeId from, ProgramResponse&& response) {
    batches_.OnResponse(step, from, std::move(response), 0);
  }
  void OnBatchRequest(const NodeStep& step, NodeId from, const BatchRequest& request) {
    peer_programs_.OnRequest(step, from, request);
  }
  void OnBatchResponse(const NodeStep& step, NodeId from, const BatchResponse& response) {
    batches_.OnResponse(step, from, response, 0);
  }
  void OnInquiryResponse(const NodeStep& step, NodeId from, const InquiryResponse& response) {
    inquiries_.OnResponse(step, from, response);
  }
  // Tells an inquirer, which may be this node, what this node now knows of these programs.
  void Testify(const NodeStep& step, NodeId inquirer, std::string_view names);
  void OnMemoryReady(const NodeStep& step, uint64_t id);

  // The peer will not answer its open requests.
  void OnPeerLost(const NodeStep& step, NodeId peer);
  // Operations in flight continue under the new placement.
  void OnPlacementChanged(const NodeStep& step);
  // A peer has returned, or the ring has changed: earlier comparisons no longer count.
  void ForgetCompared() { repair_.ForgetCompared(); }

  // The node passes some messages directly to these classes.
  Across& across() { return across_; }
  Reads& reads() { return reads_; }
  Runs& runs() { return runs_; }
  WaitingClients& waiting_clients() { return clients_; }
  TicketService& tickets() { return tickets_; }
  IndirectProbe& hearsay() { return hearsay_; }
  PopKeeper& keeper() { return keeper_; }
  // Keys may have been flushed, so clients that wait for any change of a key must look again.
  void NoteFlushes() { waker_.NoteFlushes(); }
  // Runs at the end of a step. Sends the programs that have waited for the peers' verdict on a
  // home, those of woken clients, and those of clients with something new to try.
  void FinishWaits(const NodeStep& step);

  // Begins the batches and rounds that this turn has collected.
  void EndTurn(const NodeStep& step) {
    const bool follow_rounds = lines_.TakeFollowersDue();
    if (programs_.TakeFollowersDue() || follow_rounds) peer_programs_.PassOnHeld(step);
    puts_.SendAll(step);
    batches_.SendAll(step);
    across_.EndTurn(step);
    home_.EndTurn(step);
  }
  bool HasCollected() const {
    return home_.HasCollected() || batches_.HasUnsent() || puts_.HasUnsent() ||
           across_.HasCollected() || programs_.are_followers_due() || lines_.are_followers_due();
  }

  // For HomeDuty. Between Hold and GoOn, this node's rounds take no programs. New programs wait.
  void Hold(const NodeStep& step);
  void GoOn(const NodeStep& step);
  // Sends back the programs of the rounds up to `last` that have not run, if `home` is their home.
  void YieldRoundsTo(const NodeStep& step, NodeId home, uint64_t last);
  // Whether a write, program or round in the slot of this database is under way.
  bool HasWorkIn(const NodeStep& step, uint32_t db);
  // Whether a round of any slot has yet to run on keys of the database.
  bool HasRoundsIn(uint32_t db);
  bool HasRounds() const { return !lines_.empty() || !gates_.empty(); }
  // Whether a peer's program that this node has passed on still lacks its answer.
  bool ServesPeers() const { return peer_programs_.ServesPeers(); }
  const HandOver& hand_over() const { return hand_over_; }

  void Tick(const NodeStep& step);
  // This node was paused for `us`. Every operation keeps the time that it had left.
  void Forgive(int64_t us);
  // When the next Tick is due, in mono_us; INT64_MAX when nothing is in flight.
  int64_t NextDeadline() const;

 private:
  void AfterRead(const NodeStep& step, Operation* op, ReadProgress progress);
  void CheckWrite(const NodeStep& step, Operation* op);
  void FollowPlacement(const NodeStep& step, Operation* op);
  void OnDue(const NodeStep& step, Operation* op);
  void OnDue(const NodeStep& step, ForwardedProgram* program);
  void OnDoubt(const NodeStep& step, ForwardedProgram* program, int64_t late_us);
  void OnHedge(const NodeStep& step, Operation* op);
  void OnTimeout(const NodeStep& step, Operation* op);
  void OnFinal(const NodeStep& step, Operation* op);
  void OnKeysFreed(const NodeStep& step, uint64_t id);
  void SendWake(const NodeStep& step, const TicketId& ticket);

  // Each of these calls only those before it. The one exception is the ProgramBatches of
  // RoundAnswers.
  NodeContext* context_;
  Timetable timetable_{context_};
  OperationTable operations_{context_, &timetable_};
  ProgramTable programs_{context_, &timetable_};

  ReadQuorum quorum_{context_, &operations_};
  ReadRepair repair_{context_};
  Storing storing_{context_, &operations_};
  Minting minting_{context_, &operations_, &storing_};
  WriteBatches puts_{context_, &operations_, &minting_, &storing_};
  Writes writes_{context_, &operations_, &quorum_, &minting_, &puts_};
  Reads reads_{context_, &operations_, &quorum_, &repair_, &writes_};

  RoundLines lines_{context_, &operations_};
  HandOver hand_over_{context_, &operations_, &lines_};
  IndirectProbe hearsay_{context_};

  WaitTasks tasks_;
  WaitingRoom room_;
  Gates gates_;
  ClientWaker waker_{context_, &operations_, &hand_over_, &room_, &gates_, &tasks_};
  WaitingClients clients_{context_, &room_, &tasks_};
  LostPops lost_pops_{context_};
  PopKeeper keeper_{context_, &lost_pops_};

  RoundAnswers answers_{context_, &operations_, &lines_, &keeper_, &tasks_, &batches_};
  Confirmation confirmation_{context_, &operations_, &quorum_, &repair_, &answers_};
  Slices slices_{context_, &operations_, &lines_, &hand_over_, &answers_};
  RoundWriter writer_{context_, &operations_, &lines_, &storing_, &keeper_};
  Runner in_place_{context_};
  RoundRunner runner_{context_, &operations_, &lines_,  &answers_,
                      &slices_, &waker_,      &writer_, &in_place_};
  Votes votes_{context_, &operations_, &writer_, &storing_, &answers_, &keeper_};
  RoundDriver driver_{context_, &operations_, &lines_, &gates_,   &confirmation_, &runner_,
                      &slices_, &writer_,     &votes_, &storing_, &answers_};
  Home home_{context_, &operations_, &lines_, &gates_, &answers_, &driver_};
  Across across_{context_, {&operations_, &lines_, &hand_over_, &answers_, &votes_, &driver_}};
  BatchHome batch_home_{context_, &operations_, &lines_, &waker_, &home_};
  TicketService tickets_{context_, &room_, &gates_, &tasks_, &waker_, &home_};

  Forwarder forwarder_{context_,     &programs_, &hand_over_, &answers_,
                       &batch_home_, &clients_,  &lost_pops_, &keeper_};
  ProgramBatches batches_{context_,    &timetable_, &programs_,
                          &hand_over_, &forwarder_, &batch_home_};
  PeerPrograms peer_programs_{context_,  &programs_, &lines_,      &hand_over_,
                              &hearsay_, &answers_,  &batch_home_, &forwarder_};
  Inquiries inquiries_{context_, &programs_, &clients_, &lost_pops_, &forwarder_, &batches_};
  Runs runs_{context_,
             {&hand_over_, &lines_, &waker_, &in_place_, &reads_, &writes_, &puts_, &forwarder_,
              &batches_}};
};

}  // namespace cartwheel
