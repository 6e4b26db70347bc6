#include "cluster/programs/home/indirect_probe.h"

#include <algorithm>

namespace cartwheel {

void IndirectProbe::AskAbout(const NodeStep& step, NodeId member) {
  const std::vector<Member>& members = context_->state->members;
  const Member* const about = context_->state->Find(member);
  if (about == nullptr) return;
  Case& one = cases_[member];
  if (!one.silent.empty()) return;
  one.request = context_->NewOperation();
  one.asked_us = step.now.mono_us;
  one.hearer = 0;
  const auto ask = [&](NodeId peer) {
    const bool is_other = peer != context_->self() && peer != member && !Contains(one.silent, peer);
    if (!is_other || one.silent.size() == kMostAsked || !context_->liveness.IsAlive(peer)) return;
    one.silent.push_back(peer);
    step.Request(peer, ReachRequest{one.request, context_->epoch(), member});
  };
  ask(context_->homes.WayTo(member));
  const auto first = static_cast<size_t>(about - members.data());
  for (size_t i = 1; i < members.size(); ++i) ask(members[(first + i) % members.size()].id);
  if (one.silent.empty()) Decide(member, 0);
}

void IndirectProbe::AskAnew(const NodeStep& step) {
  for (const auto& [member, one] : std::exchange(cases_, {})) context_->homes.ForgetVerdict(member);
  has_news_ = true;
  FollowLiveness(step);
}

void IndirectProbe::Decide(NodeId member, NodeId hearer) {
  has_news_ = context_->homes.NoteVerdict(member, hearer) || has_news_;
}

// The peer that carries the programs keeps that task while it says yes. So they keep their order.
void IndirectProbe::OnResponse(const NodeStep&, NodeId from, const ReachResponse& response) {
  const auto found = cases_.find(response.node);
  if (found == cases_.end() || found->second.request != response.request) return;
  Case& one = found->second;
  if (std::erase(one.silent, from) == 0) return;
  const NodeId way = context_->homes.WayTo(response.node);
  if (response.hears && (one.hearer == 0 || from == way)) one.hearer = from;
  if (one.silent.empty() || (one.hearer != 0 && !Contains(one.silent, way))) {
    Decide(response.node, one.hearer);
  }
}

void IndirectProbe::OnRequest(const NodeStep& step, NodeId from, const ReachRequest& request) {
  if (request.node == context_->self() || !context_->liveness.IsAlive(request.node)) {
    return step.Respond(from, ReachResponse{request.request, request.node, false});
  }
  const auto [at, is_new] = checks_.try_emplace(request.node, Check{step.now.mono_us, {}});
  if (is_new) step.Request(request.node, context_->MakePing(step.now));
  if (at->second.askers.size() < kMostAskers) at->second.askers.emplace_back(from, request.request);
}

void IndirectProbe::OnPong(const NodeStep& step, NodeId from, const Pong& pong) {
  const auto found = checks_.find(from);
  if (found == checks_.end() || static_cast<int64_t>(pong.request) < found->second.pinged_us)
    return;
  Reply(step, from, &found->second, !context_->homes.IsOffDuty(from));
  checks_.erase(found);
}

void IndirectProbe::Reply(const NodeStep& step, NodeId member, Check* check, bool hears) {
  for (const auto& [asker, request] : std::exchange(check->askers, {})) {
    step.Respond(asker, ReachResponse{request, member, hears});
  }
}

void IndirectProbe::FollowLiveness(const NodeStep& step) {
  const auto is_down = [this](NodeId node) { return !context_->liveness.IsAlive(node); };
  std::erase_if(checks_, [&](const auto& entry) {
    if (is_down(entry.first)) Reply(step, entry.first, &checks_.at(entry.first), false);
    return is_down(entry.first);
  });
  std::erase_if(cases_, [&](const auto& entry) {
    const bool has_left = context_->state->Find(entry.first) == nullptr;
    if (!has_left && (is_down(entry.first) || !entry.second.was_down)) return false;
    context_->homes.ForgetVerdict(entry.first);
    has_news_ = true;
    return true;
  });
  for (auto& [member, one] : cases_) {
    const bool was_open = std::erase_if(one.silent, is_down) > 0;
    if (was_open && one.silent.empty()) Decide(member, one.hearer);
  }
  for (const Member& member : context_->state->members) {
    if (!is_down(member.id)) continue;
    if (context_->homes.IsInDoubt(member.id)) AskAbout(step, member.id);
    cases_[member.id].was_down = true;
  }
}

// The rule of PeerPrograms::ProbeHome: a whole timeout of silence, and half of one since the
// question.
int64_t IndirectProbe::SilentAtUs(NodeId node, int64_t asked_us) const {
  const int64_t timeout_us = context_->timeouts.ReplicaUs();
  const int64_t patient_us = asked_us + std::max(context_->PatienceUs(node), timeout_us / 2);
  return std::min(asked_us + timeout_us,
                  std::max(patient_us, context_->liveness.HeardUs(node) + timeout_us));
}

// An open question ends then. A closed one is asked again, or forgotten if the member has answered.
int64_t IndirectProbe::DueUs(const Case& one) const {
  if (one.silent.empty() && !one.was_down) return one.asked_us + context_->timeouts.ReplicaUs();
  if (one.silent.empty()) return one.asked_us + context_->options.node_timeout_ms * 1000 / 6;
  int64_t due_us = 0;
  for (const NodeId peer : one.silent) due_us = std::max(due_us, SilentAtUs(peer, one.asked_us));
  return due_us;
}

int64_t IndirectProbe::NextDeadline() const {
  int64_t next_us = INT64_MAX;
  for (const auto& [member, one] : cases_) next_us = std::min(next_us, DueUs(one));
  for (const auto& [member, check] : checks_) {
    if (!check.askers.empty()) next_us = std::min(next_us, SilentAtUs(member, check.pinged_us));
  }
  return next_us;
}

void IndirectProbe::Tick(const NodeStep& step) {
  if (context_->liveness.TakeChanged()) FollowLiveness(step);
  for (auto& [member, check] : checks_) {
    if (step.now.mono_us >= SilentAtUs(member, check.pinged_us)) Reply(step, member, &check, false);
  }
  for (auto at = cases_.begin(); at != cases_.end();) {
    auto& [member, one] = *at++;
    if (step.now.mono_us < DueUs(one)) continue;
    if (!std::exchange(one.silent, {}).empty()) {
      Decide(member, one.hearer);
    } else if (one.was_down) {
      AskAbout(step, member);
    } else {
      context_->homes.ForgetVerdict(member);
      cases_.erase(std::prev(at));
    }
  }
}

// A pong counts only if its ping is not older than the check, so a check begins anew.
void IndirectProbe::Forgive(int64_t us) {
  for (auto& [member, one] : cases_) one.asked_us += us;
  checks_.clear();
}

}  // namespace cartwheel
