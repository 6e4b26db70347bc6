// Measures a whole comparison of two replicas of 1,000,000 keys: both sides' work and the traffic.
// It varies the number of partitions, the number of differing keys, and the database. In db 1 all
// keys share a slot.
//
// In the second benchmark, the keys were written while one replica was away. It reports the traffic
// as a multiple of their size.
//
// The benchmarks skip the pauses between steps, so they measure processor time.
#include <benchmark/benchmark.h>

#include <algorithm>
#include <cstdlib>
#include <deque>
#include <memory>
#include <string>
#include <utility>

#include "cluster/node/full_context.h"
#include "cluster/quorum/replica_service.h"
#include "cluster/repair/anti_entropy.h"
#include "cluster/ring/state_changes.h"
#include "protocol/request_parser.h"
#include "storage/memory/memory_engine.h"

namespace cartwheel {
namespace {

constexpr int kKeys = 1'000'000;
constexpr int64_t kWall = 1'700'000'000'000;

struct Side {
  Side(NodeId id, ClusterState ring_state)
      : state(std::move(ring_state)),
        context(Options(id), &engine, Births(0, kWall)),
        service(&context),
        anti_entropy(&context) {
    context.state = &state;
    context.ring.emplace(state);
    context.liveness.SetMembers(state.members, 0);
  }
  static NodeOptions Options(NodeId id) {
    NodeOptions options;
    options.id = id;
    options.seed = id;
    options.repair_rate_bytes = 0;
    return options;
  }
  ClusterState state;
  MemoryEngine engine;
  FullContext context;
  ReplicaService service;
  AntiEntropy anti_entropy;
};

class Pair {
 public:
  Pair(uint32_t partitions, uint32_t db) : db_(db) {
    ClusterSettings settings;
    settings.partitions = partitions;
    ClusterState state = NewRing(77, settings, MemberOf(1), kWall);
    state = *WithMember(state, MemberOf(2), 0, {1, kWall});
    while (state.in_motion()) state = *WithNextPhase(state, state.placement_version, {1, kWall});
    for (NodeId id = 1; id <= 2; ++id) sides_[id - 1] = std::make_unique<Side>(id, state);
    for (int i = 0; i < kKeys; ++i) {
      const std::string key = "key:" + std::to_string(i);
      Object object = Set(0, key);
      if (!sides_[1]->context.replica.Merge(At(key), std::move(object), {wall_ms_, 0})) {
        std::abort();
      }
    }
  }

  // Runs a plain SET at one replica.
  Object Set(size_t side, const std::string& key) {
    NewVersion version{.operation = ++operation_,
                       .context = {},
                       .plain = true,
                       .kind = Kind::kValue,
                       .expires_at_ms = 0,
                       .bytes = "0123456789abcdef"};
    auto minted = sides_[side]->context.replica.Mint(At(key), std::move(version), {wall_ms_, 0});
    if (!minted) std::abort();
    return std::move(minted->delta);
  }

  // The first replica compares with the second. Returns how many keys it repaired.
  uint64_t Compare() {
    repaired_.reset();
    Call(0, [](Side* side, const NodeStep& step) { side->anti_entropy.StartRepair(step, 1); });
    while (!repaired_) GoOn();
    return *repaired_;
  }

  // The first replica goes away.
  void Part() {
    wall_ms_ += 60'000;
    Call(1, [](Side* side, const NodeStep& step) { side->anti_entropy.OnDown(step, 1); });
    wall_ms_ += 60'000;
  }
  // The first replica returns, and compares with the second.
  void Meet() {
    const uint64_t rounds = sides_[0]->context.counters.anti_entropy_rounds;
    Call(0, [](Side* side, const NodeStep& step) { side->anti_entropy.OnAlive(step, 2); });
    while (sides_[0]->context.counters.anti_entropy_rounds == rounds) GoOn();
  }
  bool AreEqual() const {
    return sides_[0]->engine.SumOfLeaves(0, kLeafCount) ==
           sides_[1]->engine.SumOfLeaves(0, kLeafCount);
  }

  uint64_t wire_bytes = 0;

 private:
  static Member MemberOf(NodeId id) {
    Member member;
    member.id = id;
    member.host = "localhost";
    member.bus_port = static_cast<uint16_t>(id);
    return member;
  }
  KeyRef At(const std::string& key) const { return sides_[0]->context.Locate(db_, key); }

  void GoOn() {
    if (frames_.empty()) {
      now_us_ = std::max(now_us_, sides_[0]->anti_entropy.NextDeadline());
      return Call(0, [](Side* side, const NodeStep& step) { side->anti_entropy.Tick(step); });
    }
    const auto [to, frame] = std::move(frames_.front());
    frames_.pop_front();
    Deliver(to, frame);
  }

