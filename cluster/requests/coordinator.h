// Coordinator runs the reads, writes and programs of this node's clients through their quorums
// (Dynamo, section 5). It is also the home of the slots whose first live node is this one. It owns
// the operations in flight, with their asked nodes, deadlines and clients. ReadOp and WriteOp count
// the quorums. Replica holds the local copies.
#pragma once

#include <absl/container/btree_map.h>
#include <absl/container/flat_hash_map.h>
#include <absl/container/flat_hash_set.h>
#include <absl/container/inlined_vector.h>

#include <algorithm>
#include <cstdint>
#include <deque>
#include <memory>
#include <span>
#include <type_traits>
#include <utility>
#include <vector>

#include "base/check.h"
#include "cluster/api/client_op.h"
#include "cluster/cache/cache_op.h"
#include "cluster/context/node_context.h"
#include "cluster/messages/messages.h"
#include "cluster/requests/operations/asked.h"
#include "cluster/requests/programs/inquiry.h"
#include "cluster/requests/reads/compared_versions.h"
#include "cluster/requests/reads/read_op.h"
#include "cluster/requests/rounds/round.h"
#include "cluster/requests/waiting/gate.h"
#include "cluster/requests/waiting/lost_pops.h"
#include "cluster/requests/waiting/pop_keeper.h"
#include "cluster/requests/waiting/sleepers.h"
#include "cluster/requests/waiting/waiting_room.h"
#include "cluster/requests/writes/write_op.h"

namespace cartwheel {

class Coordinator {
 public:
  explicit Coordinator(NodeContext* context) : context_(context) {}

  void Start(const Turn& turn, uint64_t client, ReadOperation&& operation);
  void Start(const Turn& turn, uint64_t client, PutOperation&& operation);
  void Start(const Turn& turn, uint64_t client, DeleteOperation&& operation);
  void Start(const Turn& turn, uint64_t client, ProgramOperation&& operation);
  void Start(const Turn& turn, uint64_t client, EndWaitOperation&& operation);
  void DeleteEnded(const Turn& turn, const EndedKey& ended);

  void OnProgramRequest(const Turn& turn, NodeId from, const ProgramRequest& request);
  void OnReadResponse(const Turn& turn, NodeId from, const ReadResponse& response);
  void OnLargeAnswer(const Turn& turn, NodeId from, const LargeAnswer& answer);
  void OnMintResponse(const Turn& turn, NodeId from, const MintResponse& response);
  void OnMergeResponse(const Turn& turn, NodeId from, const MergeResponse& response);
  void OnConfirmResponse(const Turn& turn, NodeId from, const ConfirmResponse& response);
  void OnInquiryResponse(const Turn& turn, NodeId from, const InquiryResponse& response);
  // `after`: the storage sequence that the client's answer must wait for.
  void OnProgramResponse(const Turn& turn, NodeId from, ProgramResponse&& response,
                         uint64_t after = 0);

  // Clients that wait for keys.
  void OnTicketCall(const Turn& turn, NodeId from, const TicketCall& call);
  void OnTicketReturn(const Turn& turn, NodeId from, const TicketReturn& ticket);
  void OnTicketsRequest(const Turn& turn, NodeId from, const TicketsRequest& request);
  void OnTicketsResponse(const Turn& turn, NodeId from, const TicketsResponse& response);
  // Ends each step: called clients, and clients with something new to try, send their programs.
  void FinishWaits(const Turn& turn);
  // Some slots may have other homes now.
  void RenewSoon() { renews_soon_ = true; }
  // Keys may have been flushed, so clients that wait for any change of a key must look again.
  void NoteFlushes();
  // The process ends, and so do all waits.
  void EndWaits(const Turn& turn);
  PopKeeper& keeper() { return keeper_; }

  // With NodeOptions::has_turns: begins the rounds that this turn has collected.
  void EndTurn(const Turn& turn);
  // Prefetches the operation, because an answer to this request comes next.
  void LookAhead(uint64_t request) const;
  bool HasCollected() const { return !gathering_.empty(); }
  void OnMemoryReady(const Turn& turn, uint64_t id);

  // The peer will not answer its open requests.
  void OnPeerLost(const Turn& turn, NodeId peer);
  // Operations in flight continue under the new placement.
  void OnPlacementChanged(const Turn& turn);
  // While reads switch: whether all rounds that began here before the switch have ended.
  bool HasHandedOver() const;

