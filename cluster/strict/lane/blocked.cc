#include "cluster/strict/lane/blocked.h"

#include <utility>

#include "cluster/programs/waiting/waiting_clients.h"
#include "commands/collections/put_back.h"

namespace cartwheel::strict {

void Blocked::Start(const NodeStep& step, uint64_t client, ProgramOperation&& operation) {
  if (operation.asked_us == 0) operation.asked_us = step.now.mono_us;
  tickets_[client] = ++last_ticket_;
  const auto wait = waits_.emplace(last_ticket_, Wait{client, std::move(operation)}).first;
  Try(wait);
  if (group_->common()->ends) Cancel(wait, WaitEnd::kNot);
}

void Blocked::Try(Waits::iterator wait) {
  auto& [ticket, own] = *wait;
  own.try_call = lane_->Add({OpenCall::Kind::kTry, ticket},
                            {CallKind::kWait, ticket, own.since, own.operation.call});
}

void Blocked::Cancel(Waits::iterator wait, WaitEnd how) {
  auto& [ticket, own] = *wait;
  if (!own.end) lane_->Add({OpenCall::Kind::kCancel, ticket}, {CallKind::kCancel, ticket});
  if (!own.end || how == WaitEnd::kGone) own.end = how;
}

void Blocked::End(const EndWaitOperation& operation) {
  const auto ticket = tickets_.find(operation.operation);
  if (ticket != tickets_.end()) Cancel(waits_.find(ticket->second), operation.how);
}

void Blocked::EndAll() {
  for (auto wait = waits_.begin(); wait != waits_.end(); ++wait) Cancel(wait, WaitEnd::kNot);
}

void Blocked::Renew() {
  if (!waits_.empty()) lane_->Add({OpenCall::Kind::kReset}, {CallKind::kReset});
}

void Blocked::Tell(const NodeStep& step, Wait* wait, Result&& result, uint64_t after) {
  if (wait->client == kNobody) return;
  tickets_.erase(wait->client);
  step.effects->answers.push_back({std::exchange(wait->client, kNobody), after, std::move(result)});
}

void Blocked::Erase(Waits::iterator wait) {
  tickets_.erase(wait->second.client);
  deadlines_.erase({wait->second.until_us, wait->first});
  waits_.erase(wait);
}

void Blocked::OnWaits(const NodeStep& step, Waits::iterator wait, const LaneReply& reply) {
  auto& [ticket, own] = *wait;
  own.operation.call = reply.text;
  if (std::exchange(own.since, reply.since) != 0 || own.client == kNobody || own.end) return;
  step.effects->blocked.push_back(own.client);
  const int64_t asked_us = own.operation.asked_us;
  if (reply.timeout_ms == 0 ||
      reply.timeout_ms >= static_cast<uint64_t>((INT64_MAX - asked_us) / 1000))
    return;
  own.until_us = asked_us + static_cast<int64_t>(reply.timeout_ms) * 1000;
  deadlines_.emplace(own.until_us, ticket);
}

void Blocked::OnReset(uint64_t call) {
  const bool drains = group_->entry().mode == StrictMode::kDraining;
  for (auto next = waits_.begin(); next != waits_.end();) {
    const auto wait = next++;
    Wait& own = wait->second;
    if (own.try_call >= call || (own.end && own.client != kNobody)) continue;
    CODE_PROBE_IF(group_, "strict/waiting-client-crosses-switch", own.client != kNobody && drains);
    if (own.client != kNobody && drains)
      given_up_.push_back({own.client, std::move(own.operation)});
    own.client == kNobody || drains ? Erase(wait) : Try(wait);
  }
}

void Blocked::OnNews(const NodeStep& step, const LaneReply& reply, uint64_t after) {
  if (reply.kind == ReplyKind::kReset) return OnReset(reply.number);
  const auto wait = waits_.find(reply.number);
  if (wait == waits_.end()) return;
  if (reply.kind == ReplyKind::kWaits) return OnWaits(step, wait, reply);
  Wait& own = wait->second;
  ProgramOutcome outcome = reply.Outcome();
  if (reply.changed && TakesElementsAway(own.operation.call)) {
    lane_->HoldReceipt();
    if (own.client == kNobody || own.end == WaitEnd::kGone) {
      CODE_PROBE(group_, "strict/pop-of-gone-client-put-back");
      lane_->Add({OpenCall::Kind::kInsistent},
                 {CallKind::kPutBack, 0, 0, CallThatPutsBack(own.operation.call, reply.text)});
      outcome.reply = ReplyOfEndedWait(WaitEnd::kGone, {});
    }
  }
  Tell(step, &own, ProgramAnswer{std::move(outcome)}, after);
  Erase(wait);
}

void Blocked::OnCancelled(const NodeStep& step, uint64_t ticket, uint64_t after) {
  const auto wait = waits_.find(ticket);
  if (wait == waits_.end()) return;
  ProgramAnswer answer;
  answer.outcome.reply = ReplyOfEndedWait(*wait->second.end, wait->second.operation.call);
  Tell(step, &wait->second, std::move(answer), after);
  Erase(wait);
}

void Blocked::OnRefused(const NodeStep& step, uint64_t ticket, Result&& why) {
  const auto wait = waits_.find(ticket);
  if (wait == waits_.end()) return;
  Tell(step, &wait->second, std::move(why));
  Erase(wait);
}

// A client that counts as blocked goes on waiting. The ticket of any other stays, so that a late
// pop goes back.
void Blocked::OnFailure(const NodeStep& step, uint64_t ticket, Result&& why) {
  renews_ = true;
  const auto wait = waits_.find(ticket);
  if (wait == waits_.end()) return;
  Wait& own = wait->second;
  const bool never_left =
      own.since == 0 && own.client != kNobody && std::holds_alternative<NoQuorum>(why);
  if (never_left) return OnRefused(step, ticket, std::move(why));
  if (own.since == 0 || own.end) Tell(step, &own, Unknown{});
}

void Blocked::OnClosed(const NodeStep& step, bool fails_all) {
  for (auto& [ticket, own] : waits_) {
    const Bytes& call = own.operation.call;
    if (fails_all || (!TakesElementsAway(call) && CountUpdates(call) > 0))
      Tell(step, &own, Unknown{});
  }
}

void Blocked::Tick(const NodeStep& step) {
  if (std::exchange(renews_, false)) Renew();
  while (!deadlines_.empty() && deadlines_.begin()->first <= step.now.mono_us) {
    Cancel(waits_.find(deadlines_.extract(deadlines_.begin()).value().second), WaitEnd::kTimeout);
  }
  if (!deadlines_.empty()) group_->TickAt(deadlines_.begin()->first);
}

}  // namespace cartwheel::strict
