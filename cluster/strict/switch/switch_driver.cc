#include "cluster/strict/switch/switch_driver.h"

#include <fmt/format.h>

#include <algorithm>

#include "cluster/links/link_gauge.h"
#include "cluster/ring/layout_changes.h"
#include "cluster/ring/strict_changes.h"

namespace cartwheel::strict {

namespace {

constexpr int64_t kSwitchPollUs = 5000;

std::unexpected<Status> NoSwitch(std::string why) {
  return Error(ErrorCode::kInvalid, std::move(why));
}

std::unexpected<Status> NeedsMember(NodeId node) {
  return NoSwitch(fmt::format(
      "a switch needs all members, and node {} is down: start it, or take it out with DYN.REMOVE",
      FormatNodeId(node)));
}

}  // namespace

Result<std::deque<SwitchDriver::Stage>> SwitchDriver::Plan(const StrictOperation& operation) const {
  using enum SwitchStep;
  const ClusterState& state = context_->whole();
  const StrictMode mode = state.StrictModeOf(operation.db);
  if (mode == StrictMode::kOn && operation.on) {
    if (!operation.force) return std::deque<Stage>();
    return std::deque<Stage>{ForceCheck::kMayHelp, StrictMode::kOn};
  }
  if (const auto may = MaySwitchStrict(state, operation.db); !may)
    return std::unexpected(may.error());
  if (mode == StrictMode::kOff && !operation.on) return std::deque<Stage>();
  if (operation.on)
    return std::deque<Stage>{kPrepare, StrictMode::kHeld, kEndWork, kHandOver,
                             kCompare, StrictMode::kOn,   kLearn};
  // No node may send a merge while another would refuse it.
  return std::deque<Stage>{kPrepare, StrictMode::kDraining, kEndWork, kHandOver,
                           kCompare, StrictMode::kHeld,     kLearn,   StrictMode::kOff,
                           kLearn};
}

Result<std::deque<SwitchDriver::Stage>> SwitchDriver::Plan(const LayoutOperation& operation) const {
  using enum SwitchStep;
  using enum LayoutChange::Kind;
  const auto [db, together, flushes] = operation;
  const ClusterState& state = context_->whole();
  if (state.settings.keys.together.Contains(db) == together && !flushes) return std::deque<Stage>();
  if (const auto may = MayChangeLayout(state, db, together); !may)
    return std::unexpected(may.error());
  // The first search only spares the clients of a database in use a pause.
  std::deque<Stage> stages{kTellMode, kFindKey, kClose,   kDrain,
                           kSendOn,   kSeal,    kFindKey, together ? kTogether : kSpread,
                           kLearn};
  if (flushes) std::erase(stages, Stage(kFindKey));
  return stages;
}

template <typename Operation>
void SwitchDriver::Begin(const NodeStep& step, uint64_t client, const Operation& operation) {
  const ClusterState& state = context_->whole();
  const auto is_closed = [](const auto& one) { return one.second.mode != StrictMode::kOn; };
  Result<std::deque<Stage>> stages =
      NoSwitch("another switch is under way: try again when it has ended");
  if (!switch_ && !state.layouts.closed && std::ranges::none_of(state.strict, is_closed))
    stages = Plan(operation);
  if (!stages) return step.effects->answers.push_back({client, 0, std::move(stages.error())});
  switch_ = {client,         operation.db, operation, *std::move(stages), context_->epoch(),
             common_->now_us};
  const StrictOperation* const asked = switch_->strict();
  if (asked != nullptr && asked->on && asked->force)
    switch_->stages.emplace_back(ForceCheck::kServes);
  evicting_ = 0;
}

void SwitchDriver::Start(const NodeStep& step, uint64_t client, const StrictOperation& operation) {
  Begin(step, client, operation);
}

void SwitchDriver::Start(const NodeStep& step, uint64_t client, const LayoutOperation& operation) {
  Begin(step, client, operation);
}

void SwitchDriver::OnResponse(const NodeStep& /*step*/, NodeId from,
                              const SwitchResponse& response) {
  if (!switch_ || response.request != switch_->request) return;
  switch_->heard_us[from] = common_->now_us;
  if (response.evicts && switch_->strict() != nullptr && switch_->strict()->on) evicting_ = from;
  if (response.is_done) switch_->figures[from] = response.figure;
  if (!response.is_done) switch_->far_ask_us.erase(from);
}

bool SwitchDriver::IsLate() const {
  return common_->now_us > switch_->since_us + context_->options.node_timeout_ms * 1000;
}

Result<bool> SwitchDriver::Decide(const NodeStep& step, StrictMode mode) {
  const uint32_t db = switch_->db;
  if (context_->epoch() == switch_->epoch) {
    if (IsLate())
      return NoSwitch("the members have not decided in time: see DYN.STRICT for the outcome");
    membership_->SetStrictMode(step.now, db, mode, step.effects);
    return false;
  }
  if (context_->epoch() != ++switch_->epoch || context_->state->StrictModeOf(db) != mode) {
    return NoSwitch("another change of the ring came between: try again");
  }
  switch_->since_us = common_->now_us;
  return true;
}

Result<bool> SwitchDriver::Decide(const NodeStep& step, LayoutChange::Kind kind) {
  const uint32_t db = switch_->db;
  // The context may not have adopted a decision of this step yet.
  const ClusterState& state = membership_->state();
  // FORCE may make another state of the same epoch.
  const bool fits =
      kind == LayoutChange::Kind::kClose ? !state.strict.contains(db) : state.layouts.closed == db;
  if (state.epoch == switch_->epoch && fits) {
    if (IsLate())
      return NoSwitch("the members have not decided in time: see DYN.LAYOUT for the outcome");
    membership_->ChangeLayout(step.now, {kind, db, switch_->flush_time}, step.effects);
    return false;
  }
  const bool is_decided =
      kind == LayoutChange::Kind::kClose
          ? state.epoch == switch_->epoch + 1 && state.layouts.closed == db
          : state.layouts.HasChangedAfter(db, switch_->epoch) &&
                state.settings.keys.together.Contains(db) == switch_->layout()->together;
  if (!is_decided) return NoSwitch("another change of the ring came between: try again");
  CODE_PROBE_IF(context_, "strict/layout-changed", kind != LayoutChange::Kind::kClose);
  switch_->epoch = state.epoch;
  switch_->since_us = common_->now_us;
  return true;
}

// Polls would fill a slow link. So a member of another site gets the next one only when it has said
// that it is not done, or after a pause.
bool SwitchDriver::MayAsk(NodeId node) {
  constexpr int64_t kFarPollUs = 100'000;
  if (!context_->links.IsFar(node)) return true;
  int64_t& ask_us = switch_->far_ask_us[node];
  if (common_->now_us < ask_us) return false;
  ask_us = common_->now_us + kFarPollUs;
  return true;
}

Result<bool> SwitchDriver::Survey(const NodeStep& step, SwitchStep asked, AskSelf ask_self) {
  constexpr int64_t kLongestPreparationUs = 3'600'000'000;
  const uint32_t db = switch_->db;
  if (switch_->request == 0) switch_->request = context_->NewOperation();
  const bool asks = common_->now_us >= switch_->ask_us;
  if (asks) switch_->ask_us = common_->now_us + kSwitchPollUs;
  const SwitchRequest request{db, switch_->epoch, switch_->request, asked};
  NodeId awaited = 0;
  for (const NodeId node : context_->whole().MemberIds()) {
    if (asks && node == context_->self()) OnResponse(step, node, ask_self(request));
    if (asks && node != context_->self() && MayAsk(node)) step.Request(node, request);
    if (switch_->figures.contains(node)) continue;
    // One slow request marks a node as down, even if it answers all others.
    const auto heard = switch_->heard_us.find(node);
    const bool answers = heard != switch_->heard_us.end() &&
                         common_->now_us < heard->second + context_->timeouts.ReplicaUs();
    if (answers || context_->liveness.IsAlive(node)) {
      awaited = node;
    } else if (asked != SwitchStep::kLearn) {
      return NeedsMember(node);
    }
  }
  if (asked == SwitchStep::kLearn) return awaited == 0 || IsLate();
  if (evicting_ != 0) {
    return NoSwitch(fmt::format(
        "node {} evicts keys, or has done so: restart it with `maxmemory-policy noeviction`",
        FormatNodeId(evicting_)));
  }
  if (context_->epoch() != switch_->epoch)
    return NoSwitch("another change of the ring came between: try again");
  const bool prepares = asked == SwitchStep::kPrepare ||
                        (asked == SwitchStep::kFindKey && !context_->state->layouts.closed);
  if (awaited == 0 && switch_->layout() != nullptr) return JudgeLayout(step, asked);
  const bool is_late =
      prepares ? common_->now_us > switch_->since_us + kLongestPreparationUs : IsLate();
  if (!is_late) return awaited == 0 ? Judge(asked) : false;
  if (awaited == 0)
    return NoSwitch("the replicas still differ, so the old mode returns: try again");
  return NoSwitch(
      fmt::format("node {} was not ready within node-timeout, so the old mode returns: try again "
                  "when it is well",
                  FormatNodeId(awaited)));
}

Result<bool> SwitchDriver::Judge(SwitchStep asked) {
  constexpr int kMostComparisons = 4;
  const StrictOperation& operation = *switch_->strict();
  std::set<uint64_t> figures;
  // After ON, the other sites copy from the home. After OFF, all that they hold would merge.
  const uint16_t slot = context_->SlotOf({operation.db, {}});
  const Ring& voting = context_->RingOf(VotingSiteOf(context_->whole(), operation.db));
  for (const NodeId node :
       operation.on ? KnownRing::HoldersIn(voting, slot) : context_->HoldersInAllSites(slot))
    figures.insert(switch_->figures[node]);
  if (asked == SwitchStep::kPrepare) {
    switch_->since_us = common_->now_us;
    const uint64_t keys = *figures.rbegin();
    // FORCE also drops siblings, so their error comes before one that asks for FORCE.
    if (keys == 0 && operation.on && !operation.force) {
      const ClusterState& whole = context_->whole();
      return HasCopiesForStrict(whole, VotingSiteOf(whole, operation.db)).transform([] {
        return true;
      });
    }
    if (keys == 0 || operation.force) return true;
    if (!operation.on) {
      return NoSwitch(
          fmt::format("{0} {1} damaged, and no replica has {2}: give {2} up with DEL, or use FORCE",
                      keys, keys == 1 ? "key is" : "keys are", keys == 1 ? "it" : "them"));
    }
    return NoSwitch(
        fmt::format("{} {} siblings, and would keep only the one that GET shows: merge them "
                    "with DYN.GET and DYN.PUT, or use FORCE",
                    keys, keys == 1 ? "key has" : "keys have"));
  }
  if (asked == SwitchStep::kCompare && figures.size() > 1) {
    // The last writes may still be on their way, or those of other databases in the slot.
    const bool repairs = operation.on && ++switch_->comparisons >= kMostComparisons;
    switch_->stages.insert(switch_->stages.begin() + 1,
                           repairs ? SwitchStep::kRepair : SwitchStep::kCompare);
  }
  return true;
}

Result<bool> SwitchDriver::JudgeLayout(const NodeStep& step, SwitchStep asked) {
  const uint32_t db = switch_->db;
  const bool is_closed = context_->state->layouts.closed == db;
  if (!is_closed) switch_->since_us = common_->now_us;
  const auto [node, figure] =
      *std::ranges::max_element(switch_->figures, {}, [](const auto& one) { return one.second; });
  if (figure == 0) return true;
  if (asked == SwitchStep::kTellMode && db == 0 && !switch_->layout()->together) {
    return NoSwitch(
        fmt::format("node {} has `redis-mode standalone`, which needs database 0 together: spread "
                    "another database, or restart such nodes with `redis-mode both`",
                    FormatNodeId(node)));
  }
  if (asked == SwitchStep::kFindKey) {
    CODE_PROBE_IF(context_, "strict/key-found-after-closing", is_closed);
    return NoSwitch(
        fmt::format("database {} has keys at node {}: stop its writers, take a backup, change the "
                    "layout with FLUSH (--flush), and restore the database",
                    db, FormatNodeId(node)));
  }
  if (asked != SwitchStep::kSeal) return true;
  if (HybridClock::ToWall(figure) > step.now.wall_ms + context_->options.max_clock_skew_ms) {
    return NoSwitch(fmt::format("the clock of node {} is far ahead: correct it, and try again",
                                FormatNodeId(node)));
  }
  switch_->flush_time = figure;
  return true;
}

void SwitchDriver::End(const NodeStep& step, const Result<void>& result) {
  Answer& answer = step.effects->answers.emplace_back();
  answer.id = switch_->client;
  answer.result = Done{};
  if (!result) answer.result = result.error();
  if (!result) asked_us_[switch_->db] = INT64_MIN / 2;
  switch_.reset();
}

void SwitchDriver::Reopen(const NodeStep& step) {
  const ClusterState& state = *context_->state;
  const auto is_closed = [&state](uint32_t db) {
    return state.layouts.closed == db || state.StrictModeOf(db) == StrictMode::kHeld ||
           state.StrictModeOf(db) == StrictMode::kDraining;
  };
  std::erase_if(asked_us_, [&](const auto& one) { return !is_closed(one.first); });
  const auto is_abandoned = [this](uint32_t db) {
    const int64_t asked_us = asked_us_.try_emplace(db, common_->now_us).first->second;
    return common_->now_us >= asked_us + context_->options.node_timeout_ms * 1000;
  };
  if (const auto db = membership_->state().layouts.closed; db && is_abandoned(*db)) {
    CODE_PROBE(context_, "strict/abandoned-closing-undone");
    return membership_->ChangeLayout(step.now, {LayoutChange::Kind::kOpen, *db}, step.effects);
  }
  for (const auto& [db, entry] : state.strict) {
    if (entry.mode == StrictMode::kOn || !is_abandoned(db)) continue;
    CODE_PROBE(context_, "strict/abandoned-switch-undone");
    return membership_->SetStrictMode(
        step.now, db, state.IsStrict(db) ? StrictMode::kOn : StrictMode::kOff, step.effects);
  }
}

void SwitchDriver::Work(const NodeStep& step, AskSelf ask_self, Check check_force) {
  if (!membership_->ready())
    return switch_ ? End(step, NoSwitch("this node has left its ring")) : void();
  if (!switch_) return Reopen(step);
  common_->tick_us = std::min(common_->tick_us, step.now.mono_us + kSwitchPollUs);
  while (!switch_->stages.empty()) {
    const Stage stage = switch_->stages.front();
    const auto* const mode = std::get_if<StrictMode>(&stage);
    const auto* const check = std::get_if<ForceCheck>(&stage);
    const auto* const layout = std::get_if<LayoutChange::Kind>(&stage);
    const Result<bool> is_over = mode != nullptr     ? Decide(step, *mode)
                                 : layout != nullptr ? Decide(step, *layout)
                                 : check != nullptr
                                     ? check_force(switch_->db, *check, &switch_->wait)
                                     : Survey(step, std::get<SwitchStep>(stage), ask_self);
    if (!is_over) return End(step, std::unexpected(is_over.error()));
    if (!*is_over) return;
    if (stage == Stage(ForceCheck::kMayHelp) && context_->epoch() != switch_->epoch)
      return End(step, NoSwitch("another change of the ring came between: try again"));
    switch_->stages.pop_front();
    switch_->request = 0;
    switch_->far_ask_us.clear();
    switch_->figures.clear();
    switch_->wait = {};
    if (check != nullptr) switch_->since_us = common_->now_us;
    if (switch_->stages.empty() || switch_->stages.front() != stage) switch_->ask_us = 0;
  }
  End(step, {});
}

}  // namespace cartwheel::strict