  // For HomeDuty. Between Hold and GoOn no round takes programs here, so new programs wait.
  void Hold(const Turn& turn) {
    holds_ = true;
    OpenAllGates(turn);
  }
  void GoOn(const Turn& turn);
  bool HasRounds() const { return !lines_.empty() || !gates_.empty(); }
  // The number of the latest round. They count up.
  uint64_t last_round() const { return last_round_; }
  // Whether a round numbered up to `last` is under way in a slot whose home is now `home`.
  bool HasRoundFor(NodeId home, uint64_t last) const;
  // Whether a peer's program that this node has passed on still lacks its answer.
  bool ServesPeers() const;
  // A peer has returned, or the ring has changed: earlier comparisons no longer count.
  void ForgetCompared() { compared_.Forget(); }

  // If the tick is late, answers may lie unread in the sockets. The tick then first widens the
  // deadlines that are due, and suspects no peer.
  void Tick(const Turn& turn);
  // This node was paused for `us`. Every operation keeps the time that it had left.
  void Forgive(int64_t us);
  // When the next Tick is due, in mono_us; INT64_MAX when nothing is in flight.
  int64_t NextDeadline() const;

 private:
  class Slices;
  enum class Stage : uint8_t {
    kFree,
    kCollecting,  // a round that waits until the one before it has run
    kReading,
    kWarming,  // an operation that needs memory for a large value
    kSliced,   // a round whose program runs in slices, or a write that waits for one
    kMinting,
    kStoring,
    kForwarded,  // a program that its home runs
    kAnswering,  // a round without writes, which waits for the writes of earlier rounds
  };
  enum class What : uint8_t {
    kRead,
    kPut,
    kDelete,
    kProgram,  // of a client, or of a peer that took this node for the home
    kRound,    // programs that run here
  };

  static constexpr int64_t kNever = INT64_MAX;
  // One operation in flight.
  struct Operation {
    uint64_t id = 0;  // generation << kIndexBits | index: also the request id on the bus
    Stage stage = Stage::kFree;
    What what = What::kRead;
    bool answered = false;
    bool explain = false;
    bool sloppy = false;     // fallbacks made up its quorum
    bool fresh = false;      // Minted::fresh
    bool cleared = false;    // the old home has refused the program, so this node must run it
    bool parked = false;     // a program that is with no home at the moment
    uint8_t passed = 0;      // nodes that passed the program on, or were skipped
    bool when_full = false;  // no node has room, and this program needs none
    uint8_t r = 0;
    uint8_t w = 0;
    uint64_t client = 0;  // for a program from `peer`: the peer's request id
    NodeId peer = 0;
    uint64_t serial = 0;     // they count up
    uint64_t name = 0;       // ProgramRequest::name
    uint64_t puts_back = 0;  // the name of a lost pop
    NodeId hint_for = 0;     // for a round on a fallback: the replica that it stands in for
    int64_t started_us = 0;
    int64_t forgiven_us = 0;  // how long this node was paused since then
    // Deadlines in mono_us: when to ask the next replica, when to give up on the nodes of this
    // step, and when to give up the operation.
    int64_t hedge_us = kNever;
    int64_t timeout_us = kNever;
    int64_t final_us = kNever;
    // When to ask the silent nodes of this step once more. kNever: that has happened.
    int64_t again_us = kNever;
    // From this time on the minter refuses the write, so the coordinator may ask another node.
    int64_t refused_us = kNever;
    int64_t transfer_us = 0;  // extra time for a large value
    size_t asked_before = 0;  // how many of `asked` belong to the first try
    bool widened = false;     // a late tick has extended the timeout
    bool warm = false;        // there is memory for the large value that it reads or makes
    uint64_t after = 0;       // the storage sequence of what we saw or wrote here
    uint64_t placement = 0;   // the latest that an answer named, or ProgramRequest::placement
    std::unique_ptr<CacheOp> cache;  // if NodeContext::SharesCache
    Key key;
    Position position;
    absl::InlinedVector<Asked, 4> asked;  // in this step
    absl::InlinedVector<NodeId, 4> failed;
    TicketId ticket;  // of a program whose client may wait
    uint64_t since = 0;
    Bytes call;  // of a program, which uses none of the fields below
    ReadOp read;
    std::vector<ReplicaAnswer> replicas;  // with explain
    WriteOp write;
    NewVersion version;
    std::unique_ptr<Round> round;  // reused by the next operation
    CausalContext put_context;     // the context in a put's answer
    Rope delta;                    // the minter's delta, encoded

