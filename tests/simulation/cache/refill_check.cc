#include "tests/simulation/cache/refill_check.h"

#include <fmt/format.h>

#include <algorithm>
#include <functional>
#include <vector>

#include "tests/simulation/programs.h"

namespace cartwheel::sim {
namespace {

class RefillCheck {
 public:
  RefillCheck(World* world, CacheClients* clients, uint64_t seed)
      : world_(world), clients_(clients), random_(seed) {}

  std::optional<std::string> Play();

 private:
  static constexpr int64_t kPatienceUs = 90'000'000;
  static constexpr uint32_t kKeptKeys = 40;

  void WriteKeptKeys();
  // The clients act until the condition holds. Returns false if that takes too long.
  bool RunUntil(const std::function<bool()>& holds);
  bool IsCalm(size_t members) const;
  bool RestartEach();
  bool Join();
  bool Leave();
  std::optional<std::string> LostKey() const;

  World* world_;
  CacheClients* clients_;
  Random random_;
  std::vector<int> members_;
  std::vector<Key> kept_;  // no client reads or writes these
};

void RefillCheck::WriteKeptKeys() {
  for (uint32_t number = 0; number < kKeptKeys; ++number) {
    const Key& key = kept_.emplace_back(Key{number % 3, "kept" + std::to_string(number)});
    const int64_t expiry_ms = world_->NowOf(0).wall_ms + 3'600'000;
    if (key.db == 0) {
      world_->Submit(0, {kNobody, MakeTransaction(key, {{"hset", key.bytes, "field", "value"},
                                                        {"expire", key.bytes, "3600"}})});
    } else {
      world_->Submit(0, {kNobody, PutOperation{key, std::nullopt, Kind::kValue, "v", expiry_ms}});
    }
    world_->RunUntil(world_->now_us() + 20'000);
  }
}

bool RefillCheck::RunUntil(const std::function<bool()>& holds) {
  const int64_t end_us = world_->now_us() + kPatienceUs;
  while (world_->now_us() < end_us && !world_->broken()) {
    if (holds()) return true;
    const int node = members_[random_.Below(members_.size())];
    if (world_->IsUp(node)) clients_->Act(node);
    world_->RunUntil(world_->now_us() + 1 + static_cast<int64_t>(random_.Below(40'000)));
  }
  return false;
}

// As an operator sees it. Some quorums never allow a stop, so this asks for the vitals.
bool RefillCheck::IsCalm(size_t members) const {
  return std::ranges::all_of(members_, [&](int index) {
    const Node& node = world_->node(index);
    return node.cluster().ready() && !node.cluster().state().in_motion() &&
           node.cluster().state().members.size() == members &&
           !node.status().VitalsOf(node.id()).catches_up &&
           node.status().VitalsOf(node.id()).misses == 0;
  });
}

bool RefillCheck::RestartEach() {
  return std::ranges::all_of(members_, [this](int node) {
    world_->Crash(node, Loss::kAll);
    const int64_t back_us = world_->now_us() + static_cast<int64_t>(random_.Below(4'000'000));
    RunUntil([&] { return world_->now_us() >= back_us; });
    world_->Start(node);
    return RunUntil([this] { return IsCalm(members_.size()); });
  });
}

bool RefillCheck::Join() {
  members_.push_back(world_->founders());
  world_->Start(members_.back());
  return RunUntil([this] { return IsCalm(members_.size()); });
}

bool RefillCheck::Leave() {
  const auto leaver = members_.begin() + static_cast<ptrdiff_t>(random_.Below(members_.size()));
  world_->Submit(*leaver, {kNobody, LeaveOperation{}});
  members_.erase(leaver);
  return RunUntil([this] { return IsCalm(members_.size()); });
}

std::optional<std::string> RefillCheck::LostKey() const {
  const Node& any = world_->node(members_.front());
  for (const Key& key : kept_) {
    const Position place = any.keys().Place(key);
    for (const NodeId replica : any.cluster().ring().Replicas(place.slot)) {
      const int node = world_->IndexOf(replica);
      if (!world_->engine(node).Written(place).empty()) continue;
      return fmt::format("node {} lacks the key {}", node + 1, key.bytes);
    }
  }
  return std::nullopt;
}

std::optional<std::string> RefillCheck::Play() {
  for (int node = 0; node < world_->founders(); ++node) members_.push_back(node);
  clients_->NoteFault(CacheHistory::kNever);
  if (!RunUntil([this] { return IsCalm(members_.size()); })) return "the cache does not calm down";
  WriteKeptKeys();
  if (const auto lost = LostKey()) return *lost + " after its write";
  // A restart keeps only the keys that R other replicas have.
  const bool restarts = world_->node(0).cluster().ring().n() > 1 && random_.Chance(1, 2);
  const bool has_ended = restarts ? RestartEach() : Join() && Leave();
  const std::string change = restarts ? "a rolling restart" : "a join and a leave";
  if (!has_ended) return change + " does not end";
  if (const auto lost = LostKey()) return *lost + " after " + change;
  return std::nullopt;
}

}  // namespace

std::optional<std::string> CheckRefill(World* world, CacheClients* clients, uint64_t seed) {
  return RefillCheck(world, clients, seed).Play();
}

}  // namespace cartwheel::sim
