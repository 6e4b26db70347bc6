// Forwarder is the coordinator's side of a program. It sends the program to its slot's home, which
// may be this node, and the home's answer to the client. If the home refuses the program, it tries
// again or tries another node. The programs of one slot keep their order: a write that has come
// back fails if a later one has run meanwhile.
#pragma once

#include <absl/container/flat_hash_map.h>

#include <algorithm>
#include <cstdint>
#include <string_view>
#include <vector>

#include "cluster/api/client_op.h"
#include "cluster/programs/forwarding/program_table.h"
#include "cluster/programs/home/batch_home.h"
#include "cluster/programs/rounds/round_answers.h"
#include "cluster/programs/shared/hand_over.h"
#include "cluster/programs/waiting/lost_pops.h"
#include "cluster/programs/waiting/pop_keeper.h"
#include "cluster/programs/waiting/waiting_clients.h"
#include "cluster/shared/node_context.h"

namespace cartwheel {

class Forwarder {
 public:
  Forwarder(NodeContext* context, ProgramTable* programs, const HandOver* hand_over,
            RoundAnswers* answers, BatchHome* home, WaitingClients* clients, LostPops* lost_pops,
            PopKeeper* keeper)
      : context_(context),
        programs_(programs),
        hand_over_(hand_over),
        answers_(answers),
        home_(home),
        clients_(clients),
        lost_pops_(lost_pops),
        keeper_(keeper) {}

  void Start(const NodeStep& step, uint64_t client, ProgramOperation&& operation);
  // Whether the sent program may leave its home as soon as that stalls.
  bool MayFailOver(const ForwardedProgram& program) const;
  // Runs a DEL as a program. Its client gets a DeleteAnswer all the same.
  void Start(const NodeStep& step, uint64_t client, DeleteOperation&& operation);
  // Sends the next program of the client with that WaitingClient::number, if it has one.
  void TryNext(const NodeStep& step, uint64_t number);
  // Sends the program that puts back the elements of the lost pop with this name.
  void PutBack(const NodeStep& step, uint64_t name, ProgramOperation&& operation);
  // `after`: the storage sequence that the client's answer must wait for.
  void OnResponse(const NodeStep& step, NodeId from, ProgramResponse&& response,
                  uint64_t after = 0);

  // Sends the program to another node, whatever its lane says. Peers' programs have no lane.
  void SendTo(const NodeStep& step, ForwardedProgram* program, NodeId node);
  // Runs a peer's program here: this node has turned out to be its home.
  void RunForPeer(const NodeStep& step, ForwardedProgram* program);

  // --- for the commands of batches, which stand in the lanes, too
  bool HasLane(uint16_t slot) const { return !lanes_.empty() && lanes_.contains(slot); }
  // Returns false if a program for that home would have to wait.
  bool TryEnterLane(uint16_t slot, NodeId home) {
    Lane& lane = lanes_[slot];
    if (!lane.waiting.empty() || (lane.in_flight > 0 && lane.home != home)) return false;
    lane.home = home;
    ++lane.in_flight;
    return true;
  }
  // A program that has run, and that the earlier writes of its connection must not follow.
  struct Ran {
    uint64_t serial;  // 0: there is none
    uint32_t connection;
  };
  void LeaveLane(const NodeStep& step, uint32_t number, const Ran& ran = {});
  // Gives such a command its program, and returns the id. Its deadlines count from the step's time.
  uint64_t Adopt(const NodeStep& step, uint64_t client, ProgramOperation&& operation,
                 const ProgramHead& sent, NodeId home, uint64_t serial);

  // Later programs of the slot wait until the programs in flight have ended. So they keep their
  // order.
  void CloseLane(const ForwardedProgram& program) { lanes_.at(LaneOf(program)).home = 0; }
  // Moves a read in flight to the slot's second lane. There it need not wait for the writes that
  // a silent home has.
  void StepAside(const NodeStep& step, ForwardedProgram* program);
  // The pause after a refusal is over.
  void OnPauseOver(const NodeStep& step, const ForwardedProgram& program);
  // The placement has changed, so a home may refuse the programs that name the earlier one.
  void CloseLanes();
  // Sends the parked programs of all slots that have nothing in flight.
  void ResumeAll(const NodeStep& step);

  // The program's final deadline has passed.
  void OnFinal(const NodeStep& step, ForwardedProgram* program);
  // The program may have run, and its client will not get that answer.
  void NoteLost(const NodeStep& step, const ForwardedProgram& program);
  // Tells the client that the outcome is unknown.
  void FinishUnknown(const NodeStep& step, ForwardedProgram* program);

 private:
  // The programs of this node's clients for one slot. They go to one home at a time, so that they
  // run in order.
  struct Lane {
    NodeId home = 0;
    uint32_t in_flight = 0;
    bool refused = false;           // the home refused one: wait until both know the same ring
    std::vector<Ran> ran;           // while others waited
    uint64_t last_run = 0;          // the highest serial of those that ran before that
    std::vector<uint64_t> waiting;  // until nothing is in flight

    // A refusal nearly always arrives before the answers to later programs. So connections matter
    // only while a program waits.
    void Note(const Ran& one) {
      if (waiting.empty()) {
        last_run = std::max(last_run, one.serial);
      } else {
        ran.push_back(one);
      }
    }
  };

  static uint32_t LaneOf(const ForwardedProgram& program) {
    return program.head.slot + (program.is_aside ? kSlotCount : 0);
  }

  ForwardedProgram* AddOwn(const NodeStep& step, uint64_t client, ProgramOperation&& operation);
  void PassOn(const NodeStep& step, ForwardedProgram* program);
  void EnterLane(const ForwardedProgram& program, NodeId home);
  void AwaitRound(ForwardedProgram* program);
  void RunHere(const NodeStep& step, ForwardedProgram* program);
  void AwaitHome(const NodeStep& step, ForwardedProgram* program, NodeId node);
  void Park(const NodeStep& step, ForwardedProgram* program, bool refused);
  void ResumeLane(const NodeStep& step, uint32_t number);
  bool KeepsOrder(const ForwardedProgram& program) const;
  void NoteRun(const ForwardedProgram& program);
  void GiveUp(const NodeStep& step, ForwardedProgram* program);
  void Relay(const NodeStep& step, ForwardedProgram* program, ProgramResponse&& response,
             uint64_t after, bool moved_on);
  void ActOn(const NodeStep& step, ForwardedProgram* program, ProgramResponse&& response,
             uint64_t after, bool moved_on);
  bool PutsBackIfGone(const NodeStep& step, const ForwardedProgram& program,
                      std::string_view reply);
  template <typename T>
  void Finish(const NodeStep& step, ForwardedProgram* program, uint64_t after, T&& result);
  void Drop(const NodeStep& step, ForwardedProgram* program);

  NodeContext* context_;
  ProgramTable* programs_;
  const HandOver* hand_over_;
  RoundAnswers* answers_;
  BatchHome* home_;
  WaitingClients* clients_;
  LostPops* lost_pops_;
  PopKeeper* keeper_;
  absl::flat_hash_map<uint32_t, Lane> lanes_;  // by LaneOf
};

}  // namespace cartwheel