    // Resets a finished operation in place, and releases what it held.
    void Clear();
  };
  static constexpr int kIndexBits = 24;
  static constexpr size_t kRecentPrograms = 4096;
  static constexpr size_t kMostInRound = 1024;
  static constexpr size_t kMostGathered = 128;  // in a round of several slots: others wait
  // A program that moves more bytes gets a round of its own.
  static constexpr size_t kMostSharedBytes = 64 << 10;
  static constexpr int kMostPassed = 3;  // how many nodes may pass a program on
  // At this bound the node refuses peers' programs. server/ bounds the operations of clients.
  static constexpr size_t kMaxInFlight = 32768;

  // Operations in flight (coordinator.cc).
  Operation* Allocate(const Turn& turn, What what, Key&& key);
  Operation* AllocateAt(const Turn& turn, What what, const Position& position);
  static size_t IndexOf(uint64_t id) { return id & ((uint64_t{1} << kIndexBits) - 1); }
  Operation* Find(uint64_t id);
  void Free(Operation* op);
  // Gives the operation a new id, so that it ignores answers to its earlier requests.
  void Renumber(Operation* op);
  // Whether the operation has met a later placement. It then waits until this node knows that
  // placement, because its quorum must follow it.
  bool IsHeld(const Operation& op) const { return op.placement > context_->placement(); }
  void EnterStep(const Turn& turn, Operation* op, Stage stage);
  // Call this after the operation's deadlines have changed.
  void Schedule(const Operation& op);
  KeyRef Ref(const Operation& op) const {
    return {op.position, op.key.db, op.key.bytes, op.hint_for};
  }
  View ViewOf(const Turn& turn, const Operation& op) const {
    return context_->ViewOf(op.key.db, turn.now);
  }
  bool Replicates(const Operation& op, NodeId node) const {
    return context_->Replicates(op.position.slot, node);
  }
  // Returns the next node to ask in this step, never `except`, or 0 if all were asked. With
  // `self_first`, this node comes first if it is a replica. Then come the live replicas, the live
  // fallbacks, and last the replicas that seem down.
  NodeId NextCandidate(const Operation& op, bool self_first, NodeId except = 0) const;
  // The same for a read.
  NodeId NextReader(const Operation& op) const;
  static bool WasAsked(const Operation& op, NodeId node);
  static void MarkFailed(Operation* op, NodeId node);
  static bool HasFailed(const Operation& op, NodeId node) {
    return std::find(op.failed.begin(), op.failed.end(), node) != op.failed.end();
  }
  void OnDue(const Turn& turn, Operation* op);
  void Doubt(const Turn& turn, NodeId node);
  bool Widen(const Turn& turn, Operation* op, int64_t late_us);
  void OnTimeout(const Turn& turn, Operation* op);
  void OnFinal(const Turn& turn, Operation* op);
  // Answers the client with one of the types of Answer::result. For a peer's program it sends
  // nothing: the peer finds out by itself.
  template <typename T>
  void Reply(const Turn& turn, Operation* op, uint64_t after, T&& result);
  void FinishNoQuorum(const Turn& turn, Operation* op, char which);

  // Reading (coordinator_read.cc). A function that ends an operation also frees `op`.
  bool TryReadAlone(const Turn& turn, uint64_t client, const ReadOperation& operation);
  void BeginReading(const Turn& turn, Operation* op);
  void HedgeRead(const Turn& turn, Operation* op);
  bool AskNextReplica(const Turn& turn, Operation* op);
  void SendRead(const Turn& turn, const Operation& op, const Asked& asked) const;
  void SendQuestion(const Turn& turn, const Operation& op, NodeId node) const;
  bool ReadsAgain(const Turn& turn, Operation* op);
  void ReadLocally(const Turn& turn, Operation* op);
  void CountBehind(Operation* op);
  void ReadKept(const Turn& turn, Operation* op);
  void AddReply(const Turn& turn, Operation* op, NodeId node, bool behind, uint64_t hash,
                Object&& object);
  bool SeeksVouchers(const Turn& turn, Operation* op);
  void CheckRead(const Turn& turn, Operation* op);
  void FinishRead(const Turn& turn, Operation* op);
  void ShareUses(const Turn& turn, const Operation& op);
  void AnswerRead(const Turn& turn, Operation* op);
  void RepairReplied(const Turn& turn, Operation* op);
  void CompareUnasked(const Turn& turn, const KeyRef& key, uint64_t hash, NodeId holder,
                      const Operation* op);

