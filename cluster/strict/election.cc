#include "cluster/strict/election.h"

#include <algorithm>
#include <cstdlib>
#include <utility>

namespace cartwheel::strict {

namespace {

constexpr int64_t kForcedForMs = 60'000;
constexpr int64_t kLongestPollUs = 50'000;

bool IsWiped(const SerialResponse& replica) {
  return replica.remains == Remains::kNothing && replica.recovery != Recovery::kSound;
}

// Copies without a serial are equal when the database becomes strict, unless one was lost since.
auto RankOfCopy(const SerialResponse& replica) {
  return std::tuple(replica.serial, !replica.serial.empty() || replica.recovery == Recovery::kSound,
                    !IsWiped(replica));
}

}  // namespace

uint8_t Election::counting() const {
  const int64_t life_us = (group_->Holds(group_->self()) ? 2 : 4) * group_->TimeoutUs();
  return way_ != 0 && group_->now_us() < counted_us_ + life_us ? counting_ : 0;
}

void Election::NoteCounting(uint8_t counting) {
  counting_ = counting;
  counted_us_ = group_->now_us();
}

void Election::Excuse() {
  counted_us_ = group_->now_us();
  if (hears_until_us_ != 0 && home_ == promise())
    hears_until_us_ = std::max(hears_until_us_, group_->now_us() + group_->TimeoutUs() / 2);
}

bool Election::IsChosenInPlacement() const {
  return std::max(chosen_in_, copy_->chosen().ballot.placement) == group_->context()->placement();
}

std::optional<SerialResponse> Election::Recent(NodeId replica) const {
  return AnswerSince(replica, group_->now_us() - 40 * kLongestPollUs);
}

std::optional<Serial> Election::SerialOf(NodeId replica) const {
  const std::optional<SerialResponse> answer = Recent(replica);
  return answer ? std::optional(answer->serial) : std::nullopt;
}

bool Election::HasIntactMajority() const {
  return !group_->LacksMostSeats() && group_->IsMajority([this](NodeId node) {
    const std::optional<SerialResponse> voter = Recent(node);
    return voter && voter->recovery == Recovery::kSound && !voter->serial.empty();
  });
}

int64_t Election::PollUs() const { return std::min(group_->TimeoutUs() / 10, kLongestPollUs); }

// --- roles and promises ---

void Election::Become(Role role) {
  CHECK(role == Role::kNone || role_ == (role == Role::kHome ? Role::kCandidate : Role::kNone));
  role_ = role;
  CheckInvariants();
}

void Election::CheckInvariants() const {
  CHECK(!is_chosen_ || home_.node == group_->self());
  if (role_ == Role::kNone) return;
  CHECK(promise().node == group_->self() && highest_ <= promise());
  CHECK(has_won() ? is_sound() : pledged_->recovery != Recovery::kAsks);
}

bool Election::Abstains() const {
  return group_->IsUnfit() && group_->now_us() < spared_us_ + group_->NodeTimeoutUs();
}

void Election::Promise(const HomeBallot& ballot) {
  constexpr int kMostDoublings = 3;
  if (ballot <= promise()) return;
  NoteHigher(ballot);
  pledged_->promise = ballot;
  group_->common()->is_control_dirty = true;
  hears_until_us_ = 0;
  // Slow disks need longer for their promises.
  quiet_until_us_ =
      group_->now_us() + (group_->TimeoutUs() / 2 << std::min(promises_++, kMostDoublings));
}

bool Election::Admits(const HomeBallot& ballot) {
  if (pledged_->recovery == Recovery::kAsks || !group_->Holds(group_->self())) return false;
  if (ballot < promise()) return false;
  if (ballot.placement != group_->context()->placement()) return false;
  // The loop waits until a promise is on the disk, so a stalled disk would stop the whole node.
  if (ballot > promise() && Abstains()) return false;
  Promise(ballot);
  return true;
}

void Election::NoteHigher(const HomeBallot& ballot) {
  highest_ = std::max(highest_, ballot);
  CODE_PROBE_IF(group_, "strict/candidate-outbid", role_ == Role::kCandidate && ballot > promise());
  if (ballot > promise()) Resign();
}

void Election::Resign() {
  if (has_won() && Successor() != 0) succession_us_ = group_->now_us();
  if (Successor() != 0) is_chosen_ = false;
  if (has_won()) way_ = 0;
  Become(Role::kNone);
}

void Election::SetRecovery(Recovery recovery) {
  if (std::exchange(pledged_->recovery, recovery) != recovery)
    group_->common()->is_control_dirty = true;
}

// --- a chosen successor ---

NodeId Election::Successor() const {
  const bool holds = succession_.ballot == promise() && group_->Votes(succession_.successor) &&
                     group_->now_us() < succession_us_ + group_->StallUs();
  return holds ? succession_.successor : 0;
}

// Calls wait while a home waits for its successor. So a repeated proposal does not prolong that.
void Election::NoteSuccession(const HomeProposal& succession) {
  if (succession.ballot != promise() || !group_->Votes(succession.successor)) return;
  if (succession.successor == promise().node) {
    if (!has_won() || home_ != promise()) return;
    is_chosen_ = true;
    group_->common()->has_given_way = false;
    return;
  }
  if (has_won() && succession_.ballot == promise() &&
      group_->now_us() < succession_us_ + group_->NodeTimeoutUs() + group_->TimeoutUs())
    return;
  succession_ = succession;
  succession_us_ = group_->now_us();
}

void Election::Propose(const NodeStep& step, const HomeProposal& succession) {
  NoteSuccession(succession);
  if (group_->now_us() < proposed_us_ + PollUs()) return;
  proposed_us_ = group_->now_us();
  AskWith(step, succession);
}

std::optional<SerialResponse> Election::AnswerSince(NodeId replica, int64_t asked_us) const {
  if (replica == group_->self()) return Own();
  const auto heard = heard_.find(replica);
  if (heard == heard_.end() || heard->second.asked_us < asked_us) return std::nullopt;
  return heard->second;
}

// --- messages ---

void Election::NoteHome(const HomeBallot& ballot, NodeId way) {
  if (ballot < home_) return;
  if (ballot > home_) new_home_us_ = group_->now_us();
  if (ballot > home_ || way == ballot.node) home_answered_us_ = group_->now_us();
  const bool is_direct = group_->now_us() < home_answered_us_ + group_->TimeoutUs() / 2;
  const bool keeps_way =
      ballot == home_ && way_ != 0 && way_ != ballot.node && Fresh(way_) && Fresh(way_)->hears_home;
  home_ = ballot;
  if (ballot.node != group_->self()) is_chosen_ = false;
  if (is_direct || !keeps_way) way_ = is_direct ? ballot.node : way;
}

// A replica may hear the home, and still be unable to dial it.
void Election::TryNextRelay() {
  trusted_way_us_ = group_->now_us();
  const auto voters = group_->voters();
  const auto last = static_cast<size_t>(std::ranges::find(voters, way_) - voters.begin());
  for (size_t i = 1; i < voters.size(); ++i) {
    const NodeId node = voters[(last + i) % voters.size()];
    const std::optional<SerialResponse> said = Fresh(node);
    if (node == group_->self() || !said || !said->hears_home || said->promise != home_) continue;
    CODE_PROBE(group_, "strict/next-relay-tried");
    way_ = node;
    return;
  }
}

bool Election::OnFeed(const NodeStep& step, const FeedRequest& request) {
  const NodeId from = request.ballot.node;
  if (!group_->Votes(from)) return false;
  if (!Admits(request.ballot)) {
    CODE_PROBE_IF(group_, "strict/feed-from-deposed-home", request.ballot < promise());
    if (request.ballot < promise())
      step.Respond(from,
                   FeedResponse{group_->name(), group_->context()->placement(), promise(), 0, {}});
    return false;
  }
  hears_until_us_ = group_->now_us() + group_->TimeoutUs() / 2 + request.busy_us;
  promises_ = 0;
  NoteCounting(request.counting);
  if (request.ballot > home_) NoteHome(request.ballot, from);
  return true;
}

// A home that serves is better than one that would leave a voter behind.
bool Election::IsWanted() const {
  const auto lives = [this](NodeId node) { return group_->context()->liveness.IsAlive(node); };
  return wanted_ == group_->self() && !group_->common()->has_given_way &&
         (!HearsHome() || std::ranges::all_of(group_->voters(), lives));
}

SerialResponse Election::Own() const {
  return {.name = group_->name(),
          .placement = group_->context()->placement(),
          .promise = promise(),
          .serial = copy_->serial(),
          .chosen_in = copy_->chosen().ballot.placement,
          .recovery = pledged_->recovery,
          .counting = counting_,
          .hears_home = HearsHome(),
          .is_unwilling =
              group_->common()->ends || !group_->HasRoom(group_->self()) || group_->IsUnfit(),
          .is_doubtful = copy_->HasDoubtfulHole(),
          .remains = copy_->remains(),
          .is_wanted = IsWanted(),
          .is_chosen = is_chosen_};
}

void Election::OnRequest(const NodeStep& step, NodeId from, const SerialRequest& request) {
  if (from == promise().node && request.promise == promise() && !request.stands)
    hears_until_us_ = 0;
  if (request.stands && request.promise.node == from && group_->Votes(from))
    Admits(request.promise);
  NoteSuccession(request.succession);
  // The others would wait for this node to stand, if its unstored batch has the highest serial.
  if (way_ == 0 && Abstains()) return;
  SerialResponse response = Own();
  response.run = request.run;
  response.asked_us = request.asked_us;
  step.Respond(from, response);
}

void Election::OnResponse(NodeId from, const SerialResponse& response) {
  NodeContext* const context = group_->context();
  if (response.run != context->replica.births()->era() ||
      response.placement != context->placement())
    return;
  if (response.asked_us < heard_[from].asked_us) return;
  heard_[from] = {response, group_->now_us()};
  if (!group_->Votes(from)) return;
  NoteHigher(response.promise);
  chosen_in_ = std::max(chosen_in_, response.chosen_in);
  if (!response.hears_home || response.promise.node == group_->self()) {
    if (from == way_ && response.asked_us > home_answered_us_) way_ = 0;
    return;
  }
  if (response.promise >= home_) NoteCounting(response.counting);
  NoteHome(response.promise, from);
  if (from == response.promise.node && response.serial.ballot > to_reach_.ballot) {
    to_reach_ = response.serial;
    to_store_ = 0;
  }
}

void Election::OnPeerLost(NodeId peer) {
  if (peer == promise().node) hears_until_us_ = 0;
  if (peer == home_.node) home_answered_us_ = 0;
  if (peer == way_) way_ = 0;
  if (const auto heard = heard_.find(peer); heard != heard_.end()) heard->second.at_us = 0;
}

void Election::OnPlacementChanged() {
  CODE_PROBE_IF(group_, "strict/placement-ends-candidacy", role_ == Role::kCandidate);
  Resign();
  is_chosen_ = false;
  heard_.clear();
  way_ = 0;
  promises_ = 0;
  hears_until_us_ = looks_since_us_ = quiet_until_us_ = asked_us_ = 0;
}

// A home that has resigned names its successor, because the proposal may come later than this.
void Election::Ask(const NodeStep& step) {
  AskWith(step,
          promise().node == group_->self() && Successor() != 0 ? succession_ : HomeProposal());
}

void Election::AskWith(const NodeStep& step, const HomeProposal& succession) {
  NodeContext* const context = group_->context();
  asked_us_ = group_->now_us();
  SerialRequest request{group_->name(), context->epoch(), context->replica.births()->era(),
                        asked_us_, has_won() ? HomeBallot() : promise()};
  request.succession = succession;
  const auto lives = [context](NodeId node) { return context->liveness.IsAlive(node); };
  const auto voters = group_->voters();
  const bool asks_all = AsksGainers() || (context->other_sites != nullptr &&
                                          (way_ == 0 || std::ranges::none_of(voters, lives)));
  for (const NodeId node : asks_all ? group_->holders() : NodeList(voters.begin(), voters.end())) {
    request.stands = role_ == Role::kCandidate && group_->Votes(node);
    if (node != group_->self()) step.Request(node, request);
  }
}

// --- after a possible loss ---

// No other voter can tell the only one that its placement has ended. Its gainers can.
bool Election::AsksGainers() const {
  return pledged_->recovery == Recovery::kAsks && group_->voters().size() == 1 &&
         group_->Votes(group_->self());
}

void Election::Recover() {
  const auto has_told = [this](NodeId node) {
    return node == group_->self() || heard_.contains(node);
  };
  if (pledged_->recovery == Recovery::kAsks) {
    if (!std::ranges::all_of(group_->voters(), has_told)) return;
    const auto is_awaited = [&](NodeId node) { return group_->Holds(node) && !has_told(node); };
    if (AsksGainers() && std::ranges::any_of(group_->holders(), is_awaited)) return;
    CODE_PROBE(group_, "strict/promise-recovered");
    Promise(highest_);
    quiet_until_us_ = 0;
    SetRecovery(Recovery::kFollows);
  }
  if (to_reach_.empty() || to_reach_.ballot != promise() || copy_->serial() < to_reach_) return;
  if (to_store_ == 0) to_store_ = copy_->sequence();
  if (group_->IsStored(to_store_)) SetRecovery(Recovery::kSound);
}

// --- standing ---

std::optional<SerialResponse> Election::Fresh(NodeId node) const {
  if (node == group_->self()) return Own();
  const auto found = heard_.find(node);
  if (found == heard_.end() || found->second.at_us == 0 || found->second.asked_us < looks_since_us_)
    return std::nullopt;
  if (group_->now_us() > found->second.at_us + group_->TimeoutUs() / 2) return std::nullopt;
  return found->second;
}

Election::Prospect Election::ProspectOf(bool by_promises) const {
  using enum Prospect;
  const SerialResponse own = Own();
  if (own.remains == Remains::kPart && !may_lose_) return kLoses;
  const auto answers = [&](NodeId node) {
    const std::optional<SerialResponse> voter = Fresh(node);
    return voter && voter->recovery != Recovery::kAsks &&
           (!by_promises || voter->promise == promise());
  };
  const auto agrees = [&](NodeId node) {
    return answers(node) && RankOfCopy(*Fresh(node)) <= RankOfCopy(own);
  };
  const auto counts = [&](NodeId node) {
    return agrees(node) && Fresh(node)->recovery == Recovery::kSound;
  };
  // Such a voter need not copy, so it keeps the records of this node's holes.
  const auto is_equal = [&](NodeId node) {
    return counts(node) && !own.serial.empty() && Fresh(node)->serial == own.serial;
  };
  // After a removal of most replicas, those that are left count as all.
  const bool is_new = own.serial.ballot.placement != group_->context()->placement();
  const Prospect by_majority =
      own.serial.empty() || (is_new && group_->LacksMostSeats()) ? kWinsAfterLoss : kWinsWhole;
  if (own.is_doubtful ? group_->IsMajority(is_equal) : group_->IsMajority(counts))
    return by_majority;
  if (!std::ranges::all_of(group_->voters(), answers)) return kLoses;
  // A batch that half of the replicas lack was never chosen. So an intact copy may pass over it.
  if (!own.is_doubtful && is_sound() && group_->IsHalf(counts)) return by_majority;
  if (!std::ranges::all_of(group_->voters(), agrees)) return kLoses;
  // After a power loss, the best of all copies serves. The loss of most disks needs an operator.
  const auto is_wiped = [this](NodeId node) { return IsWiped(*Fresh(node)); };
  const bool serves = may_lose_ || !group_->IsMajority(is_wiped) || is_wiped(group_->self());
  if (!serves) return kLoses;
  return group_->IsMajority(counts) ? by_majority : kWinsAfterLoss;
}

std::optional<FarDoubt> Election::DoubtAfterLoss() const {
  if (is_forced_) return std::nullopt;
  return DoubtOfOtherSites(*group_, copy_->serial(), [this](NodeId node) { return Fresh(node); });
}

bool Election::WouldWin(bool by_promises) const {
  const Prospect prospect = ProspectOf(by_promises);
  return prospect == Prospect::kWinsAfterLoss ? !DoubtAfterLoss() : prospect != Prospect::kLoses;
}

void Election::WarnOfOtherSites(const NodeStep& step) {
  constexpr int64_t kAgainUs = 60'000'000;
  const int64_t now_us = group_->now_us();
  if (now_us < looks_since_us_ + 2 * group_->TimeoutUs()) return;
  if (warned_us_ > looks_since_us_ && now_us < warned_us_ + kAgainUs) return;
  const auto is_no_better = [this](NodeId node) {
    return Fresh(node) && !Fresh(node)->hears_home && Fresh(node)->serial <= copy_->serial();
  };
  if (HasIntactMajority() || !std::ranges::all_of(group_->voters(), is_no_better)) return;
  if (const std::optional<FarDoubt> doubt = DoubtAfterLoss()) {
    LogFarDoubt(step, *group_, *doubt);
    warned_us_ = now_us;
  }
}

bool Election::ShouldStand() {
  if (Abstains()) return false;
  if (group_->context()->replica.disk().TakesNothing() && !group_->ReadsWithoutRoom()) return false;
  const int64_t now_us = group_->now_us();
  const int64_t timeout_us = group_->TimeoutUs();
  const auto merit = [this](NodeId node, const SerialResponse& one) {
    return std::tuple(!one.is_doubtful, RankOfCopy(one), !one.is_unwilling, node == Successor(),
                      one.is_chosen, one.is_wanted);
  };
  const auto own = merit(group_->self(), Own());
  bool is_earlier = true;  // in the preference list
  bool yields = false;
  for (const NodeId node : group_->voters()) {
    is_earlier = is_earlier && node != group_->self();
    const std::optional<SerialResponse> other = Fresh(node);
    if (!other) {
      if (group_->context()->liveness.IsAlive(node) && now_us < looks_since_us_ + timeout_us / 2)
        return false;
    } else if (other->hears_home && other->promise.node != group_->self()) {
      yields_until_us_ = 0;
      return false;
    } else if (other->recovery != Recovery::kAsks) {
      yields = yields || merit(node, *other) > own || (merit(node, *other) == own && is_earlier);
    }
  }
  if (now_us < quiet_until_us_ || !WouldWin(false)) {
    yields_until_us_ = 0;
    return false;
  }
  // The better replica may reach no majority.
  if (yields_until_us_ == 0) {
    yields_until_us_ =
        now_us + timeout_us +
        static_cast<int64_t>(group_->context()->random.Below(static_cast<uint64_t>(timeout_us)));
  }
  CODE_PROBE_IF(group_, "strict/worse-replica-stands", yields && now_us >= yields_until_us_);
  return !yields || now_us >= yields_until_us_;
}

void Election::Look(const NodeStep& step) {
  NodeContext* const context = group_->context();
  const int64_t forced_ms = group_->entry().forced_ms;
  is_forced_ = forced_ms != 0 && std::abs(step.now.wall_ms - forced_ms) < kForcedForMs;
  may_lose_ = is_forced_ || context->options.programs.in_memory;
  if (looks_since_us_ == 0) {
    looks_since_us_ = group_->now_us();
    yields_until_us_ = 0;
    Ask(step);
  }
  if (context->other_sites != nullptr) WarnOfOtherSites(step);
  if (role_ == Role::kNone && pledged_->recovery != Recovery::kAsks && ShouldStand()) {
    const HomeBallot above = std::max({highest_, promise(), copy_->serial().ballot});
    if (above.placement > context->placement()) return;
    Promise({context->placement(), above.counter + 1, group_->self()});
    Become(Role::kCandidate);
    Ask(step);
  }
  if (role_ != Role::kCandidate || !WouldWin(true)) return;
  CODE_PROBE_IF(group_, "strict/election-after-loss",
                !copy_->serial().empty() && ProspectOf(true) == Prospect::kWinsAfterLoss);
  CODE_PROBE_IF(group_, "strict/partial-copy-wins-by-force",
                is_forced_ && copy_->remains() == Remains::kPart);
  SetRecovery(Recovery::kSound);
  Become(Role::kHome);
  copy_->AcceptHoles();
  promises_ = 0;
  looks_since_us_ = quiet_until_us_ = 0;
  NoteHome(promise(), group_->self());
  ++context->counters.strict_elections;
}

void Election::Work(const NodeStep& step, bool doubts_way) {
  CheckInvariants();
  if (has_won() || !group_->IsUnfit() ||
      group_->HasMajority(counting() & ~group_->BitOf(group_->self())))
    spared_us_ = group_->now_us();
  if (has_won()) return;
  if (!doubts_way || way_ == 0 || way_ == home_.node) trusted_way_us_ = group_->now_us();
  if (group_->now_us() > trusted_way_us_ + group_->TimeoutUs()) TryNextRelay();
  const bool recovers = !is_sound() && group_->Holds(group_->self());
  if (recovers) Recover();
  const bool looks = !HearsHome() && group_->Votes(group_->self());
  looks ? Look(step) : void(looks_since_us_ = 0);
  if (has_won()) return;
  const bool is_urgent = looks || recovers || doubts_way || way_ == 0 || way_ != home_.node ||
                         (group_->Switches() && !IsChosenInPlacement());
  if (!is_urgent && HearsHome()) return;
  // A new home has yet to hear its followers.
  const bool is_new = group_->now_us() < new_home_us_ + 10 * kLongestPollUs;
  const int64_t pause_us = PollUs() * (is_urgent || is_new ? 1 : 20);
  if (asked_us_ == 0 || group_->now_us() >= asked_us_ + pause_us) Ask(step);
}

}  // namespace cartwheel::strict
