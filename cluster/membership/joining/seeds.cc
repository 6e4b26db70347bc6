#include "cluster/membership/joining/seeds.h"

#include <fmt/format.h>

#include <algorithm>

namespace cartwheel {
namespace {

constexpr int64_t kAnswerHoldsUs = 3'000'000;  // how long "I am fresh" is believed
constexpr int64_t kDeferUs = 3'000'000;        // to another node that may found the ring

}  // namespace

bool Seeds::Seed::HasAnsweredLately(int64_t mono_us) const {
  return answered_us != INT64_MIN && answered_us + kAnswerHoldsUs > mono_us;
}

Seeds::Seeds(const NodeOptions& options) : self_(options.id) {
  for (const Address& address : options.seeds) {
    const bool self = address == Address{options.self.host, options.self.bus_port};
    seeds_.push_back(Seed{.address = address, .self = self});
  }
}

Seeds::Seed* Seeds::Find(std::string_view address) {
  const auto at = std::find_if(seeds_.begin(), seeds_.end(), [address](const Seed& seed) {
    return ToString(seed.address) == address;
  });
  return at != seeds_.end() ? &*at : nullptr;
}

void Seeds::NoteSelf(std::string_view address) {
  if (Seed* seed = Find(address); seed != nullptr) seed->self = true;
}

void Seeds::NoteAnswer(int64_t mono_us, NodeId from, const SeedAnswer& answer) {
  Seed* const seed = Find(answer.asked);
  if (seed == nullptr) return;
  seed->answered_us = mono_us;
  seed->node = from;
  seed->fresh = answer.ring == 0;
  seed->candidate = answer.candidate;
}

std::vector<Address> Seeds::Others() const {
  std::vector<Address> others;
  for (const Seed& seed : seeds_) {
    if (!seed.self) others.push_back(seed.address);
  }
  return others;
}

std::optional<Address> Seeds::Pick(Random* random) const {
  if (seeds_.empty()) return std::nullopt;
  const Seed& seed = seeds_[random->Below(seeds_.size())];
  return seed.self ? std::nullopt : std::optional(seed.address);
}

// A node founds a ring if it has no other seeds. It also does so if it is the first seed, and all
// others have no ring. If two nodes are each first in their own lists, the lower id goes ahead.
std::optional<std::string_view> Seeds::WhyFound(int64_t mono_us) {
  if (Others().empty()) return "no other seeds";
  if (!IsFirst()) return std::nullopt;
  bool defer = false;
  for (const Seed& seed : seeds_) {
    if (seed.self) continue;
    if (!seed.HasAnsweredLately(mono_us) || !seed.fresh) return std::nullopt;
    defer = defer || (seed.candidate && seed.node < self_);
  }
  if (defer) {
    if (defer_until_us_ == INT64_MAX) defer_until_us_ = mono_us + kDeferUs;
    if (mono_us < defer_until_us_) return std::nullopt;
  }
  return "first seed, all others are fresh";
}

std::vector<std::string> Seeds::Describe(int64_t mono_us) const {
  std::vector<std::string> texts;
  for (const Seed& seed : seeds_) {
    if (seed.self) continue;
    const char* const answer = seed.fresh ? "has no ring yet" : "has a ring";
    texts.push_back(fmt::format("{} ({})", ToString(seed.address),
                                seed.HasAnsweredLately(mono_us) ? answer : "no answer"));
  }
  return texts;
}

}  // namespace cartwheel