  // Writing (coordinator_mint.cc, coordinator_store.cc).
  bool TryPutAlone(const Turn& turn, uint64_t client, PutOperation* operation);
  void DeleteAfterRead(const Turn& turn, Operation* op);
  void BeginMinting(const Turn& turn, Operation* op);
  void TryFirstMinter(const Turn& turn, Operation* op);
  void TryNextMinter(const Turn& turn, Operation* op);
  void MintHere(const Turn& turn, Operation* op, const KeyRef& key);
  int64_t GrantTime(const Turn& turn, Operation* op, NodeId minter, bool hedged);
  void HedgeMint(const Turn& turn, Operation* op);
  void RefuseWrite(const Turn& turn, Operation* op, const Status& refusal);
  void MintAgain(const Turn& turn, Operation* op);
  void OnMinted(const Turn& turn, Operation* op, Minted&& minted, const Asked& minter);
  void Spread(const Turn& turn, Operation* op, const Asked& minter, Object&& here);
  void SendDelta(const Turn& turn, Operation* op, NodeId to, NodeId hint_for);
  void RequestMerge(const Turn& turn, const Operation& op, const Asked& asked) const;
  void StoreAgain(const Turn& turn, Operation* op);
  bool StoreHere(const Turn& turn, Operation* op, NodeId hint_for, Object&& delta);
  bool GiveToFallback(const Turn& turn, Operation* op, NodeId hint_for);
  void ReplaceLate(const Turn& turn, Operation* op, size_t asked);
  void StoreOnOthers(const Turn& turn, Operation* op);
  // Visits the operation's first slot, and its other slots if their nodes may now differ.
  template <typename Visit>
  void ForEachSlot(const Operation& op, Visit visit) const {
    visit(op.position.slot);
    if (op.what != What::kRound || op.round->settled) return;
    for (const uint16_t slot : op.round->slots) visit(slot);
  }
  bool IsQuorum(const Operation& op, std::span<const NodeId> replicas, NodeId besides) const;
  bool HasQuorum(const Operation& op, NodeId besides = 0) const;
  bool HopesForQuorum(const Operation& op) const;
  void CheckWrite(const Turn& turn, Operation* op);

  // Extends the deadlines for a large value.
  void AllowTransfer(Operation* op, size_t bytes);
  int64_t StepUs(const Operation& op) const {
    return context_->ReplicaTimeoutUs() + op.transfer_us;
  }

  // Programs on their way to their home (coordinator_program.cc).
  // The programs of this node's clients for one slot. They go to one home at a time, so that they
  // run in order.
  struct Lane {
    NodeId home = 0;
    uint32_t in_flight = 0;
    bool refused = false;           // the home refused one: wait until both know the same ring
    std::vector<uint64_t> waiting;  // until nothing is in flight
  };
  Operation* AllocateProgram(const Turn& turn, uint64_t client, ProgramOperation&& operation);
  void PassOn(const Turn& turn, Operation* op);
  void Park(const Turn& turn, Operation* op, bool refused);
  void SendProgram(const Turn& turn, Operation* op, NodeId node);
  void LeaveLane(const Turn& turn, uint16_t slot);
  void PassOnHeld(const Turn& turn, Operation* op);
  void RunForPeer(const Turn& turn, Operation* op);
  void ResumeLane(const Turn& turn, uint16_t slot);
  template <typename T>
  void FinishProgram(const Turn& turn, Operation* op, uint64_t after, T&& result) {
    const bool in_lane = op->peer == 0 && !op->parked;
    const uint16_t slot = op->position.slot;
    Reply(turn, op, after, std::forward<T>(result));
    Free(op);
    if (in_lane) LeaveLane(turn, slot);
  }
  // How long a node waits for a program that it has passed on.
  int64_t ProgramLifeUs(size_t bytes) const {
    return 2 * (context_->ReplicaTimeoutUs() + NodeContext::TransferUs(bytes));
  }
  // Returns false if the peer's request came before. So a program that arrives twice runs once.
  bool RememberProgram(NodeId from, uint64_t request);

  // Programs whose home is silent (coordinator_inquiry.cc).
  void Inquire(const Turn& turn, NodeId home, bool is_lost);
  void TickInquiries(const Turn& turn);
  void Conclude(const Turn& turn, const Inquiry& inquiry);
  void ProbeHome(const Turn& turn, Operation* op);
  bool HasSilentHome(const Operation& op, int64_t at_us) const;
  void NoteLost(const Turn& turn, const Operation& op);
  bool PutsBackIfGone(const Turn& turn, const Operation& op, std::string_view reply);

