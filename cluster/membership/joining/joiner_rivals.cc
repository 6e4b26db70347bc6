// What a ring of one does if a seed is in another ring. Rings with data never mix, so only one of
// them may serve. A ring that still loads gives way. One that has served refuses its clients.
#include <fmt/format.h>

#include <algorithm>
#include <string>
#include <utility>

#include "cluster/membership/joining/joiner.h"
#include "cluster/ring/state_changes.h"

namespace cartwheel {
namespace {

constexpr int64_t kAwaitSeedsMs = 5000;   // before a load resumes
constexpr int64_t kAwaitRivalsMs = 3000;  // before a start serves; an answer holds as long

}  // namespace

// A ring that still loads has served no client, so it gives way. Of two such rings, the one with
// the larger id does.
void Joiner::MetRivalOfLoad(ControlStep step, const Address& asked, const SeedAnswer& answer) {
  if (answer.refusal == kFounderLoads && answer.ring > ring_.state().ring_id) {
    rival_loads_until_us_ = step.in_ms(kAwaitSeedsMs);
    return WarnOfRing(step, asked, answer.ring, "both still load, and that one must give way");
  }
  if (std::exchange(gives_way_, true)) return;
  step.Log(LogLevel::kWarning,
           fmt::format("{} has founded another ring before this node had loaded Redis's data: "
                       "this node discards what it has loaded, and joins that ring",
                       ToString(asked)));
}

LoadVerdict Joiner::JudgeLoad(int64_t mono_us) const {
  if (gives_way_) return LoadVerdict::kGiveWay;
  const bool has_asked = options_.bootstrap || seeds_.HaveAllAnswered(mono_us) ||
                         mono_us >= started_us_ + kAwaitSeedsMs * 1000;
  return has_asked && mono_us >= rival_loads_until_us_ ? LoadVerdict::kGoOn : LoadVerdict::kWait;
}

// An operator has made a forced ring on purpose.
bool Joiner::MayHaveRivals() const {
  return ring_.ready() && ring_.IsAlone() && !ring_.loads() && ring_.state().parent_ring_id == 0;
}

void Joiner::LookForRivals(ControlStep step) {
  if (!MayHaveRivals()) return;
  awaits_rivals_until_us_ = step.in_ms(kAwaitRivalsMs);
  for (const Address& seed : seeds_.Others(step.now.mono_us)) Probe(step, seed);
}

// Of several rings of one, that of the first seed serves. If more than one node is first, the
// lowest id does, as when a ring is founded. A rival that falls silent may still serve, so it stays
// one.
void Joiner::NoteRival(ControlStep step, NodeId from, const Address& asked,
                       const SeedAnswer& answer) {
  if (!MayHaveRivals()) return;
  const std::vector<Address> seeds = seeds_.Others(step.now.mono_us);
  const bool is_other = answer.ring != 0 && !ring_.IsOurs(answer.ring) && !answer.joining;
  const bool goes_first =
      !ring_.has_data() || !Leads() || (answer.candidate && from < ring_.self());
  const bool is_rival = is_other && (answer.members > 1 || (answer.has_data && goes_first));
  if (!is_rival || std::ranges::find(seeds, asked) == seeds.end()) {
    rivals_.erase(asked);
  } else if (rivals_.insert(asked).second && ring_.has_data()) {
    step.Log(LogLevel::kWarning, WhyApart(step.now.mono_us));
  }
}

std::optional<Address> Joiner::FindRival(int64_t mono_us) const {
  if (rivals_.empty() || !MayHaveRivals()) return std::nullopt;
  for (Address& seed : seeds_.Others(mono_us)) {
    if (rivals_.contains(seed)) return std::move(seed);
  }
  return std::nullopt;
}

std::string Joiner::WhyApart(int64_t mono_us) const {
  if (const std::optional<Address> rival = FindRival(mono_us)) {
    return fmt::format(
        "this node serves no client, because its seed {} is in another ring, {}", ToString(*rival),
        ring_.has_data() ? "and this node has data of its own. To join that ring, start it with an "
                           "empty directory. To keep its keys, first start it without `seeds`, and "
                           "take a backup"
                         : "which has not taken it. The log says why");
  }
  const bool waits = mono_us < awaits_rivals_until_us_ && MayHaveRivals();
  return waits && !seeds_.HaveAllAnswered(mono_us) ? "this node asks its seeds for their ring" : "";
}

}  // namespace cartwheel