  template <typename Work>
  void Call(size_t side, Work work) {
    Effects effects;
    work(sides_[side].get(), NodeStep{{now_us_, wall_ms_}, &effects});
    for (const Answer& answer : effects.answers) {
      repaired_ = std::get<RepairAnswer>(answer.result).keys;
    }
    for (const Send& send : effects.outbox.sends) {
      wire_bytes += send.bytes;
      frames_.emplace_back(send.to - 1, effects.outbox.FrameOf(send));
    }
  }

  void Deliver(size_t to, std::string_view frame) {
    while (!frame.empty()) {
      const std::span<char> space = parser_.Prepare();
      const size_t bytes = std::min(space.size(), frame.size());
      std::copy_n(frame.begin(), bytes, space.begin());
      parser_.Commit(bytes);
      frame.remove_prefix(bytes);
      if (parser_.Next() != RequestParser::Outcome::kCommand && frame.empty()) std::abort();
    }
    const NodeId from = 2 - to;
    Call(to, [&](Side* side, const NodeStep& step) {
      AntiEntropy& anti_entropy = side->anti_entropy;
      const auto on = [&]<typename Message>(const Message& m) {
        if constexpr (std::is_same_v<Message, TreeRequest>) {
          anti_entropy.OnTreeRequest(step, from, m);
        } else if constexpr (std::is_same_v<Message, TreeResponse>) {
          anti_entropy.OnTreeResponse(step, from, m);
        } else if constexpr (std::is_same_v<Message, MergeRequest>) {
          if (side->service.OnMerge(step, from, m)) anti_entropy.OnMerged(step, from, m);
        } else if constexpr (std::is_same_v<Message, FetchRequest>) {
          anti_entropy.OnFetchRequest(step, from, m);
        } else if constexpr (std::is_same_v<Message, MergeResponse>) {
          anti_entropy.OnMergeResponse(step, m);
        }
      };
      if (DecodeData(parser_.arguments(), on) != Decoding::kDone) std::abort();
    });
  }

  const uint32_t db_;
  std::unique_ptr<Side> sides_[2];
  RequestParser parser_{ParserLimits()};
  std::deque<std::pair<size_t, std::string>> frames_;
  std::optional<uint64_t> repaired_;
  int64_t now_us_ = 1;
  int64_t wall_ms_ = kWall;
  uint64_t operation_ = 0;
};

void BM_Comparison(benchmark::State& state) {
  Pair pair(static_cast<uint32_t>(state.range(0)), static_cast<uint32_t>(state.range(2)));
  const auto differing = static_cast<uint64_t>(state.range(1));
  uint64_t next = 0;
  pair.wire_bytes = 0;
  for (auto _ : state) {
    state.PauseTiming();
    for (uint64_t i = 0; i < differing; ++i) {
      pair.Set(0, "key:" + std::to_string(next++ * 7919 % kKeys));
    }
    state.ResumeTiming();
    if (pair.Compare() != differing) state.SkipWithError("not all was repaired");
  }
  state.counters["wire_bytes"] =
      benchmark::Counter(static_cast<double>(pair.wire_bytes), benchmark::Counter::kAvgIterations);
}
BENCHMARK(BM_Comparison)
    ->ArgNames({"partitions", "differing", "db"})
    ->Args({256, 0, 0})
    ->Args({256, 1, 0})
    ->Args({256, 1000, 0})
    ->Args({16384, 0, 0})
    ->Args({16384, 1, 0})
    ->Args({256, 1, 1})
    ->Args({256, 1000, 1})
    ->Args({256, 50000, 1})
    ->Unit(benchmark::kMillisecond);

void BM_Return(benchmark::State& state) {
  Pair pair(256, static_cast<uint32_t>(state.range(1)));
  const auto differing = static_cast<uint64_t>(state.range(0));
  uint64_t next = 0;
  uint64_t bytes = 0;
  pair.wire_bytes = 0;
  for (auto _ : state) {
    state.PauseTiming();
    pair.Part();
    for (uint64_t i = 0; i < differing; ++i) {
      const std::string key = "key:" + std::to_string(next++ * 7919 % kKeys);
      std::string encoded = key;
      EncodeObject(pair.Set(1, key), &encoded);
      bytes += encoded.size();
    }
    state.ResumeTiming();
    pair.Meet();
    if (!pair.AreEqual()) state.SkipWithError("they are not equal");
  }
  state.counters["times_the_difference"] =
      static_cast<double>(pair.wire_bytes) / static_cast<double>(bytes);
}
BENCHMARK(BM_Return)
    ->ArgNames({"differing", "db"})
    ->Args({100, 1})
    ->Args({2000, 1})
    ->Args({20000, 1})
    ->Args({20000, 0})
    ->Unit(benchmark::kMillisecond);

}  // namespace
}  // namespace cartwheel

BENCHMARK_MAIN();