  // The home of a slot (coordinator_home.cc), and its rounds (coordinator_round.cc).
  // The rounds of one slot, in the order in which they run and are answered.
  struct Line {
    absl::InlinedVector<Operation*, 2> rounds;
    Operation* asking = nullptr;  // its keys are being confirmed
    Operation* open = nullptr;    // it takes more programs
  };
  void RunHere(const Turn& turn, uint16_t slot, uint8_t r, uint8_t w, Round::Entry&& entry);
  bool Join(const Turn& turn, Operation* op, uint16_t slot, Round::Entry&& entry);
  Operation* AddRound(const Turn& turn, uint16_t slot, uint8_t r, uint8_t w);
  // Puts the round in the slot's line, behind the first `place` others.
  static void EnterLine(Line* line, size_t place, uint16_t slot, Operation* op);
  Operation* GatheringFor(const Turn& turn, uint16_t slot, uint8_t r, uint8_t w);
  void Ask(const Turn& turn, Operation* op);
  void AskNext(const Turn& turn, uint16_t slot);
  void Absorb(Operation* op);
  bool MayAsk(const Operation& op) const;
  // Whether an earlier round of its slots has that flag, and W nodes do not hold its writes yet.
  bool FollowsUnstored(const Operation& op, bool Round::*flag) const;
  // Whether one of the round's programs would delay the programs of other slots.
  static bool IsUneven(const Round& round) {
    return round.slots.size() > 1 &&
           (round.largest > kMostSharedBytes || !round.has_copies || round.IsLong());
  }
  void Split(const Turn& turn, Operation* op);
  void NoteKeys(const Turn& turn, Operation* op);
  Result<VersionHead> HeadHere(const KeyRef& key, const Operation& op);
  void SayUnderWay(const Turn& turn, const Round& round, size_t bytes);
  bool RunInline(const Turn& turn, Round* round, Round::Entry* entry);
  void RunRound(const Turn& turn, Operation* op);
  void WarmUp(const Turn& turn, Operation* op, size_t bytes, std::span<const KeyRef> keys);
  template <typename Is>
  bool RefuseSome(const Turn& turn, Operation* op, const ProgramResponse& refusal, const Is& is);
  bool RefuseDenied(const Turn& turn, Operation* op);
  void RunAfterPause(const Turn& turn, Operation* op);
  bool LoadKeys(const Turn& turn, Operation* op, std::vector<StoredVersion>* versions);
  bool LoadLate(const Turn& turn, Operation* op, const KeyName& name,
                std::vector<StoredVersion>* versions);
  void RunLater(const Turn& turn, Operation* op, size_t first);
  uint64_t TimeOf(const Turn& turn, Round* round);
  void WriteRound(const Turn& turn, Operation* op, std::vector<StoredVersion>* versions);
  void CheckRound(const Turn& turn, Operation* op);
  void Settle(const Turn& turn, Operation* op);
  void Release(const Turn& turn, std::vector<uint64_t> rounds);
  void AnswerRound(const Turn& turn, Operation* op);
  void RefuseRound(const Turn& turn, Operation* op, const ProgramResponse& refusal);
  std::vector<uint64_t> LeaveLines(Operation* op);
  void Respond(const Turn& turn, NodeId to, ProgramResponse&& response, uint64_t after = 0);
  template <typename Is>
  bool HasRoundUpTo(uint64_t last, const Is& is) const;
  bool IsHandingOver(uint16_t slot) const;
  // Whether the round has written nothing yet.
  static bool HasNotRun(const Operation& op) {
    return op.stage == Stage::kReading || op.stage == Stage::kWarming ||
           op.stage == Stage::kCollecting || op.stage == Stage::kSliced;
  }
  bool IsForAnother(const Operation& op) const;

  // Clients that wait for keys of this home (coordinator_calls.cc).
  static constexpr int64_t kMostHeldUs = 250'000;  // an answer's longest wait for called clients
  bool Overtakes(const Round::Entry& entry) const;
  void NoteRun(const Turn& turn, Operation* op, Round::Entry* entry);
  void LetWait(const Turn& turn, Round::Entry* entry);
  void CallFor(const Turn& turn, const KeyName& key, KeyType type, size_t count, uint64_t caller);
  void CallGroups(const Turn& turn, const KeyName& key, Collection* stream);
  void Summon(const Turn& turn, const std::vector<TicketId>& tickets, bool gated, uint64_t caller);
  void Look(const Turn& turn, const Key& key, bool changed, uint64_t caller);
  bool ComesToCall(const Turn& turn, uint16_t slot, uint8_t r, uint8_t w, Round::Entry* entry);
  void OpenGate(const Turn& turn, uint16_t slot);
  void OpenIfAllCame(const Turn& turn, uint16_t slot);
  void GiveUp(const Turn& turn, const TicketId& id);
  void TakeBack(const Turn& turn, const TicketId& id, uint64_t caller);
  void Dismiss(const Round::Entry& entry);
  void LoseTickets(const Turn& turn, NodeId node);
  void EndCalls(const Turn& turn, const std::vector<uint64_t>& callers);
  void TickGates(const Turn& turn);
  void OpenAllGates(const Turn& turn);

