#include "cluster/membership/changes/level_raiser.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <utility>

namespace cartwheel {
namespace {

constexpr int64_t kAskAgainMs = 100;
constexpr int64_t kRetryRiseMs = 5000;
// All members find the delay over at nearly the same time. So each waits this long for the one
// before it.
constexpr int64_t kStaggerUs = 100'000;
constexpr size_t kMostMembersNamed = 8;

}  // namespace

LevelRaiser::LevelRaiser(const NodeOptions& options, const Uses& uses)
    : options_(options),
      random_(*uses.random),
      ring_(*uses.ring),
      gossip_(*uses.gossip),
      flush_waits_(*uses.flush_waits),
      decider_(*uses.decider),
      releases_(*uses.releases),
      pledge_(*uses.pledge) {}

int64_t LevelRaiser::DueUs() const {
  const int64_t ripe_us = releases_.RipeAtUs(options_.upgrade_delay_ms);
  if (ripe_us == INT64_MAX || !ring_.ready()) return INT64_MAX;
  const ClusterState& state = ring_.state();
  const int64_t rank = state.Find(ring_.self()) - state.members.data();
  return std::max(ripe_us, retry_at_us_) + rank * kStaggerUs;
}

int64_t LevelRaiser::NextDeadline() const {
  return rise_ ? std::min(rise_->ask_at_us, rise_->deadline_us) : DueUs();
}

void LevelRaiser::Raise(ControlStep step, uint64_t client_op_id) {
  const ClusterState& state = ring_.state();
  const auto supports_more = [&](const Member& member) {
    return releases_.HighestLevelOf(member.id) > state.level;
  };
  if (std::none_of(state.members.begin(), state.members.end(), supports_more)) {
    return step.Reply(client_op_id, Done{});
  }
  if (!rise_) Begin(step, options_.release.highest_level);
  rise_->clients.push_back(client_op_id);
  Advance(step);
}

void LevelRaiser::Begin(ControlStep step, uint32_t to_level) {
  rise_ = Rise();
  rise_->from_level = ring_.state().level;
  rise_->to_level = to_level;
  rise_->deadline_us = step.in_ms(LevelStageMs(options_));
  EnterStage(step, Stage::kSurvey);
}

void LevelRaiser::EnterStage(ControlStep step, Stage stage) {
  Rise& rise = *rise_;
  // A survey that begins again keeps its deadline. So a busy register cannot hold a client.
  if (stage > rise.stage) rise.deadline_us = step.in_ms(LevelStageMs(options_));
  rise.stage = stage;
  rise.state_hash = ring_.hash();
  rise.request = random_.Next();
  rise.ask_at_us = step.now.mono_us;
  if (stage == Stage::kDecide) {
    return decider_.Submit(step, {.kind = Wish::Kind::kLevel,
                                  .deadline_us = rise.deadline_us,
                                  .level = rise.to_level,
                                  .state_hash = rise.state_hash});
  }
  rise.silent = ring_.state().MemberIds();
  if (rise.to_level > rise.from_level) std::erase(rise.silent, ring_.self());
  if (stage == Stage::kPledge) pledge_.Give(step, rise.to_level);
}

void LevelRaiser::Advance(ControlStep step) {
  releases_.Judge(step.now.mono_us);
  if (!rise_ && step.now.mono_us >= DueUs()) Begin(step, releases_.common_level());
  while (rise_) {
    if (!ring_.ready()) return Fail(step, "this node is no longer a member");
    if (ring_.state().level > rise_->from_level) return Succeed(step);
    if (step.now.mono_us >= rise_->deadline_us) return Fail(step, WhoHoldsBack());
    if (rise_->state_hash != ring_.hash()) {
      EnterStage(step, Stage::kSurvey);
    } else if (HasEndedStage(step)) {
      EnterStage(step, rise_->stage == Stage::kSurvey ? Stage::kPledge : Stage::kDecide);
    } else {
      return Ask(step);
    }
  }
}

// A lone node waits for nobody. It must still store its pledge in an earlier turn than the rise,
// because an engine may write the new forms to its log in the middle of a turn.
bool LevelRaiser::HasEndedStage(ControlStep step) const {
  if (!rise_->silent.empty()) return false;
  if (rise_->stage == Stage::kSurvey) return true;
  return rise_->stage == Stage::kPledge && pledge_.IsStored(step);
}

void LevelRaiser::Ask(ControlStep step) {
  Rise& rise = *rise_;
  if (step.now.mono_us < rise.ask_at_us) return;
  rise.ask_at_us = step.in_ms(kAskAgainMs);
  const LevelAsk ask{rise.request, ring_.state().ring_id, ring_.state().epoch + 1,
                     rise.stage == Stage::kPledge ? rise.to_level : 0};
  for (const NodeId member : rise.silent) {
    // An older member's first ping after its upgrade tells us.
    if (member == ring_.self() || releases_.HighestLevelOf(member) <= rise.from_level) continue;
    step.Say(member, false, ask);
  }
}

void LevelRaiser::Receive(ControlStep step, NodeId from, const LevelAnswer& answer) {
  if (!rise_ || answer.request != rise_->request) return;
  releases_.Note(from, answer.release);
  if (answer.release.highest_level <= rise_->from_level) return;
  if (answer.waits_for_command && rise_->clients.empty()) {
    return Fail(step, NameOf(from) + " has upgrade-delay 0: raise the level with DYN.UPGRADE");
  }
  // That member begins a rise itself when its delay is over.
  if (answer.waits_for_delay && rise_->clients.empty()) return GiveUp(step);
  if (rise_->stage == Stage::kSurvey) {
    rise_->to_level = std::min(rise_->to_level, answer.release.highest_level);
  }
  std::erase(rise_->silent, from);
}

void LevelRaiser::Succeed(ControlStep step) {
  const std::vector<uint64_t> clients = std::move(rise_->clients);
  rise_.reset();
  if (clients.empty()) return;
  const std::vector<NodeId> peers = ring_.LivePeers();
  for (const NodeId peer : peers) gossip_.PushState(step, peer, false, true);
  for (const uint64_t client : clients) {
    flush_waits_.Add({client, ring_.state().epoch, step.in_ms(options_.replica_timeout_ms), peers});
  }
  flush_waits_.Tick(step);
}

void LevelRaiser::GiveUp(ControlStep step) {
  if (rise_->stage != Stage::kSurvey) pledge_.Withdraw(step);
  rise_.reset();
  retry_at_us_ = step.in_ms(kRetryRiseMs);
}

void LevelRaiser::Fail(ControlStep step, const std::string& why) {
  const Rise& rise = *rise_;
  const std::string text = fmt::format("the ring cannot rise from level {} to {}: {}",
                                       rise.from_level, NeededLevel(), why);
  if (rise.clients.empty()) failure_warning_.Log(step, text);
  for (const uint64_t client : rise.clients) step.Reply(client, Status{ErrorCode::kInvalid, text});
  GiveUp(step);
}

// The survey is content with any higher level. The pledges must be of the level that it has found.
uint32_t LevelRaiser::NeededLevel() const {
  return rise_->stage == Stage::kSurvey ? rise_->from_level + 1 : rise_->to_level;
}

std::string LevelRaiser::WhoHoldsBack() const {
  const std::vector<NodeId>& silent = rise_->silent;
  if (silent.empty() || rise_->state_hash != ring_.hash()) {
    return "the members did not decide in time, and may still do so: see DYN.STATUS, and try again";
  }
  std::vector<std::string> reasons;
  for (const NodeId member : silent) {
    if (reasons.size() == kMostMembersNamed) {
      reasons.push_back(fmt::format("and {} more, see DYN.NODES", silent.size() - reasons.size()));
      break;
    }
    const std::optional<Release> release = releases_.Of(member);
    if (release && release->highest_level < NeededLevel() && !ring_.IsDown(member)) {
      reasons.push_back(fmt::format("{} runs Cartwheel {}, whose highest level is {}: upgrade it",
                                    NameOf(member), VersionText(*release), release->highest_level));
    } else {
      reasons.push_back(NameOf(member) + " does not answer: start it, or use DYN.REMOVE");
    }
  }
  return fmt::format("{}", fmt::join(reasons, "; "));
}

std::string LevelRaiser::NameOf(NodeId member) const {
  const Member* const known = ring_.state().Find(member);
  if (known == nullptr) return "node " + FormatNodeId(member);
  return fmt::format("node {} ({})", FormatNodeId(member), ToString({known->host, known->port}));
}

}  // namespace cartwheel
