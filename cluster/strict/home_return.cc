#include "cluster/strict/home_return.h"

#include <algorithm>
#include <optional>

namespace cartwheel::strict {

void HomeReturn::Enter(Stage stage) {
  CHECK(stage == Stage::kWaits || stage_ == (stage == Stage::kAsks ? Stage::kWaits : Stage::kAsks));
  CHECK(stage == Stage::kWaits || election_->has_won());
  stage_ = stage;
  stage_us_ = group_->now_us();
}

bool HomeReturn::IsCalm(Leadership* leadership) const {
  const NodeId wanted = election_->wanted();
  if (leadership == nullptr || wanted == 0 || wanted == group_->self()) return false;
  if (election_->is_chosen() || election_->Successor() != 0) return false;
  const ClusterState& state = group_->context()->whole();
  const auto moves = [](const Site& site) { return site.phase != MotionPhase::kSettled; };
  if (state.in_motion() || std::ranges::any_of(state.sites, moves) || group_->HomeSiteMoves())
    return false;
  return group_->entry().mode == StrictMode::kOn && !group_->common()->ends &&
         group_->HasRoom(wanted) &&
         leadership->feed()->counting() == (1U << group_->voters().size()) - 1;
}

bool HomeReturn::IsDue(Leadership* leadership) {
  constexpr int64_t kCalmUs = 10'000'000;
  constexpr int kMostDoublings = 6;
  constexpr int64_t kForgottenUs = 3'600'000'000;
  if (!IsCalm(leadership)) Postpone();
  if (group_->now_us() > tried_us_ + kForgottenUs) tries_ = 0;
  return !is_under_way() &&
         group_->now_us() >= stage_us_ + (kCalmUs << std::min(tries_, kMostDoublings));
}

void HomeReturn::Begin() { Enter(Stage::kAsks); }

void HomeReturn::Ask(const NodeStep& step, Leadership* leadership) {
  const std::optional<SerialResponse> said = election_->AnswerSince(election_->wanted(), stage_us_);
  if (!said) return election_->Propose(step, {});
  if (!said->is_wanted || said->is_unwilling || said->is_doubtful) {
    CODE_PROBE(group_, "strict/wanted-home-declines");
    return Postpone();
  }
  // The next home would have to begin that work again.
  if (leadership->HasLongWork()) return;
  CODE_PROBE_IF(group_, "strict/home-return-repeated", tries_ > 0);
  ++tries_;
  tried_us_ = group_->now_us();
  Enter(Stage::kDrains);
}

NodeId HomeReturn::Work(const NodeStep& step, Leadership* leadership) {
  if (!is_under_way()) return 0;
  if (!IsCalm(leadership) || group_->now_us() >= stage_us_ + group_->StallUs()) Postpone();
  if (stage_ == Stage::kAsks) Ask(step, leadership);
  return stage_ == Stage::kDrains ? election_->wanted() : 0;
}

// Under DYN.QUORUM SITES, a coordinator asks for the proof of a write after it has got the reply.
bool HomeReturn::Lingers() const {
  constexpr int64_t kLongestUs = 250'000;
  return stage_ == Stage::kDrains && group_->context()->whole().has_several_sites() &&
         group_->now_us() < stage_us_ + std::min(kLongestUs, group_->TimeoutUs() / 4);
}

}  // namespace cartwheel::strict
