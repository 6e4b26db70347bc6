// World: a whole cluster in one thread. It runs real Nodes over simulated engines, clocks and a
// network. It drives them by the contract in cluster/api/effects.h. First it makes the control
// image durable, then it flushes the engine. An effect that waits for a write leaves once that
// write is stored. The world really encodes and parses frames. The seed determines everything. The
// world knows nothing of clients or of correctness. An observer gets the answers and sees every
// stored image.
#pragma once

#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "cluster/messages/transit.h"
#include "cluster/node/node.h"
#include "protocol/request_parser.h"
#include "tests/simulation/faults/fault_kind.h"
#include "tests/simulation/world/describe.h"
#include "tests/simulation/world/event_queue.h"
#include "tests/simulation/world/network.h"
#include "tests/simulation/world/read_order_watch.h"
#include "tests/simulation/world/register_watch.h"
#include "tests/simulation/world/run_sender.h"
#include "tests/simulation/world/sim_clock.h"
#include "tests/simulation/world/sim_engine.h"
#include "tests/simulation/world/slot_watch.h"

namespace cartwheel::sim {

// Deliberate bugs, which show that the checker can fail.
enum class Mutant : uint8_t {
  kNone,
  kAckBeforeStored,    // effects leave before anything is stored
  kNewestSiblingWins,  // an engine that keeps the newest sibling only
  kSiblingLost,        // a copy with several siblings loses one when it is stored, now and then
  kControlForgotten,   // a restart finds the first control image, and leaps as the first did
  kNothingRepaired,    // no comparison and no read repair arrives
  kTimesApart,         // each key that a program writes gets a time of its own
  kHalfABatch,         // a replica stores a part of a program's writes, now and then
  kNotConfirmed,       // programs run on what their home has, whatever the others know
  kNothingReported,    // a put does not hear of the earlier writes that its minter lacks
  kNobodyWoken,        // clients that wait for keys do not hear that there is something
  kLostLogUnnoticed,   // a node starts without its log, and takes its store for whole
  // Mutants of a cache.
  kEvictionUnnoted,     // a value is evicted, and its floor stays
  kTombstoneForgotten,  // the same with a tombstone
  kMissesUntold,        // a node does not learn of the writes that it has missed
  kNothingRefilled,     // a node that returns or joins finds no keys at its peers
};

// With these settings a script of 25,000 steps counts as long, yet costs little processor time.
inline constexpr ProgramSettings kSmallSlices{.inline_work = 100'000, .slice_work = 30'000};

struct WorldOptions {
  int nodes = 5;
  int spares = 0;  // nodes that may join later
  // The site of each node, spares included; empty: one site. The founders are of site 0.
  std::vector<int> sites = {};
  int64_t site_distance_us = 25'000;
  uint64_t site_buffer_bytes = NodeOptions().site_buffer_bytes;
  uint64_t seed = 1;
  ClusterSettings settings;
  int zones = 1;                   // nodes take turns
  bool changes_placement = false;  // operators switch between `equal` and `arcs`
  TogetherSet strict = {};
  uint8_t read_lease_ms = 0;
  Release release = kThisRelease;  // of all nodes, until Install
  bool shares_users = false;
  bool at_least_once = false;
  SyncPolicy sync = SyncPolicy::kEverySecond;
  int64_t min_latency_us = 100;
  int64_t max_latency_us = 1500;
  int64_t max_sync_us = 2000;        // how long a disk takes to sync
  int64_t tombstone_min_age_ms = 0;  // as in NodeOptions
  int64_t LeastTombstoneAgeUs() const {
    return (tombstone_min_age_ms != 0 ? tombstone_min_age_ms : 30'000) * 1000;
  }
  uint64_t transfer_rate_bytes = 64ULL << 20;
  size_t large_value_bytes = MemoryWanted::kLeastBytes;
  size_t chunks_from_bytes = NodeOptions().chunks_from_bytes;
  // How long a disk takes to read a cold record; 0: none is cold. Otherwise blocks are tiny, too.
  // So most collections have pages, and travel in parts.
  int64_t max_read_us = 0;
  ProgramSettings programs;
  uint32_t runs_in_four = 0;  // so many of four suitable operations go as commands of runs
  bool anti_entropy = true;   // false: no node is asked to compare, so a test sees the rest alone
  bool expects_forgeries = false;  // a node may refuse a cluster state
  Evicts evicts = Evicts::kNothing;
  RedisMode mode = RedisMode::kBoth;
  Mutant mutant = Mutant::kNone;
};

class WorldObserver {
 public:
  virtual ~WorldObserver() = default;
  virtual void OnAnswer(int node, const Answer& answer) = 0;
  // The node's process ended. Its unanswered operations never get an answer.
  virtual void OnNodeDown(int /*node*/) {}
  virtual void OnPut(int /*node*/, const Position& /*position*/, std::string_view /*image*/) {}
  // A node drops a copy for good: its own, or one that it kept for another node.
  virtual void OnDrop(int /*node*/, const Position& /*position*/, std::string_view /*image*/) {}
  // The next images that `node` stores come from this step. `given` is the context of the write
  // that the step may mint, if known.
  virtual void OnStep(int /*node*/, const CausalContext* /*given*/) {}
  // A home asks `node` to vote on a round with this key. So that node may store its dots first.
  virtual void OnVote(int /*node*/, int /*home*/, const KeyName& /*key*/) {}
  // The node gives a message to its subscribers.
  virtual void OnPublished(int /*node*/, const Published& /*published*/) {}
};

class World {
 public:
  World(const WorldOptions& options, WorldObserver* observer);
  ~World();

