#include "cluster/programs/waiting/lost_pops.h"

#include <algorithm>

#include "cluster/programs/shared/inquiry.h"
#include "commands/collections/put_back.h"

namespace cartwheel {

void LostPops::Add(uint64_t name, const Key& key, std::string_view call, const Now& now) {
  if (pops_.size() >= kMostPops || !TakesElementsAway(call)) return;
  pops_[name] = {.key = key, .call = std::string(call), .until_us = now.mono_us + kLongestUs};
  due_us_ = std::min(due_us_, now.mono_us + kAskEveryUs);
}

void LostPops::Found(uint64_t name, std::string_view reply, const Now& now) {
  const auto found = pops_.find(name);
  if (found == pops_.end() || std::exchange(found->second.is_found, true)) return;
  found->second.call = CallThatPutsBack(found->second.call, reply);
  if (found->second.call.empty()) pops_.erase(found);
  due_us_ = now.mono_us;
}

void LostPops::Hear(NodeId from, const InquiryResponse& response, const Now& now) {
  if (pops_.empty()) return;
  if (!Contains(heard_, from)) heard_.push_back(from);
  ForEachReceipt(response.receipts, [&](uint64_t name, std::string_view bytes) {
    ProgramOutcome outcome;
    if (DecodeOutcome(bytes, &outcome)) Found(name, outcome.reply, now);
  });
}

std::vector<std::pair<uint64_t, ProgramOperation>> LostPops::Tick(const NodeStep& step) {
  std::vector<std::pair<uint64_t, ProgramOperation>> programs;
  const int64_t now_us = step.now.mono_us;
  if (now_us < due_us_) return programs;
  std::erase_if(pops_, [now_us](const auto& entry) {
    const Pop& pop = entry.second;
    return pop.until_us < now_us || (!pop.is_found && pop.in_vain >= kMostInVain);
  });
  due_us_ = pops_.empty() ? INT64_MAX : now_us + kAskEveryUs;
  NamesByNode questions;
  for (auto& [name, pop] : pops_) {
    if (pop.is_found) {
      if (now_us < pop.tried_us + pop.pause_us || std::exchange(pop.goes_back, true)) continue;
      pop.tried_us = now_us;
      programs.push_back({name, {pop.key, pop.call}});
      continue;
    }
    bool all_answered = true;
    const uint16_t slot = context_->Locate(pop.key.db, pop.key.bytes).position.slot;
    for (const NodeId node : context_->ring->PreferenceList(slot)) {
      all_answered = all_answered && Contains(heard_, node);
      if (context_->liveness.IsAlive(node)) PutFixed64(&questions[node], name);
    }
    pop.in_vain += all_answered ? 1 : 0;
  }
  heard_.clear();
  AskWitnesses(context_, step, questions, this);
  return programs;
}

void LostPops::OnPutBack(uint64_t name, const decltype(Answer::result)& result) {
  const auto found = pops_.find(name);
  if (found == pops_.end()) return;
  Pop& pop = found->second;
  pop.goes_back = false;
  const auto* const no_quorum = std::get_if<NoQuorum>(&result);
  const bool lacks_copies = no_quorum != nullptr && no_quorum->which == 'W';
  if (lacks_copies || std::holds_alternative<Unknown>(result))
    pop.pause_us = std::min(2 * pop.pause_us + kAskEveryUs, kLongestPauseUs);
  // A write spreads even if too few nodes have stored it. After a vote that was given up, none may.
  if (std::holds_alternative<ProgramAnswer>(result) || (lacks_copies && no_quorum->answered > 0))
    pops_.erase(found);
}

}  // namespace cartwheel
