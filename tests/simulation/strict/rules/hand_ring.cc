#include "tests/simulation/strict/rules/hand_ring.h"

#include <algorithm>
#include <utility>

#include "base/check.h"
#include "tests/simulation/programs.h"

namespace cartwheel::sim {
namespace {

constexpr int64_t kHandStepMs = 5;

Address HandAddress(NodeId id) { return {"10.0.0." + std::to_string(id), 17000}; }

}  // namespace

HandRing::HandRing(size_t nodes, uint8_t replicas) {
  for (NodeId id = 1; id <= nodes; ++id) {
    NodeOptions& options = machines_.emplace_back(std::make_unique<Machine>())->options;
    options.id = options.self.id = id;
    options.self.host = HandAddress(id).host;
    options.self.port = 7000;
    options.self.bus_port = HandAddress(id).port;
    for (NodeId seed = 1; seed <= nodes; ++seed) options.seeds.push_back(HandAddress(seed));
    options.settings.partitions = 16;
    options.settings.n = replicas;
    options.settings.r = options.settings.w = replicas / 2 + 1;
    options.strict = options.settings.keys.together = {kDb, kDb};
    options.replica_timeout_ms = kTimeoutMs;
    Start(id - 1);
  }
  Run(10'000);
  CHECK(node(0).cluster().serves() && node(0).cluster().state().members.size() == nodes);
  const auto order = node(0).cluster().ring().Replicas(node(0).keys().SlotOf({kDb, {}}));
  std::ranges::sort(machines_, {}, [&order](const auto& machine) {
    const NodeId id = machine->options.id;
    return std::pair(std::ranges::find(order, id), id);
  });
  const StrictStatus status = node(0).status().StrictDatabases().at(0);
  CHECK(status.home == node(0).id() && status.behind.empty());
}

// --- time ---

void HandRing::Run(int64_t ms) {
  for (; ms > 0; ms -= kHandStepMs) {
    now_.mono_us += kHandStepMs * 1000;
    now_.wall_ms += kHandStepMs;
    for (size_t i = 0; i < machines_.size(); ++i) {
      if (!machines_[i]->runs) continue;
      Sync(i);
      if (now_.mono_us < node(i).NextDeadline()) continue;
      machines_[i]->node->Step(now_, Tick{}, &effects_);
      EndTurn(i);
    }
    DeliverMail();
  }
}

bool HandRing::RunUntil(const std::function<bool()>& holds) {
  for (int64_t ms = 0; ms < 20'000 && !holds(); ms += kHandStepMs) Run(kHandStepMs);
  return holds();
}

bool HandRing::RunUntilElected(size_t node) {
  const auto won = [&] { return machines_[node]->node->status().counters().strict_elections; };
  return RunUntil([&, before = won()] { return won() > before; });
}

// --- clients ---

uint64_t HandRing::Begin(size_t node, const Command& words) {
  return Submit(node, MakeProgram({kDb, std::string(words[1])}, words, words[0] == "blpop"));
}

uint64_t HandRing::Submit(size_t node, Operation operation) {
  CHECK(machines_[node]->runs && machines_[node]->node->cluster().serves());
  machines_[node]->node->Step(now_, ClientOp{++last_id_, std::move(operation)}, &effects_);
  EndTurn(node);
  DeliverMail();
  return last_id_;
}

std::string HandRing::ReplyTo(uint64_t id) const {
  return replies_.contains(id) ? replies_.at(id) : std::string(kUnanswered);
}

std::string HandRing::Await(uint64_t id) {
  RunUntil([&] { return replies_.contains(id); });
  return ReplyTo(id);
}

// --- faults ---

void HandRing::Only(std::initializer_list<size_t> nodes) {
  for (const auto& machine : machines_) machine->runs = false;
  for (const size_t one : nodes) machines_[one]->runs = true;
}

void HandRing::Lose(std::function<bool(const HandFrame&)> is_lost) {
  is_lost_ = std::move(is_lost);
  lost_.clear();
}

void HandRing::Deliver(const std::vector<HandFrame>& frames) {
  CHECK(!frames.empty());
  for (const HandFrame& frame : frames) Take(frame);
  DeliverMail();
}

void HandRing::CopyDisk(size_t node) {
  disk(node).Copy();
  machines_[node]->copied_control = machines_[node]->control;
}

void HandRing::Damage(size_t node, std::string_view key) {
  constexpr uint64_t kInTheObject = 40;
  disk(node).Flip(machines_[node]->node->keys().Place({kDb, key}), kInTheObject, 0);
}

void HandRing::Restart(size_t node, Loss loss) {
  Machine& machine = *machines_[node];
  machine.node.reset();
  machine.waiting.clear();
  machine.disk.Crash(loss, [](uint16_t) { return false; });
  if (loss == Loss::kSinceCopy) machine.control = machine.copied_control;
  machine.options.may_have_lost = loss != Loss::kNothing;
  Start(node);
}

// --- views ---

Stamp HandRing::StampOf(size_t node) {
  return Parse(node, node, machines_[node]->node->Opening(now_)).As<Ping>().value_or(Ping()).stamp;
}

bool HandRing::Has(size_t node, std::string_view key, uint32_t db) const {
  const Machine& machine = *machines_[node];
  return !machine.disk.Written(machine.node->keys().Place({db, key})).empty();
}

uint64_t HandRing::Sum(size_t node) const {
  const Machine& machine = *machines_[node];
  const uint32_t slot = machine.node->keys().SlotOf({kDb, {}});
  return machine.disk.SumOfLeaves(slot * kBucketsPerSlot, (slot + 1) * kBucketsPerSlot);
}

// --- the driver (cluster/api/effects.h) ---

HandFrame HandRing::Parse(size_t from, size_t to, std::string_view frame) {
  while (!frame.empty()) {
    const std::span<char> room = parser_.Prepare();
    const size_t bytes = frame.copy(room.data(), room.size());
    parser_.Commit(bytes);
    frame.remove_prefix(bytes);
    CHECK((parser_.Next() == RequestParser::Outcome::kCommand) == frame.empty());
  }
  return {from, to, {parser_.arguments().begin(), parser_.arguments().end()}};
}

void HandRing::Start(size_t node) {
  Machine& machine = *machines_[node];
  machine.options.seed = ++starts_;
  auto started = Node::Start(machine.options, &machine.disk, machine.control, now_, &effects_);
  CHECK(started.has_value());
  machine.node = *std::move(started);
  machine.node->Tell(ActiveExpiry{false});  // a sweep would add batches to the schedule
  EndTurn(node);
}

void HandRing::Take(const HandFrame& frame) {
  const std::vector<std::string_view> fields(frame.fields.begin(), frame.fields.end());
  machines_[frame.to]->node->Step(now_, FrameReceived{node(frame.from).id(), fields}, &effects_);
  EndTurn(frame.to);
}

void HandRing::EndTurn(size_t node) {
  Machine& machine = *machines_[node];
  machine.node->EndTurn(now_, &effects_);
  CHECK(!effects_.stop && effects_.memory_wanted.empty());
  if (effects_.control) machine.control = *effects_.control;
  CHECK(machine.disk.Flush().has_value());
  for (size_t to = 0; to < machines_.size(); ++to) {
    const NodeId id = machines_[to]->options.id;
    for (const Send& send : effects_.outbox.sends) {
      if (send.to != id) continue;
      const HandFrame frame = Parse(node, to, effects_.outbox.CopyFrame(send));
      machine.waiting.push_back({send.after, [this, frame] { mail_.push_back(frame); }});
    }
    for (const SendToAddress& send : effects_.sends_to_address) {
      if (to != node && send.to == HandAddress(id)) mail_.push_back(Parse(node, to, send.frame));
    }
  }
  for (const Answer& answer : effects_.answers) {
    const auto* const ran = std::get_if<ProgramAnswer>(&answer.result);
    const std::string text = ran != nullptr ? TextOf(ran->outcome.reply) : std::string(kCallFailed);
    machine.waiting.push_back(
        {answer.after, [this, id = answer.id, text] { replies_[id] = text; }});
  }
  for (const Published& published : effects_.published) machine.heard += published.message;
  effects_.Clear();
  Sync(node);
}

void HandRing::Sync(size_t node) {
  Disk& own = disk(node);
  if (!own.stalls) own.MarkSynced(own.written());
  std::vector<Waiting>& waiting = machines_[node]->waiting;
  for (Waiting& one : std::exchange(waiting, {})) {
    one.after <= own.sequences().stored ? one.leave() : waiting.push_back(std::move(one));
  }
}

void HandRing::DeliverMail() {
  for (int count = 0; !mail_.empty(); mail_.pop_front()) {
    CHECK(++count < 100'000);  // the nodes never come to rest
    const HandFrame& frame = mail_.front();
    if (!machines_[frame.from]->runs || !machines_[frame.to]->runs) continue;
    is_lost_&& is_lost_(frame) ? lost_.push_back(frame) : Take(frame);
  }
}

}  // namespace cartwheel::sim