  static NodeId IdOf(int node) { return static_cast<NodeId>(node + 1) * 0x1111111111111111ULL; }
  int IndexOf(NodeId id) const;  // -1: none of ours

  int SiteOf(int node) const {
    return options_.sites.empty() ? 0 : options_.sites[static_cast<size_t>(node)];
  }
  static std::string SiteName(int site) { return {static_cast<char>('a' + site)}; }
  int size() const { return static_cast<int>(nodes_.size()); }
  bool has_cold_records() const { return options_.max_read_us > 0; }
  bool has_runs() const { return options_.runs_in_four > 0; }
  int founders() const { return options_.nodes; }
  const KeyPlacement& keys() const { return options_.settings.keys; }
  const ProgramSettings& programs() const { return options_.programs; }
  // Whether the node is outside the ring: it never started, or it left or was removed for good.
  bool IsOut(int node) const { return !at(node).was_started || at(node).is_gone; }
  bool IsGone(int node) const { return at(node).is_gone; }
  bool Replaces(int node, int member) const { return at(node).options.replaces == IdOf(member); }
  int64_t now_us() const { return now_us_; }
  // The time as the node sees it. The node may correct its clock by those of its peers.
  Now NowOf(int node) const {
    const Now own = at(node).clock.At(now_us_);
    return IsUp(node) ? at(node).clock.Skewed(at(node).node->Corrected(own)) : own;
  }
  // The stamp that the node would put on a request now.
  Stamp StampOf(int node);

  // Starts a node for the first time, or restarts it from its disk.
  void Start(int node);
  // Starts a spare in the place of a member that is gone.
  void StartInPlaceOf(int node, int member);
  bool IsUp(int node) const { return at(node).node != nullptr; }
  const Node& node(int node) const { return *at(node).node; }
  // Makes the node act as if one of its clients tracked keys, until the node stops.
  void Follow(int node) { at(node).node->Tell(Following{true}); }
  // CONFIG SET, with CONFIG REWRITE: the change also holds after a restart.
  void Reconfigure(int node, const std::function<void(LiveOptions*)>& change) {
    change(&at(node).options);
    at(node).node->Reconfigure(NowOf(node), at(node).options);
    PlanTick(node);
  }
  // Whether the node may have lost data, now or when it died, that its peers have not given back.
  bool MayHaveLost(int node) const {
    return IsUp(node) ? at(node).node->status().MayHaveLost() : at(node).went_with_losses;
  }
  std::string_view control(int node) const { return at(node).control; }
  const SimEngine& engine(int node) const { return at(node).engine; }
  // A partition of which the node has a copy, although by its own ring it is no replica.
  std::optional<uint32_t> LeftOver(int node) const;

  // Steps the node with a client's operation. Returns false if the node is down. The observer gets
  // the answer.
  bool Submit(int node, ClientOp op);
  // The same for several operations, which the node takes in one turn.
  bool SubmitAll(int node, std::vector<ClientOp> ops);
  // The same for a wave of a run. It needs TakesInput, because a wave cannot be deferred.
  void SubmitWave(int node, const SentRun& wave);
  bool TakesInput(int node) const { return IsUp(node) && !StandsStill(at(node)); }
  const RunSender& runs() const { return runs_; }

  // Runs all events that are due until `time_us`.
  void RunUntil(int64_t time_us);
  // Returns false if no event is left.
  bool RunOne();
  void Call(int64_t time_us, std::function<void()> call);