  // This node's clients that wait (coordinator_wait.cc).
  void StartWaiter(const Turn& turn, uint64_t client, ProgramOperation&& operation);
  void TryNext(const Turn& turn, uint64_t number);
  void FallAsleep(const Turn& turn, Operation* op, const ProgramResponse& response);
  bool GoesOnWaiting(const Operation& op, char which);
  void WaitAgain(const Operation& op);
  void FinishSleeper(const Turn& turn, Sleeper* sleeper);
  void RemoveSleeper(const Turn& turn, Sleeper* sleeper);
  void ReturnTicket(const Turn& turn, NodeId home, uint64_t ticket);
  void OnCalled(const Turn& turn, NodeId home, uint64_t ticket);
  void RenewTickets(const Turn& turn);
  void SendTickets(const Turn& turn, NodeId home);

  NodeContext* context_;
  std::vector<std::unique_ptr<Operation>> operations_;
  std::vector<uint32_t> free_;
  size_t in_flight_ = 0;
  uint64_t last_serial_ = 0;
  std::vector<Inquiry> inquiries_;
  LostPops lost_pops_{context_};
  PopKeeper keeper_{context_, &lost_pops_};
  ComparedVersions compared_;
  // Each operation's earliest deadline, by index. Deadlines change far more often than they pass,
  // so they are not sorted. Tick checks all of them when the earliest may have passed.
  std::vector<int64_t> due_us_;
  int64_t next_due_us_ = kNever;  // none is earlier
  absl::flat_hash_map<uint16_t, Lane> lanes_;
  absl::flat_hash_map<uint16_t, Line> lines_;
  std::vector<uint64_t> gathering_;  // rounds that begin at the end of this turn
  bool holds_ = false;
  std::vector<uint64_t> held_;  // programs of peers that wait for GoOn
  uint64_t last_round_ = 0;
  // While reads switch: the last round that began before the switch.
  uint64_t handed_over_ = 0;
  WaitingRoom room_;
  absl::btree_map<uint16_t, Gate> gates_;
  Sleepers sleepers_;
  int64_t renew_us_ = kNever;
  bool renews_soon_ = false;
  bool ends_ = false;
  // The work of FinishWaits.
  std::vector<std::pair<NodeId, ProgramResponse>> waits_;  // answers to clients that now wait
  std::vector<TicketId> to_call_;
  std::vector<uint64_t> served_;     // rounds whose called clients are served
  std::vector<TicketId> dismissed_;  // called clients whose programs were refused
  std::vector<uint64_t> returned_;   // own tickets that are not needed
  std::vector<uint64_t> to_try_;     // sleepers that may have something to try
  // The last requests for programs that peers sent.
  absl::flat_hash_set<std::pair<NodeId, uint64_t>> recent_programs_;
  std::deque<std::pair<NodeId, uint64_t>> recent_programs_order_;
};

template <typename T>
void Coordinator::Reply(const Turn& turn, Operation* op, uint64_t after, T&& result) {
  CHECK(!op->answered);
  if (op->ticket.number != 0 && op->peer == 0) {
    RemoveSleeper(turn, sleepers_.Find(op->ticket.number >> Sleepers::kPlaceBits));
  }
  if (op->puts_back != 0) lost_pops_.OnPutBack(op->puts_back, result);
  op->answered = true;
  context_->load.Note(turn.now.mono_us - op->started_us, turn.now.mono_us);
  if (op->peer != 0 || op->client == kNobody) return;
  Answer& answer = context_->AddAnswer(turn, op->position.slot, op->sloppy ? op->w : 0);
  answer.id = op->client;
  answer.after = after;
  answer.sloppy = op->sloppy;
  answer.result.template emplace<std::decay_t<T>>(std::forward<T>(result));
}

}  // namespace cartwheel
