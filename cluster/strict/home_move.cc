#include "cluster/strict/home_move.h"

#include <fmt/format.h>

#include <string>
#include <utility>

namespace cartwheel::strict {

namespace {

std::unexpected<Status> NoMove(std::string why) {
  return Error(ErrorCode::kInvalid, std::move(why));
}

std::unexpected<Status> NoMoveTo(NodeId node, std::string_view why) {
  return NoMove(fmt::format("node {} {}", FormatNodeId(node), why));
}

void AnswerMove(const NodeStep& step, uint64_t client, const Result<void>& outcome) {
  if (client == kNobody) return;
  Answer& answer = step.effects->answers.emplace_back();
  answer.id = client;
  if (outcome) {
    answer.result = Done{};
  } else {
    answer.result = outcome.error();
  }
}

}  // namespace

void RefuseHomeMove(const NodeStep& step, uint64_t client, uint32_t db) {
  AnswerMove(step, client,
             NoMove(fmt::format("database {} is not strict: DYN.STRICT lists those that are", db)));
}

Result<void> HomeMove::MayStart(NodeId successor) const {
  const ClusterState& state = group_->context()->whole();
  if (state.Find(successor) == nullptr) return NoMoveTo(successor, "is no member: see DYN.NODES");
  if (!group_->Votes(successor)) {
    std::string voters;
    for (const NodeId node : group_->voters())
      voters.append(voters.empty() ? "" : ", ").append(FormatNodeId(node));
    return NoMoveTo(successor,
                    fmt::format("is no replica of database {}{}: choose one of {}", group_->db(),
                                state.has_several_sites() ? " in its home site" : "", voters));
  }
  if (move_ || group_->entry().mode != StrictMode::kOn)
    return NoMove("a switch or another move is under way: try again when it has ended");
  if (!group_->HasMajority(election_->counting()))
    return NoMove(
        fmt::format("database {} has no majority: see `cartwheelctl status`", group_->db()));
  if ((election_->counting() & group_->BitOf(successor)) == 0)
    return NoMoveTo(successor, "is behind: wait until it has caught up, or choose another replica");
  return {};
}

void HomeMove::Start(const NodeStep& step, uint64_t client, NodeId successor) {
  if (const Result<void> may = MayStart(successor); !may) return AnswerMove(step, client, may);
  move_ = Move{client, {election_->home(), successor}, group_->now_us()};
}

Result<bool> HomeMove::GoOn(const NodeStep& step, Move* move) {
  const NodeId successor = move->succession.successor;
  if (const std::optional<SerialResponse> said =
          election_->AnswerSince(successor, move->since_us)) {
    const bool is_served = said->hears_home && group_->HasMajority(said->counting);
    const bool serves = is_served && said->promise.node == successor;
    if (serves && said->is_chosen) return true;
    // Under its own ballot, the proposal tells the successor to stay.
    if (serves) move->succession.ballot = said->promise;
    if (!serves && said->is_unwilling)
      return NoMoveTo(successor,
                      "is stopping, or its disk is full or slow: choose another replica");
    if (is_served && said->promise > move->succession.ballot) {
      if (move->is_proposed)
        return NoMoveTo(said->promise.node, "has become the home meanwhile: try again");
      move->succession.ballot = said->promise;
    }
    move->is_proposed = true;
  }
  if (group_->now_us() > move->since_us + group_->NodeTimeoutUs()) {
    CODE_PROBE(group_, "strict/home-move-times-out");
    return NoMoveTo(successor,
                    "has not taken over in time: check its disk and links, and try again");
  }
  election_->Propose(step, move->is_proposed ? move->succession : HomeProposal());
  return false;
}

void HomeMove::Work(const NodeStep& step) {
  if (!move_) return;
  const uint64_t client = move_->client;
  const Result<bool> serves = GoOn(step, &*move_);
  if (serves == false) return;
  AnswerMove(step, client, serves.transform([](bool) {}));
  move_.reset();
}

void HomeMove::End(const NodeStep& step) {
  if (move_) RefuseHomeMove(step, move_->client, group_->db());
  move_.reset();
}

}  // namespace cartwheel::strict