  // --- releases (world_releases.cc) ---
  // The node runs this release from its next start on, if that can open its directory.
  void Install(int node, const Release& release, std::optional<int64_t> upgrade_delay_ms = {});
  const Release& ReleaseOf(int node) const { return at(node).options.release; }
  // The level that a release must support to open the node's directory.
  uint32_t StoredLevel(int node) const;
  // Whether an older copy has ever replaced the node's directory.
  bool WasRestored(int node) const { return at(node).was_restored; }
  // `on_control` runs whenever a node has stored a control image.
  void set_on_control(std::function<void(int node)> on_control) {
    on_control_ = std::move(on_control);
  }

  // --- addresses (world_addresses.cc) ---
  // The node's machine vanishes without a word to its peers. The node's next start is at an address
  // that no node has had.
  void Move(int node);
  // Both processes end. Each starts next at the address of the other.
  void SwapAddresses(int a, int b);
  // At its next start, every node has the present addresses of the ring's nodes as its seeds.
  void UpdateSeeds();
  // Says which node takes a member for down, or has an outdated address of it in its state.
  std::optional<std::string> Unreached() const;

  // --- faults ---
  Network& network() { return network_; }
  SimClock& clock(int node) { return at(node).clock; }
  // Plans the node's tick again. Call it after changing the node's clock.
  void ClockChanged(int node) { PlanTick(node); }
  int64_t tombstone_min_age_us() const { return options_.LeastTombstoneAgeUs(); }
  // Copies the node's disk. A crash with Loss::kSinceCopy restores the node's directory from it.
  void CopyDisk(int node);
  // Returns the images of the copies that the node kept for others and has now lost.
  std::vector<std::string> Crash(int node, Loss loss);
  // A planned stop: tells the node to end. It ends when nobody needs it any more.
  void End(int node);
  bool Ends(int node) const { return at(node).ends; }
  // The node dies in its next turn that writes. Stage 0 is before its control image is durable.
  // Stage 1 is before it writes its batch. Stage 2 is before it sends anything.
  void CrashInCommit(int node, int stage);
  // The node never comes back. The ring's operators have to know that.
  void GoForGood(int node) { at(node).is_gone = true; }
  // Damages a record on the node's disk, if there is one. Returns its position.
  std::optional<Position> FlipRecord(int node);
  void FlipRecordAt(int node, const Position& position);
  // The node's disk has no room for new values, or has it again.
  void SetFull(int node, bool full);
  // The node evicts a record that it holds, unless it stands still.
  void Evict(int node, const Position& position);
  void Pause(int node, int64_t until_us);
  // No sync of the node ends before then. If it writes its control image, it stands still.
  void HangSyncs(int node, int64_t until_us);
  void HoldWrites(int node, WriteHold hold) { at(node).engine.set_hold(hold); }
  void ResumeAll();
  void SetSlow(int node, int64_t each_turn_us);
  // How long the node stood still or was slow since the simulation began.
  int64_t PausedUs(int node) const;

  FaultHits& hits() { return hits_; }
  // The sum over all nodes and all their lives.
  uint64_t PopsRepeated() const;
  // When a process last ended; -1: never.
  int64_t last_end_us() const { return last_end_us_; }
  // When a disk last lost something; -1: never.
  int64_t last_loss_us() const { return last_loss_us_; }
  // A hash of all that happened so far. Equal seeds give equal hashes.
  uint64_t trace_hash() const { return trace_hash_; }
  uint64_t events() const { return steps_; }
  // With false, nodes ignore requests to compare.
  void set_anti_entropy(bool on) { options_.anti_entropy = on; }
  // `tamper` sees every message just before it arrives, and may change it like a node that lies.
  void set_tamper(std::function<void(Delivery*)> tamper) { tamper_ = std::move(tamper); }
  // `on_frame` sees every message that a node is about to take.
  using OnFrame = std::function<void(const Delivery&, std::span<const std::string_view> fields)>;
  void set_on_frame(OnFrame on_frame) { on_frame_ = std::move(on_frame); }
  // `trace` hears of every arriving message and every fault. --trace and the scripts use it.
  void set_trace(std::function<void(const std::string&)> trace) { trace_ = std::move(trace); }
  // It hears the code probes of all nodes, in all their lives. Set it before the first Start.
  void set_on_probe(const ProbeListener& on_probe);
  bool is_traced() const { return trace_ != nullptr; }
  void Trace(const std::string& line) const {
    if (trace_) trace_(line);
  }
  Describer& describer() { return describer_; }
  // The first failure that no driver may ever see: a node stops, or a Start fails.
  const std::optional<std::string>& broken() const { return broken_; }

