// A ring of three real nodes in simulated time. One of them lies on the bus: it sends made-up
// frames of every type. Its real frames are changed on their way, too. Clients keep working
// meanwhile. The other two nodes must survive. Afterwards they must agree about the ring without
// the liar. They must also serve a SET and a GET, and restart from their durable data.
//
// An input is a list of steps. A step has three bytes: the action, and the seed of its details. The
// input's first byte also says whether the ring is a cache, or has a strict database. At the end,
// the target prints how many frames of each message type reached a handler. It fails if a type has
// none. For ten million frames: --seconds 86400 --inputs 650
#include <algorithm>
#include <cstdio>
#include <cstdlib>
#include <map>
#include <optional>
#include <string>
#include <utility>

#include "base/check.h"
#include "cluster/node/node.h"
#include "tests/fuzz/forger/forger.h"
#include "tests/fuzz/forger/sample_commands.h"
#include "tests/simulation/programs.h"
#include "tests/simulation/world/world.h"
#include "tests/times.h"

using namespace cartwheel;

namespace {

constexpr int kVictims = 2;  // nodes 0 and 1
constexpr int kLiar = 2;
constexpr int kSpare = 3;
constexpr uint32_t kStrictDb = 1;
constexpr size_t kStepBytes = 3;
// Operations with ids from here on need no answer.
constexpr uint64_t kUnbounded = uint64_t{1} << 32;

// Values of a step's first byte. Lower values name a message type.
constexpr uint8_t kClient = 222;
constexpr uint8_t kTamper = 235;
constexpr uint8_t kWait = 244;
constexpr uint8_t kBreakLinks = 251;
constexpr uint8_t kStartSpare = 252;
constexpr uint8_t kRestart = 253;
static_assert(Forger::kTypes <= kClient);

// How many frames of each type the liar's peers could decode, in all inputs together.
class Coverage {
 public:
  ~Coverage() {
    if (all_ == 0) return;
    std::printf("%llu frames of the liar; by type, those that a handler got:",
                static_cast<unsigned long long>(all_));
    bool complete = true;
    for (size_t number = 0; number < Forger::kTypes; ++number) {
      const uint8_t type = Forger::TypeOf(number);
      std::printf(" %d:%llu", type, static_cast<unsigned long long>(reached_[type]));
      complete = complete && reached_[type] > 0;
    }
    std::printf("\n%llu rings served afterwards\n", static_cast<unsigned long long>(served_));
    complete = complete && served_ > 0;
    if (complete || all_ < kEnoughFrames) return;
    std::fprintf(stderr, "a message type was never reached, or no ring served\n");
    std::fflush(stdout);
    std::_Exit(1);
  }
  void NoteServed() { ++served_; }
  void Note(const std::string& frame, bool ready) {
    ++all_;
    if (ready) ++reached_[Forger::DecodedType(frame)];
  }

 private:
  // A single input need not reach all types.
  static constexpr uint64_t kEnoughFrames = 10'000;

  uint64_t all_ = 0;
  uint64_t reached_[256] = {};
  uint64_t served_ = 0;
} coverage;

// Such a frame carries a whole cluster state, or makes a node walk over its slots.
bool IsCostly(uint8_t type) { return IsControlType(type) || type == CountRequest::kType; }

sim::WorldOptions OptionsOfWorld(Evicts evicts, bool is_strict) {
  sim::WorldOptions options;
  options.nodes = kLiar + 1;
  options.spares = 1;
  options.settings.partitions = 16;
  options.min_latency_us = 10;
  options.max_latency_us = 100;
  options.tombstone_min_age_ms = 2000;
  options.expects_forgeries = true;
  options.programs = sim::kSmallSlices;
  options.evicts = evicts;
  if (evicts != Evicts::kNothing) options.read_lease_ms = 100;
  if (is_strict) options.strict = options.settings.keys.together = {kStrictDb, kStrictDb};
  return options;
}

class Play : public sim::WorldObserver {
 public:
  Play(Evicts evicts, bool is_strict)
      : evicts_(evicts), is_strict_(is_strict), world_(OptionsOfWorld(evicts, is_strict), this) {
    for (int node = 0; node <= kLiar; ++node) world_.Start(node);
    world_.Follow(0);  // or it would not read reports of changes
    for (int waits = 0; !IsSettled(); ++waits) {
      CHECK(waits < 200);
      Wait(100 * kMs);
    }
    world_.set_tamper([this](sim::Delivery* delivery) { OnDelivery(delivery); });
  }

