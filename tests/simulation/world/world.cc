#include "tests/simulation/world/world.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstring>
#include <utility>

#include "base/hash.h"
#include "cluster/messages/messages.h"
#include "cluster/messages/written.h"

namespace cartwheel::sim {
namespace {

// A thread takes this long to find memory for a large value.
constexpr int64_t kWarmUpUs = 3000;
// The driver gives a stopping node this much time.
constexpr int64_t kStopTimeoutUs = 5'000'000;

// The number of an input's type in the trace hash.
template <typename Input>
constexpr uint64_t kNumberOf = 0;
template <>
constexpr uint64_t kNumberOf<Tick> = 2;
template <>
constexpr uint64_t kNumberOf<LinkUp> = 3;
template <>
constexpr uint64_t kNumberOf<LinkLost> = 4;
template <>
constexpr uint64_t kNumberOf<Ending> = 5;
template <>
constexpr uint64_t kNumberOf<MemoryReady> = 6;

constexpr size_t kTinyPartsBytes = 150;

ContextKey KeyFrom(uint64_t seed) {
  Random random(seed);
  ContextKey key;
  for (char& byte : key) byte = static_cast<char>(random.Next());
  return key;
}

}  // namespace

World::World(const WorldOptions& options, WorldObserver* observer)
    : options_(options),
      observer_(observer),
      random_(options.seed),
      network_(options.nodes + options.spares, random_.Next(), &events_, &hits_,
               {.stands_still = [this](int node) { return StandsStill(at(node)); },
                .opening = [this](int node) { return at(node).node->Opening(NowOf(node)); },
                .finds = [this](int dialler, int peer) { return Finds(dialler, peer); }}),
      parser_(ParserLimits()) {
  network_.weather().min_latency_us = options.min_latency_us;
  network_.weather().max_latency_us = options.max_latency_us;
  for (int i = 0; i < options.nodes + options.spares; ++i) {
    const auto uptime_us = static_cast<int64_t>(random_.Below(1'000'000'000'000));
    nodes_.push_back(std::make_unique<SimNode>(options.sync, uptime_us));
    SimNode& n = at(i);
    n.installed = options.release;
    NodeOptions& o = n.options;
    o.id = IdOf(i);
    o.self.id = o.id;
    o.self.host = "10.0.0." + std::to_string(i + 1);
    o.self.port = static_cast<uint16_t>(7000 + i);
    o.self.bus_port = static_cast<uint16_t>(17000 + i);
    if (options.zones > 1) o.self.zone = std::to_string(i % options.zones);
    o.settings = options.settings;
    o.strict = options.strict;
    o.read_lease_ms = options.read_lease_ms;
    if (!options.sites.empty()) o.site = SiteName(SiteOf(i));
    o.site_buffer_bytes = options.site_buffer_bytes;
    for (int other = 0; other < i; ++other) {
      if (SiteOf(other) != SiteOf(i)) network_.SetDistance(i, other, options.site_distance_us);
    }
    o.context_key = KeyFrom(options.seed);
    o.tombstone_min_age_ms = options.tombstone_min_age_ms;
    o.transfer_rate_bytes = options.transfer_rate_bytes;
    o.large_value_bytes = options.large_value_bytes;
    if (options.max_read_us > 0) o.parts_from_bytes = kTinyPartsBytes;
    o.chunks_from_bytes = options.chunks_from_bytes;
    o.programs = options.programs;
    o.stores_in_turn = options.sync != SyncPolicy::kAlways;
    o.evicts = options.evicts;
    o.mode = options.mode;
    o.shares_users = options.shares_users;
    o.at_least_once = options.at_least_once;
    // The other nodes of a cache also hold collections as images.
    n.engine.set_opens_at_write(options.evicts != Evicts::kNothing && i % 2 == 0);
    if (options.max_read_us > 0) n.engine.MakeCold(random_.Next());
    n.engine.set_put_observer([this, i](const Position& position, std::string_view image) {
      if (!IsNote(position)) observer_->OnPut(i, position, image);
    });
    n.engine.set_drop_observer([this, i](const Position& position, std::string_view image) {
      if (!IsNote(position)) observer_->OnDrop(i, position, image);
    });
    BreakEngine(i);
  }
  for (int i = 0; i < size(); ++i) {
    for (int seed = 0; seed < founders(); ++seed) at(i).options.seeds.push_back(BusAddress(seed));
  }
}

World::~World() = default;

void World::set_on_probe(const ProbeListener& on_probe) {
  if (!on_probe) return;
  for (int i = 0; i < size(); ++i) {
    CHECK(!at(i).was_started);
    at(i).options.on_probe = [this, i, on_probe](std::string_view name) {
      if (is_traced()) Trace(fmt::format("node {} reaches the probe {}", i + 1, name));
      on_probe(name);
    };
  }
}

int World::IndexOf(NodeId id) const {
  for (int i = 0; i < size(); ++i) {
    if (IdOf(i) == id) return i;
  }
  return -1;
}

std::optional<uint32_t> World::LeftOver(int node) const {
  if (!at(node).node->cluster().ready()) return std::nullopt;
  const Ring& ring = at(node).node->cluster().ring();
  for (uint32_t partition = 0; partition < ring.partition_count(); ++partition) {
    const uint16_t slot = ring.FirstSlot(partition);
    if (ring.Holds(slot, IdOf(node))) continue;
    const uint32_t end = (ring.LastSlot(partition) + 1U) * kBucketsPerSlot;
    if (at(node).engine.SumOfLeaves(slot * kBucketsPerSlot, end) != 0) return partition;
  }
  return std::nullopt;
}

void World::Start(int node) {
  SimNode& n = at(node);
  CHECK(n.node == nullptr && !n.is_gone);
  // The node's operator names the current members as seeds.
  if (!n.was_started && node >= founders()) n.options.seeds = RingAddresses();
  n.was_started = true;
  n.read_order = {};
  const bool forgotten = options_.mutant == Mutant::kControlForgotten;
  n.options.seed = random_.Next();
  n.options.release = ReleaseToStart(node);
  if (forgotten) n.options.seed = 1;
  network_.NodeUp(node);
  effects_.Clear();
  auto started = Node::Start(n.options, &n.engine, forgotten ? n.first_control : n.control,
                             NowOf(node), &effects_);
  if (!started) {
    if (!broken_) broken_ = "node " + std::to_string(node + 1) + ": " + started.error().message;
    return;
  }
  n.node = *std::move(started);
  Trace("node " + std::to_string(node + 1) + " starts");
  Note(1, static_cast<uint64_t>(node), n.incarnation, 0);
  EndTurn(node);
}

void World::StartInPlaceOf(int node, int member) {
  at(node).options.replaces = IdOf(member);
  Start(node);
}

bool World::Submit(int node, ClientOp op) {
  std::vector<ClientOp> ops;
  ops.push_back(std::move(op));
  return SubmitAll(node, std::move(ops));
}

bool World::SubmitAll(int node, std::vector<ClientOp> ops) {
  SimNode& n = at(node);
  if (n.node == nullptr) return false;
  for (const ClientOp& op : ops) Note(2, static_cast<uint64_t>(node), op.id, 0);
  // In the microsecond in which the node goes on, earlier operations may still wait.
  if (StandsStill(n) || !n.deferred.empty()) {
    for (ClientOp& op : ops) Defer(node, std::move(op));
    return true;
  }
  effects_.Clear();
  Serve(node, ops);
  EndTurn(node);
  return true;
}

void World::SubmitWave(int node, const SentRun& wave) {
  CHECK(TakesInput(node));
  Note(2, static_cast<uint64_t>(node), wave.id, 0);
  effects_.Clear();
  at(node).node->Step(NowOf(node), wave, &effects_);
  EndTurn(node);
}

void World::Serve(int node, std::span<ClientOp> ops) {
  SimNode& n = at(node);
  // A read that has ended earlier in this turn does not overlap these.
  for (const Answer& answer : effects_.answers) {
    const uint64_t id = runs_.ClientOf(answer.id);
    if (!broken_) broken_ = n.read_order.Judge(id, answer, n.options.evicts != Evicts::kNothing);
  }
  for (const ClientOp& op : ops) n.read_order.Begin(*n.node, op);
  while (!ops.empty()) {
    const size_t begun = runs_.Begin({n.node.get(), &n.engine, NowOf(node), &effects_}, ops);
    ops = ops.subspan(begun);
    if (begun > 0) continue;
    const auto* put = std::get_if<PutOperation>(&ops.front().operation);
    const bool has_context = put != nullptr && put->context.has_value();
    // The node consumes the operation, so copy the context for the observer first.
    const CausalContext given = has_context ? *put->context : CausalContext();
    observer_->OnStep(node, has_context ? &given : nullptr);
    n.node->Step(NowOf(node), std::move(ops.front()), &effects_);
    observer_->OnStep(node, nullptr);
    ops = ops.subspan(1);
  }
}

void World::RunUntil(int64_t time_us) {
  while (!events_.empty() && events_.next_us() <= time_us && !broken_) Happen(events_.Pop());
  now_us_ = std::max(now_us_, time_us);
}

bool World::RunOne() {
  if (events_.empty()) return false;
  Happen(events_.Pop());
  return true;
}

void World::Call(int64_t time_us, std::function<void()> call) {
  uint64_t slot = calls_.size();
  if (free_calls_.empty()) {
    calls_.push_back(std::move(call));
  } else {
    slot = free_calls_.back();
    free_calls_.pop_back();
    calls_[slot] = std::move(call);
  }
  events_.Push({.time_us = std::max(time_us, now_us_), .kind = EventKind::kCall, .c = slot});
}

void World::Happen(const Event& event) {
  now_us_ = event.time_us;
  ++steps_;
  const int node = static_cast<int>(event.a);
  std::optional<LinkEvent> link;
  switch (event.kind) {
    case EventKind::kDial: link = network_.Dialled(now_us_, event); break;
    case EventKind::kReset: link = network_.Reset(event); break;
    case EventKind::kDeliver: {
      auto delivery = network_.Delivered(event);
      if (delivery) Take(delivery->to, *std::move(delivery));
      return;
    }
    case EventKind::kTick: {
      SimNode& n = at(node);
      if (n.tick_generation != event.b || n.node == nullptr) return;
      n.tick_planned_us = INT64_MAX;
      if (StandsStill(n)) return;  // Resume ticks
      if (NowOf(node).mono_us < n.node->NextDeadline()) {
        PlanTick(node);
        return;
      }
      effects_.Clear();
      Feed(node, Tick{});
      EndTurn(node);
      return;
    }
    case EventKind::kSynced: {
      SimNode& n = at(node);
      if (n.incarnation != event.b || n.node == nullptr) return;
      if (now_us_ < n.syncs_hang_until_us) {
        Event later = event;
        later.time_us = std::min(n.syncs_hang_until_us, now_us_ + 50'000);
        events_.Push(later);
        return;
      }
      if (event.flag) {
        n.early_sync_planned = false;
        n.engine.MarkSynced(event.c);
      } else {
        n.sync_planned = false;
        const bool always = n.engine.policy() == SyncPolicy::kAlways;
        n.engine.MarkSynced(always ? event.c : n.engine.written());
      }
      SendStored(node);
      PlanSync(node);
      PlanEarlySync(node);
      return;
    }
    case EventKind::kResume: Resume(node); return;
    case EventKind::kCall: {
      const std::function<void()> call = std::move(calls_[event.c]);
      free_calls_.push_back(event.c);
      call();
      return;
    }
  }
  if (!link || at(link->dialler).node == nullptr) return;
  Note(3, static_cast<uint64_t>(link->dialler), static_cast<uint64_t>(link->peer), link->up);
  if (StandsStill(at(link->dialler))) {
    Defer(link->dialler, *link);
  } else {
    effects_.Clear();
    Apply(link->dialler, *link);
    EndTurn(link->dialler);
  }
}

void World::Take(int node, Delivery delivery) {
  SimNode& n = at(node);
  if (n.node == nullptr) return;
  if (StandsStill(n)) {
    Defer(node, std::move(delivery));
    return;
  }
  effects_.Clear();
  Apply(node, std::move(delivery));
  EndTurn(node);
}

void World::Defer(int node, Deferred input) { at(node).deferred.push_back(std::move(input)); }

void World::Resume(int node) {
  SimNode& n = at(node);
  if (n.node == nullptr || StandsStill(n)) return;
  if (n.paused_since_us != 0) {
    n.paused_total_us += now_us_ - n.paused_since_us;
    n.paused_since_us = 0;
    Trace("node " + std::to_string(node + 1) + " goes on");
  }
  effects_.Clear();
  // A process that wakes takes all waiting inputs in one turn. A slow one takes them one by one.
  while (!n.deferred.empty()) {
    Deferred input = std::move(n.deferred.front());
    n.deferred.pop_front();
    Apply(node, std::move(input));
    if (n.slow_us > 0) break;
  }
  Feed(node, Tick{});
  EndTurn(node);
}

std::span<const std::string_view> World::FieldsOf(std::string_view frame) {
  while (!frame.empty()) {
    const std::span<char> room = parser_.Prepare();
    const size_t part = std::min(room.size(), frame.size());
    std::memcpy(room.data(), frame.data(), part);
    parser_.Commit(part);
    frame.remove_prefix(part);
  }
  if (parser_.Next() != RequestParser::Outcome::kCommand) return {};
  return parser_.arguments();
}

Stamp World::StampOf(int node) {
  Ping opening;
  CHECK(Decode(FieldsOf(at(node).node->Opening(NowOf(node))), &opening));
  return opening.stamp;
}

void World::Apply(int node, Deferred input) {
  SimNode& n = at(node);
  if (auto* op = std::get_if<ClientOp>(&input)) return Serve(node, {op, 1});
  if (const auto* link = std::get_if<LinkEvent>(&input)) {
    if (link->up) {
      Feed(node, LinkUp{IdOf(link->peer)});
    } else {
      if (link->refused) n.node->Tell(DialRefused{NowOf(node), BusAddress(link->peer)});
      Feed(node, LinkLost{IdOf(link->peer)});
    }
    return;
  }
  Delivery& delivery = std::get<Delivery>(input);
  if (tamper_) tamper_(&delivery);
  auto fields = FieldsOf(delivery.frame);
  if (const std::string spoilt = Spoilt(fields); !spoilt.empty()) {
    delivery.frame = spoilt;
    fields = FieldsOf(delivery.frame);
  }
  if (fields.empty()) {
    if (!broken_) broken_ = "a frame that does not parse: " + delivery.frame;
    return;
  }
  const KeyPlacement& placement = at(node).node->cluster().state().settings.keys;
  // The receiver may keep a batch until it knows the sender's layout.
  if (delivery.Is(BatchRequest::kType) && IsUp(delivery.from))
    slot_watch_.Note(delivery.from, node, fields,
                     at(delivery.from).node->cluster().state().settings.keys);
  // A request from a time of tampering may be answered after that time.
  if (!slot_watch_.Note(delivery.from, node, fields, placement) && !tamper_ && !broken_) {
    broken_ = "a response names another slot than its request: " + describer_.OfFrame(fields);
  }
  if (IsIgnored(fields) || IsKeptOut(delivery)) return;
  CheckReadable(node, fields);
  if (WatchesRegister()) broken_ = register_watch_.NoteFrame(IdOf(delivery.from), fields);
  if (on_frame_) on_frame_(delivery, fields);
  Note(4, static_cast<uint64_t>(delivery.from), static_cast<uint64_t>(node),
       Hash64(delivery.frame));
  if (trace_) {
    Trace(std::to_string(delivery.from + 1) + "->" + std::to_string(node + 1) + " " +
          describer_.OfFrame(fields));
  }
  if (VoteRequest vote; delivery.Is(VoteRequest::kType) && Decode(fields, &vote) && !tamper_) {
    ForEachWritten(vote.writes, [&](const Written& write) {
      observer_->OnVote(node, delivery.from, write.key);
    });
  }
  CausalContext given;
  bool known = false;
  if (FrameType(fields) == MintRequest::kType) {
    MintRequest mint;
    if (Decode(fields, &mint) && !mint.plain) {
      auto context = DecodeContext(mint.context);
      known = context.has_value();
      if (known) given = *std::move(context);
    }
  }
  observer_->OnStep(node, known ? &given : nullptr);
  const FrameFields coming(fields.begin(), fields.end());
  n.node->LookAhead({&coming, 1});
  n.node->Step(NowOf(node), FrameReceived{IdOf(delivery.from), fields}, &effects_);
  observer_->OnStep(node, nullptr);
}

template <typename Input>
void World::Feed(int node, const Input& input) {
  Note(5, static_cast<uint64_t>(node), kNumberOf<Input>, 0);
  at(node).node->Step(NowOf(node), input, &effects_);
}

void World::FindMemory(int node, uint64_t id, bool is_cold) {
  const auto max_read_us = static_cast<uint64_t>(options_.max_read_us);
  const int64_t takes_us =
      is_cold ? 1 + static_cast<int64_t>(random_.Below(max_read_us)) : kWarmUpUs;
  Call(now_us_ + takes_us, [=, this, incarnation = at(node).incarnation] {
    if (!IsUp(node) || at(node).incarnation != incarnation) return;
    if (StandsStill(at(node))) return FindMemory(node, id, is_cold);
    effects_.Clear();
    Feed(node, MemoryReady{id});
    EndTurn(node);
  });
}

void World::End(int node) {
  if (!IsUp(node) || StandsStill(at(node))) return;
  Trace("node " + std::to_string(node + 1) + " is told to end");
  const uint64_t incarnation = at(node).incarnation;
  at(node).ends = true;
  effects_.Clear();
  Feed(node, Ending{});
  EndTurn(node);
  AwaitEnd(node, incarnation, now_us_ + kStopTimeoutUs);
}

// As in the driver, the node takes no further turn, and its last frames leave before it ends.
void World::AwaitEnd(int node, uint64_t incarnation, int64_t until_us) {
  SimNode& n = at(node);
  if (n.node == nullptr || n.incarnation != incarnation) return;
  const bool done = n.node->MayEnd() && n.waiting.empty() && n.deferred.empty();
  if (!done && now_us_ < until_us) {
    return Call(now_us_ + 1000, [=, this] { AwaitEnd(node, incarnation, until_us); });
  }
  n.busy_until_us = INT64_MAX;
  Call(now_us_ + 2 * options_.max_latency_us, [=, this] {
    if (IsUp(node) && at(node).incarnation == incarnation) Crash(node, Loss::kNothing);
  });
}

void World::Note(uint64_t what, uint64_t a, uint64_t b, uint64_t c) {
  const uint64_t words[] = {trace_hash_, static_cast<uint64_t>(now_us_), what, a, b, c};
  trace_hash_ = Hash64({reinterpret_cast<const char*>(words), sizeof(words)});
}

}  // namespace cartwheel::sim
