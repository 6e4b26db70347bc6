#include "cluster/search/covering_set.h"

#include <algorithm>
#include <map>
#include <set>
#include <tuple>
#include <utility>

namespace cartwheel::searching {
namespace {

bool Counts(const Asking* asking) { return asking->is_done() && !asking->matches.is_behind; }
bool Works(const Asking* asking) { return asking->Says(MatchesStatus::kWorks); }

size_t CountIf(std::span<const Asking* const> asked, const auto& holds) {
  return static_cast<size_t>(std::ranges::count_if(asked, holds));
}

// A GET goes to the database's home site, too.
uint8_t SiteToAsk(const NodeContext& context, uint32_t db) {
  return context.IsHomedElsewhere(db) ? context.state->home_sites.at(db).site : context.site;
}

}  // namespace

// In a cache, any one replica may be the last that has a key.
CoveringSet::CoveringSet(NodeContext* context, Exchange* exchange, Question question, uint8_t r,
                         NodeId home)
    : context_(context),
      exchange_(exchange),
      question_(std::move(question)),
      home_(home),
      site_(SiteToAsk(*context, question_.db)),
      r_(r != 0 ? r : ring().r()),
      asks_all_(context->replica.is_cache()) {
  const std::optional<uint16_t> slot = context_->state->settings.keys.SlotOfAll(question_.db);
  if (slot) first_ = ring().PartitionOf(*slot);
  asked_.resize(slot ? 1 : ring().partition_count());
  question_.placement = ring().placement_version();
}

std::span<const NodeId> CoveringSet::ReplicasOf(uint32_t partition) const {
  if (question_.is_strict) return {&home_, home_ != 0 ? 1U : 0U};
  return ring().Replicas(ring().FirstSlot(partition));
}

void CoveringSet::AskMore() {
  // All partitions prefer the same nodes, so that few are asked. The salt spreads the queries.
  const uint64_t salt = context_->random.Next() | 1;
  std::map<NodeId, std::vector<uint32_t>> plan;
  const auto preference = [&](NodeId node) {
    const Liveness& liveness = context_->liveness;
    return std::tuple(node == context_->self(), liveness.IsAlive(node), liveness.IsPrompt(node),
                      node * salt);
  };
  for (uint32_t i = 0; i < asked_.size(); ++i) {
    size_t hoped = CountIf(asked_[i], Counts) + CountIf(asked_[i], Works);
    if (hoped >= r_) continue;
    absl::InlinedVector<std::pair<decltype(preference(0)), NodeId>, 4> others;
    for (const NodeId node : ReplicasOf(first_ + i)) {
      if (std::ranges::count(asked_[i], node, &Asking::node) == 0)
        others.emplace_back(preference(node), node);
    }
    std::sort(others.rbegin(), others.rend());
    for (const auto& [rank, node] : others) {
      if (hoped >= r_ && !asks_all_) break;
      plan[node].push_back(i);
      hoped += std::get<1>(rank) ? 1 : 0;
    }
  }
  CODE_PROBE_IF(context_, "search/another-replica-asked", !askings_.empty() && !plan.empty());
  for (const auto& [node, partitions] : plan) {
    question_.partitions.clear();
    for (const uint32_t i : partitions) question_.Add(first_ + i);
    askings_.push_back(exchange_->Ask(node, question_));
    for (const uint32_t i : partitions) asked_[i].push_back(askings_.back().get());
  }
}

CoveringSet::State CoveringSet::Judge(const Asked& asked, size_t replicas) {
  const auto say = [&asked](MatchesStatus status) {
    return CountIf(asked, [status](const Asking* one) { return one->Says(status); });
  };
  const size_t needed = std::clamp<size_t>(replicas, 1, r_);
  const size_t working = say(MatchesStatus::kWorks);
  const size_t building = say(MatchesStatus::kBuilds);
  if (CountIf(asked, Counts) >= needed && (!asks_all_ || working + building == 0))
    return State::kCovered;
  if (say(MatchesStatus::kTooLarge) != 0) return State::kTooLarge;
  const size_t done = say(MatchesStatus::kDone);
  if (working != 0 && done + working >= needed) return State::kWorks;
  if (building != 0 && done + working + building >= needed) return State::kBuilds;
  // As in a read, replicas that are behind count if no better one lives.
  const auto may_answer = [this](const Asking* one) {
    return !one->is_done() && context_->liveness.IsAlive(one->node);
  };
  if (done >= needed && CountIf(asked, may_answer) == 0) {
    is_sloppy_ = true;
    return State::kCovered;
  }
  lack_ = {'R', static_cast<uint8_t>(needed), static_cast<uint8_t>(CountIf(asked, Counts))};
  return say(MatchesStatus::kPastMemory) != 0 ? State::kPastMemory : State::kLacks;
}

CoveringSet::State CoveringSet::Advance() {
  bool has_news = askings_.empty();
  for (const auto& asking : askings_) has_news = std::exchange(asking->has_news, false) || has_news;
  if (!has_news) return state_;
  AskMore();
  state_ = State::kCovered;
  State state = state_;
  for (uint32_t i = 0; i < asked_.size(); ++i) {
    if (i == 0 || asked_[i] != asked_[i - 1])
      state = Judge(asked_[i], ReplicasOf(first_ + i).size());
    state_ = std::max(state_, state);
  }
  return state_;
}

size_t CoveringSet::CountAnswers(std::string_view key) const {
  const uint32_t i = ring().PartitionOf(context_->SlotOf({question_.db, key})) - first_;
  return i < asked_.size() ? CountIf(asked_[i], &Asking::is_done) : 0;
}

CoveringSet::Sums CoveringSet::Sum() const {
  Sums sums;
  for (uint32_t i = 0; i < asked_.size(); ++i) {
    std::optional<Tally> most;
    for (const Asking* const asking : asked_[i]) {
      if (!asking->is_done()) continue;
      const auto found = asking->matches.tallies.find(first_ + i);
      const Tally tally = found != asking->matches.tallies.end() ? found->second : Tally();
      if (!most) most = tally;
      sums.is_disputed = sums.is_disputed || tally.sum != most->sum;
      most->matches = std::max(most->matches, tally.matches);
      most->failures = std::max(most->failures, tally.failures);
    }
    sums.matches += most ? most->matches : 0;
    sums.figures.failures += most ? most->failures : 0;
  }
  IndexFigures& all = sums.figures;
  all.is_past_memory = state_ == State::kPastMemory;
  if (state_ == State::kBuilds) all.built_permille = 999;
  std::set<NodeId> nodes;
  for (const auto& asking : askings_) {
    if (!nodes.insert(asking->node).second) continue;
    const IndexFigures& own = asking->matches.figures;
    all.terms += own.terms;
    all.records += own.records;
    all.bytes += own.bytes;
    if (state_ == State::kBuilds)
      all.built_permille = std::min(all.built_permille, own.built_permille);
    if (own.last_failure.empty()) continue;
    all.last_failure = own.last_failure;
    all.last_failed_key = own.last_failed_key;
  }
  return sums;
}

}  // namespace cartwheel::searching
