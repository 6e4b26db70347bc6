#include "cluster/node/settings_guard.h"

#include <fmt/format.h>

#include <algorithm>
#include <iterator>

#include "cluster/shared/ask_live_peers.h"

namespace cartwheel {
namespace {

// The most replicas that a key has in any site, now or at the end of a motion.
int MostReplicasIn(const ClusterState& whole) {
  size_t most = 0;
  const auto note = [&most](const auto& of) {
    for (const Placement* const placement : {&of.serving, &of.target})
      most = std::max(most, std::min<size_t>(placement->n, placement->seats.size()));
  };
  note(whole);
  std::ranges::for_each(whole.sites, note);
  return static_cast<int>(most);
}

void RefuseLowerR(const NodeStep& step, uint64_t client, const QuorumSettings& wanted,
                  std::string_view way_out) {
  const std::string text =
      fmt::format("with R {}, a read could miss an acknowledged write: {}", wanted.r, way_out);
  step.effects->answers.push_back({client, 0, Status{ErrorCode::kInvalid, text}});
}

constexpr std::string_view kRepairFirst =
    "run `cartwheelctl repair` while all members are up, and then lower R";

}  // namespace

void SettingsGuard::Start(const NodeStep& step, uint64_t client, const QuorumSettings& wanted) {
  const ClusterState& whole = context_.whole();
  const ClusterSettings& now = whole.settings;
  const int n = wanted.n != 0 ? wanted.n : now.n;
  const int w = wanted.w != 0 ? wanted.w : now.w;
  const int least_w = MostReplicasIn(whole) + 1 - wanted.r;
  const bool matters = wanted.r != 0 && wanted.r < now.r && wanted.r + w > n && w <= n;
  if (matters && w < least_w) {
    return RefuseLowerR(step, client, wanted,
                        "first lower N, and wait until the data has moved. Then lower R");
  }
  if (matters && now.w < least_w) {
    return RefuseLowerR(
        step, client, wanted,
        fmt::format("first send DYN.SETTINGS W {}. Then {}", least_w, kRepairFirst));
  }
  if (!matters || whole.lowest_w >= least_w || !whole.Has(Feature::kToldRepair))
    return membership_.Set(step.now, client, wanted, step.effects);
  const std::vector<NodeId> members = whole.MemberIds();
  const auto is_alive = [this](NodeId node) { return context_.liveness.IsAlive(node); };
  if (RepairedW() < least_w || !std::ranges::all_of(members, is_alive))
    return RefuseLowerR(step, client, wanted, kRepairFirst);
  if (members.size() == 1) return membership_.Set(step.now, client, wanted, step.effects);
  questions_.push_back({client, wanted, static_cast<uint8_t>(least_w), step.now.mono_us,
                        AskLivePeers(context_, step, members, context_.MakePing(step.now),
                                     context_.timeouts.ReplicaUs())});
}

void SettingsGuard::OnState(const Now& now) {
  if (w_ == context_.state->settings.w) return;
  w_ = context_.state->settings.w;
  w_since_us_ = now.mono_us;
}

uint8_t SettingsGuard::RepairedW() const {
  const ClusterState& state = *context_.state;
  const auto is_compared = [this](const Member& member) {
    return member.id == context_.self() || anti_entropy_.HasAllOf(member.id, w_since_us_);
  };
  const bool has_risen = state.Has(Feature::kToldRepair) && state.lowest_w < w_;
  return has_risen && std::ranges::all_of(state.members, is_compared) ? w_ : 0;
}

void SettingsGuard::OnPong(const NodeStep& step, NodeId from, const Pong& pong) {
  for (auto question = questions_.begin(); question != questions_.end();) {
    const bool is_settled = pong.request >= static_cast<uint64_t>(question->began_us) &&
                            TakeAnswer(step, from, pong.repaired_w, &*question);
    question = is_settled ? questions_.erase(question) : std::next(question);
  }
}

bool SettingsGuard::TakeAnswer(const NodeStep& step, NodeId from, uint8_t repaired_w,
                               Question* question) {
  if (!question->survey.StrikeOff(from)) return false;
  if (repaired_w < question->least_w || !membership_.ready()) {
    RefuseLowerR(step, question->client, question->wanted, kRepairFirst);
    return true;
  }
  if (!question->survey.IsComplete()) return false;
  membership_.Set(step.now, question->client, question->wanted, step.effects);
  return true;
}

void SettingsGuard::Expire(const NodeStep& step) {
  std::erase_if(questions_, [&step](const Question& question) {
    const bool is_late = question.survey.IsLate(step.now.mono_us);
    if (is_late) RefuseLowerR(step, question.client, question.wanted, kRepairFirst);
    return is_late;
  });
}

}  // namespace cartwheel