 private:
  struct Packet {
    NodeId to = 0;
    bool response = false;
    std::string frame;
  };
  struct Waiting {
    uint64_t after = 0;
    bool synced = false;
    std::variant<Packet, Answer> effect;
  };
  // An input that came while the node stood still.
  using Deferred = std::variant<Delivery, LinkEvent, ClientOp>;
  struct SimNode {
    SimNode(SyncPolicy policy, int64_t mono_offset_us) : engine(policy), clock(mono_offset_us) {}
    NodeOptions options;
    Release installed = kThisRelease;
    uint32_t level_of_peers = 0;  // Node::LevelOfPeers, also while the node is down
    SimEngine engine;
    SimClock clock;
    std::string control;
    std::string first_control;
    std::string copied_control;
    std::unique_ptr<Node> node;
    ReadOrderWatch read_order;
    std::deque<Waiting> waiting;
    std::deque<Deferred> deferred;
    uint64_t incarnation = 0;
    uint64_t tick_generation = 0;
    int64_t tick_planned_us = INT64_MAX;
    int turns_without_rest = 0;
    int64_t paused_until_us = 0;
    int64_t paused_total_us = 0;
    int64_t paused_since_us = 0;
    int64_t slow_us = 0;
    int64_t slow_since_us = 0;
    int64_t busy_until_us = 0;
    int64_t syncs_hang_until_us = 0;
    bool sync_planned = false;
    bool early_sync_planned = false;
    uint64_t refused_for_room = 0;  // by this incarnation
    std::optional<int> crash_stage;
    bool ends = false;  // the node was told to end
    bool was_started = false;
    bool is_gone = false;
    bool was_restored = false;
    bool went_with_losses = false;  // the node died with losses that were not repaired yet
  };

  SimNode& at(int node) { return *nodes_[static_cast<size_t>(node)]; }
  const SimNode& at(int node) const { return *nodes_[static_cast<size_t>(node)]; }
  bool StandsStill(const SimNode& n) const {
    return n.paused_until_us > now_us_ || n.busy_until_us > now_us_;
  }
  Address BusAddress(int node) const;
  int NodeAt(const Address& address) const;  // -1: none
  std::vector<Address> RingAddresses() const;
  AtAddress Finds(int dialler, int peer) const;
  void Happen(const Event& event);
  void Defer(int node, Deferred input);
  void Resume(int node);
  void Apply(int node, Deferred input);
  void Serve(int node, std::span<ClientOp> ops);
  void Take(int node, Delivery delivery);
  // The message as the mutant changes it, encoded. Empty if the message stays as it is.
  std::string Spoilt(std::span<const std::string_view> fields);
  template <typename Input>
  void Feed(int node, const Input& input);
  void EndTurn(int node);
  void FindMemory(int node, uint64_t id, bool is_cold);
  void AwaitEnd(int node, uint64_t incarnation, int64_t until_us);
  void BreakEngine(int node);
  // A mutant must be found by the checker that it is made for.
  bool WatchesRegister() const {
    return !broken_ && !tamper_ && !options_.expects_forgeries && options_.mutant == Mutant::kNone;
  }
  bool CrashesAt(int node, int stage) const;
  // The fields of a whole frame, valid until the next call. Empty if the frame does not parse.
  std::span<const std::string_view> FieldsOf(std::string_view frame);
  bool IsIgnored(std::span<const std::string_view> fields) const;
  Release ReleaseToStart(int node) const;
  bool IsKeptOut(const Delivery& delivery) const;
  void CheckReadable(int node, std::span<const std::string_view> fields);
  void Dispatch(int node, Packet packet);
  void SendStored(int node);
  void PlanTick(int node);
  void PlanSync(int node);
  void PlanEarlySync(int node);
  void Note(uint64_t what, uint64_t a, uint64_t b, uint64_t c);
  WorldOptions options_;
  WorldObserver* observer_;
  Random random_;
  EventQueue events_;
  FaultHits hits_;
  int64_t last_end_us_ = -1;
  int64_t last_loss_us_ = -1;
  uint64_t pops_repeated_ = 0;  // in lives that are over
  Network network_;
  RequestParser parser_;
  std::vector<std::unique_ptr<SimNode>> nodes_;
  std::vector<std::function<void()>> calls_;
  std::vector<uint64_t> free_calls_;
  Effects effects_;
  int64_t now_us_ = 0;
  uint64_t trace_hash_ = 0;
  uint64_t steps_ = 0;
  std::function<void(const std::string&)> trace_;
  std::function<void(Delivery*)> tamper_;
  std::function<void(int)> on_control_;
  OnFrame on_frame_;
  bool is_mixed_ = false;
  int moves_ = 0;
  Describer describer_;
  SlotWatch slot_watch_;
  RegisterWatch register_watch_;
  RunSender runs_{options_.runs_in_four, ~options_.seed};
  std::optional<std::string> broken_;
};

}  // namespace cartwheel::sim