  void Step(uint8_t what, uint64_t seed) {
    if (what < kClient) {
      SayBurst(what % Forger::kTypes, seed);
    } else if (what < kTamper) {
      Ask(static_cast<int>(seed % kVictims), seed);
      // The forger learns calls and their replies from those of the liar.
      if (is_strict_) Ask(kLiar, seed + 1);
    } else if (what < kWait) {
      to_change_ += seed % 64;
    } else if (what < kBreakLinks) {
      Wait(seed % 16 == 0 ? 3'000 * kMs : static_cast<int64_t>(seed % 64) * kMs);
    } else if (what == kBreakLinks) {
      world_.network().Break(world_.now_us(), kLiar);
    } else if (what == kStartSpare && world_.IsOut(kSpare)) {
      world_.Start(kSpare);
    } else if (what == kRestart) {
      Restart(static_cast<int>(seed % kVictims));
    }
    Wait(50);
  }

  void End() {
    world_.set_tamper({});
    if (world_.IsUp(kLiar)) world_.Crash(kLiar, sim::Loss::kNothing);
    Wait(10'000 * kMs);
    CHECK(unanswered_.empty());
    ExpectOneState();
    for (int node = 0; node < kVictims; ++node) {
      CheckServes(node, "before");
      Restart(node);
      Wait(2'000 * kMs);
      CheckServes(node, "after");
    }
    coverage.NoteServed();
  }

  void OnAnswer(int, const Answer& answer) override {
    if (answer.id == 0 || answer.id >= kUnbounded) return;
    CHECK(unanswered_.erase(answer.id) == 1);
    answer_ = answer;
  }
  void OnNodeDown(int node) override {
    std::erase_if(unanswered_, [node](const auto& asked) { return asked.second == node; });
  }

 private:
  void Wait(int64_t us) {
    world_.RunUntil(world_.now_us() + us);
    if (!world_.broken()) return;
    std::fprintf(stderr, "%s\n", world_.broken()->c_str());
    CHECK(!world_.broken());
  }
  bool IsSettled() {
    for (int node = 0; node <= kLiar; ++node) {
      const ClusterState& state = world_.node(node).cluster().state();
      if (state.members.size() != kLiar + 1 || state.in_motion()) return false;
    }
    return true;
  }

  void OnDelivery(sim::Delivery* delivery) {
    if (delivery->to == kLiar) forger_.Hear(delivery->frame);
    if (delivery->from != kLiar || !world_.IsUp(delivery->to)) return;
    if (is_strict_ && !delivery->frame.empty()) forger_.Hear(delivery->frame, true);
    if (to_change_ > 0 && !delivery->frame.empty()) {
      delivery->frame = forger_.Change(delivery->frame, to_change_--);
    }
    coverage.Note(delivery->frame, world_.node(delivery->to).cluster().ready());
  }
  Known KnownTo(int node) {
    const ClusterState& state = world_.node(node).cluster().state();
    Known known{&state, state.placement_version, {}, world_.NowOf(node).wall_ms};
    if (world_.IsUp(kLiar)) known.stamp = world_.StampOf(kLiar);
    return known;
  }
  void Say(int to, std::string frame) {
    world_.network().Send(world_.now_us(), kLiar, to, false, std::move(frame));
  }
  // Waits, restarts and the end of an input cost as much as thousands of frames. So a step sends
  // many frames. The first has the step's own type, and most others have cheap types.
  void SayBurst(size_t number, uint64_t seed) {
    constexpr int kBurstFrames = 24;
    const int to = static_cast<int>(seed % kVictims);
    if (!world_.IsUp(to)) return;
    const Known known = KnownTo(to);
    Random random(seed);
    for (int i = 0; i < kBurstFrames; ++i) {
      Say(to, forger_.Make(number, known, random.Next()));
      do {
        number = random.Below(Forger::kTypes);
      } while (IsCostly(Forger::TypeOf(number)) && random.Chance(15, 16));
    }
  }
  void Restart(int node) {
    if (!world_.IsUp(node)) return;
    world_.Crash(node, sim::Loss::kNothing);
    world_.Start(node);
    Wait(0);
  }

  void Submit(int node, decltype(ClientOp::operation) operation, bool is_bounded = true) {
    const uint64_t id = ++last_id_ + (is_bounded ? 0 : kUnbounded);
    if (is_bounded) unanswered_[id] = node;
    world_.Submit(node, ClientOp{id, std::move(operation)});
  }
  void ExpectOneState();
  void Ask(int node, uint64_t seed);
  void Evict(int node, const Key& key);
  // The last answer, which must be one of these.
  template <typename T>
  const T* Expect(int node);
  void CheckServes(int node, const std::string& value);

  const Evicts evicts_;
  const bool is_strict_;
  sim::World world_;
  Forger forger_;
  uint64_t to_change_ = 0;  // how many of the liar's next frames to change
  uint64_t last_id_ = 0;
  std::map<uint64_t, int> unanswered_;  // each with the node that was asked
  std::optional<Answer> answer_;        // the last
};

void Play::Evict(int node, const Key& key) {
  const Position position =
      PositionOf(key.db, key.bytes, world_.node(node).cluster().state().settings.keys);
  if (evicts_ == Evicts::kAll && !world_.engine(node).Written(position).empty())
    world_.Evict(node, position);
}

void Play::Ask(int node, uint64_t seed) {
  if (!world_.IsUp(node)) return;
  Random random(seed);
  const Key key{is_strict_ ? kStrictDb : 0, "k" + std::to_string(random.Below(8))};
  const auto number = static_cast<int64_t>(random.Below(1000));
  switch (random.Below(32)) {
    case 0: return Submit(node, ReadOperation{.key = key, .explain = true});
    case 1: return Submit(node, DeleteOperation{key});
    case 2: return Submit(node, ScanOperation{.count = 3});
    case 3: return Submit(node, CountOperation{});
    case 4: return Submit(node, PublishOperation{false, "channel", "message"});
    case 5: return Submit(node, RepairOperation{}, false);
    case 6: return Submit(node, FlushOperation{});
    case 7: {
      PutOperation put{.key = key, .context = CausalContext(), .bytes = "sibling"};
      const auto* read = answer_ ? std::get_if<ReadAnswer>(&answer_->result) : nullptr;
      if (read != nullptr) put.context = read->object.context;
      return Submit(node, std::move(put));
    }
    case 8: return Submit(node, ScriptsOperation{static_cast<ScriptKind>(random.Below(3))});
    case 9:
    case 10: return Evict(node, key);
    case 11:
    case 12: return Submit(node, ReadOperation{.key = key});
    case 13:
    case 14:
    case 15:
      return Submit(node, PutOperation{.key = key, .context = {}, .bytes = std::to_string(number)});
    case 16:
    case 17:
    // As the home, the liar says how long a client waits.
    case 18:
      return Submit(node, sim::MakeProgram(key, SampleWait(key.bytes, &random), true), false);
    default: return Submit(node, sim::MakeProgram(key, SampleCommand(key.bytes, &random)));
  }
}

void Describe(int node, const ClusterState& state) {
  std::fprintf(stderr, "node %d: ring %llx epoch %llu, %zu members, n %d r %d w %d\n", node,
               static_cast<unsigned long long>(state.ring_id),
               static_cast<unsigned long long>(state.epoch), state.members.size(), state.settings.n,
               state.settings.r, state.settings.w);
  for (const Change& change : state.history) std::fprintf(stderr, "  %s\n", change.what.c_str());
}

// The victims must agree on one state, whatever the liar has told each of them.
void Play::ExpectOneState() {
  const ClusterState& state = world_.node(0).cluster().state();
  if (world_.node(1).cluster().state() == state) return;
  for (int node = 0; node < kVictims; ++node) Describe(node, world_.node(node).cluster().state());
  CHECK(world_.node(1).cluster().state() == state);
}

template <typename T>
const T* Play::Expect(int node) {
  const T* const expected = unanswered_.empty() ? std::get_if<T>(&answer_->result) : nullptr;
  if (expected != nullptr) return expected;
  std::fprintf(stderr, "node %d answers with %zu\n", node, answer_->result.index());
  Describe(node, world_.node(node).cluster().state());
  if (const auto* status = std::get_if<Status>(&answer_->result)) {
    std::fprintf(stderr, "  %s\n", status->message.c_str());
  }
  CHECK(expected != nullptr);
  return nullptr;
}

// A SET and a GET of a key that nobody has lied about.
void Play::CheckServes(int node, const std::string& value) {
  CHECK(world_.IsUp(node));
  const Key key{0, "untouched" + std::to_string(node)};
  Submit(node, PutOperation{.key = key, .context = {}, .bytes = value, .w = kVictims});
  Wait(3'000 * kMs);  // a cache may hold the answer of a sloppy write for half of that
  Expect<PutAnswer>(node);
  Submit(node, ReadOperation{.key = key, .r = kVictims});
  Wait(1'500 * kMs);
  const auto* read = Expect<ReadAnswer>(node);
  const Sibling* const newest =
      read->object.Newest(world_.node(node).keys().ViewOf(0, world_.NowOf(node)));
  // A cache may miss, and the liar may have raised its floors.
  if (newest == nullptr && evicts_ == Evicts::kAll) return;
  CHECK(newest != nullptr && newest->bytes == value);
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  constexpr Evicts kRings[] = {Evicts::kNothing, Evicts::kAll,     Evicts::kNothing,
                               Evicts::kAll,     Evicts::kNothing, Evicts::kExpiring};
  constexpr size_t kStrictRing = 4;
  const size_t ring = size == 0 ? 0 : data[0] % std::size(kRings);
  Play play(kRings[ring], ring == kStrictRing);
  for (; size >= kStepBytes; data += kStepBytes, size -= kStepBytes) {
    play.Step(data[0], uint64_t{data[0]} << 16 | uint64_t{data[1]} << 8 | data[2]);
  }
  play.End();
  return 0;
}

// Long lives in which every type comes many times.
extern "C" size_t FuzzSeed(size_t number, uint8_t* out, size_t room) {
  constexpr size_t kLives = 16;
  if (number >= kLives) return 0;
  Random random(number);
  const size_t size = room - room % kStepBytes;
  for (size_t i = 0; i < size; ++i) out[i] = static_cast<uint8_t>(random.Next());
  return size;
}
