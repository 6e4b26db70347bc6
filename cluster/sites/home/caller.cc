#include "cluster/sites/home/caller.h"

#include <algorithm>
#include <string>
#include <utility>

#include "cluster/links/segment_sender.h"
#include "cluster/programs/waiting/waiting_clients.h"
#include "cluster/sites/home/coding.h"
#include "cluster/sites/home/operations.h"

namespace cartwheel::sites {
namespace {

void AnswerEndedWait(const NodeStep& step, const ClientOp& op, WaitEnd how) {
  ProgramAnswer answer;
  answer.outcome.reply = ReplyOfEndedWait(how, std::get<ProgramOperation>(op.operation).call);
  step.effects->answers.push_back({op.id, 0, std::move(answer)});
}

}  // namespace

bool Caller::Takes(uint32_t db) const {
  return paused_.contains(db) ||
         (context_->IsHomedElsewhere(db) && !context_->state->strict.contains(db));
}

bool Caller::HasCallsAt(NodeId gateway) const {
  return std::ranges::any_of(
      gateways_, [gateway](const auto& entry) { return entry.second.gateway == gateway; });
}

void Caller::Start(const NodeStep& step, uint32_t db, ClientOp&& op) {
  Call call{db, std::move(op), step.now.mono_us};
  if (!paused_.contains(db)) return Send(step, std::move(call));
  paused_.at(db).held.emplace(++last_, std::move(call));
}

void Caller::HoldFirst(const NodeStep& step, uint32_t db, std::vector<ClientOp> operations) {
  for (auto op = operations.rbegin(); op != operations.rend(); ++op) {
    paused_[db].held.emplace(--first_, Call{db, std::move(*op), step.now.mono_us});
  }
  Resume();
}

void Caller::Send(const NodeStep& step, Call call) {
  const auto link = links_->find(context_->state->home_sites.at(call.db).site);
  const auto way = gateways_.find(call.db);
  NodeId gateway = way != gateways_.end() ? way->second.gateway : 0;
  if (gateway == 0 && link != links_->end()) {
    gateway = link->second.site.Gateway(context_->SlotOf({call.db, {}}));
  }
  if (gateway == 0) return Fail(step, call, false);
  ++context_->counters.site_calls;
  const uint32_t db = call.db;
  Way& open = gateways_[db];
  open.gateway = gateway;
  ++open.calls;
  open.unsent.push_back(++last_);
  calls_.emplace(last_, std::move(call));
  SendUnsent(step, db);
}

void Caller::SendUnsent(const NodeStep& step, uint32_t db) {
  const auto found = gateways_.find(db);
  if (found == gateways_.end()) return;
  const int64_t now_us = step.now.mono_us;
  for (Way& way = found->second; !way.unsent.empty(); way.unsent.pop_front()) {
    if (context_->segments.Carries(way.gateway, way.ticket)) return;
    Call& call = calls_.at(way.unsent.front());
    const EncodedOperation encoded = EncodeOperation(call.op, now_us);
    const size_t bytes = encoded.operation.size() + encoded.bytes.size();
    constexpr auto kCall = SegmentSender::Traffic::kCall;
    const bool is_long = context_->segments.IsLong(way.gateway, bytes, kCall);
    const bool is_large = is_long || bytes >= kLargeMessageBytes;
    if ((is_large || way.sends_large) && way.sent > 0 && now_us < way.arrived_us) return;
    step.RequestWith(way.gateway,
                     HomeCall{static_cast<uint64_t>(way.unsent.front()), context_->epoch(),
                              context_->StampOf(step.now), encoded.operation},
                     encoded.bytes);
    way.ticket = call.ticket = is_long ? context_->segments.Carry(step, kCall) : 0;
    call.stage = CallStage::kSent;
    ++way.sent;
    way.sends_large = is_large;
    way.arrived_us = std::max(way.arrived_us, now_us + context_->timeouts.FarTransitUs(bytes));
    // A renewal must not overtake its call.
    call.renew_us = is_large ? way.arrived_us : now_us + context_->timeouts.ReplicaUs();
  }
}

// They must not overtake a call that has come back.
void Caller::HoldUnsent(const NodeStep& step, uint32_t db) {
  while (HasCalls(db) && !gateways_.at(db).unsent.empty()) {
    const int64_t order = gateways_.at(db).unsent.front();
    Call call = Close(calls_.find(order));
    call.since_us = step.now.mono_us;
    paused_[db].held.emplace(order, std::move(call));
  }
}

Caller::Call Caller::Close(Calls::iterator at) {
  const int64_t order = at->first;
  Call call = std::move(calls_.extract(at).mapped());
  Way& way = gateways_.at(call.db);
  if (call.stage == CallStage::kUnsent) way.unsent.erase(std::ranges::find(way.unsent, order));
  if (call.stage == CallStage::kSent) --way.sent;
  context_->segments.Cancel(way.gateway, call.ticket);
  if (--way.calls == 0) gateways_.erase(call.db);
  return call;
}

void Caller::Fail(const NodeStep& step, const Call& call, bool may_have_run) {
  if (call.op.id == kNobody) return;
  ++context_->counters.no_quorum;
  Answer& answer = step.effects->answers.emplace_back(Answer{call.op.id, 0, NoQuorum{kOfHomeSite}});
  if (may_have_run && MayWrite(call.op)) answer.result = Unknown{};
}

void Caller::OnAnswer(const NodeStep& step, const HomeAnswer& answer) {
  const auto found = calls_.find(static_cast<int64_t>(answer.request));
  if (found == calls_.end() || found->second.stage == CallStage::kUnsent) return;
  if (answer.status == HomeAnswer::Status::kBlocked) {
    Call& call = found->second;
    if (std::exchange(call.stage, CallStage::kBlocked) == CallStage::kSent) {
      --gateways_.at(call.db).sent;
    }
    // The gateway ends a wait that is not renewed within node-timeout.
    const int64_t pause_us =
        std::min(context_->timeouts.ReplicaUs(), context_->options.node_timeout_ms * 1000 / 3);
    call.renew_us = std::min(call.renew_us, step.now.mono_us + pause_us);
    step.effects->blocked.push_back(call.op.id);
    return SendUnsent(step, call.db);
  }
  const int64_t order = found->first;
  Call call = Close(found);
  answer.status == HomeAnswer::Status::kMoved ? HoldUnsent(step, call.db)
                                              : SendUnsent(step, call.db);
  if (answer.status == HomeAnswer::Status::kUnknown) {
    CODE_PROBE(context_, "sites/gateway-lacks-call");
    Fail(step, call, true);
  } else if (answer.status == HomeAnswer::Status::kDone) {
    Answer result = DecodeResult(answer.result);
    result.id = call.op.id;
    if (result.id != kNobody) step.effects->answers.push_back(std::move(result));
  } else if (call.end != WaitEnd::kNot) {
    AnswerEndedWait(step, call.op, call.end);
  } else {
    if (MayBlock(call.op) && !answer.result.empty()) {
      auto& program = std::get<ProgramOperation>(call.op.operation);
      program.call = answer.result;
      if (program.asked_us == 0) program.asked_us = call.since_us;
    }
    Pause& pause = paused_[call.db];
    pause.epoch = std::max(pause.epoch, answer.moved_in);
    call.since_us = step.now.mono_us;
    pause.held.emplace(order, std::move(call));
  }
  Resume();
}

void Caller::EndWait(const NodeStep& step, const EndWaitOperation& operation) {
  const auto is_meant = [&](const auto& entry) {
    return entry.second.op.id == operation.operation && MayBlock(entry.second.op);
  };
  for (auto& [db, pause] : paused_) {
    const auto held = std::ranges::find_if(pause.held, is_meant);
    if (held == pause.held.end()) continue;
    AnswerEndedWait(step, held->second.op, operation.how);
    pause.held.erase(held);
  }
  const auto open = std::ranges::find_if(calls_, is_meant);
  if (open == calls_.end()) return;
  if (open->second.stage == CallStage::kUnsent) {
    return AnswerEndedWait(step, Close(open).op, operation.how);
  }
  open->second.end = operation.how;
  Renew(step);
}

void Caller::EndAllWaits(const NodeStep& step) {
  for (auto& [db, pause] : paused_) {
    std::erase_if(pause.held, [&step](const auto& entry) {
      if (!MayBlock(entry.second.op)) return false;
      AnswerEndedWait(step, entry.second.op, WaitEnd::kGone);
      return true;
    });
  }
  for (auto& [request, call] : calls_) {
    if (call.stage == CallStage::kBlocked && call.end == WaitEnd::kNot) call.end = WaitEnd::kGone;
  }
  Renew(step);
}

void Caller::OnPeerLost(const NodeStep& step, NodeId peer) {
  for (auto at = calls_.begin(); at != calls_.end();) {
    const auto call = at++;
    const bool was_sent = call->second.stage != CallStage::kUnsent;
    CODE_PROBE_IF(context_, "sites/gateway-lost-with-call",
                  was_sent && gateways_.at(call->second.db).gateway == peer);
    if (gateways_.at(call->second.db).gateway == peer) Fail(step, Close(call), was_sent);
  }
  Resume();
}

void Caller::OnState() {
  std::map<uint32_t, HomeSite> homes = context_->state->home_sites;
  for (const auto& [db, entry] : context_->state->strict) homes.erase(db);
  for (const auto& [db, home] : homes_) {
    if (!homes.contains(db) || homes.at(db) != home) paused_.try_emplace(db);
  }
  for (const auto& [db, home] : homes) {
    if (home.is_closed) paused_.try_emplace(db);
  }
  homes_ = std::move(homes);
  Resume();
}

void Caller::Resume() {
  for (auto at = paused_.begin(); at != paused_.end();) {
    auto& [db, pause] = *at;
    const bool is_closed = homes_.contains(db) && homes_.at(db).is_closed;
    if (is_closed || HasCalls(db) || pause.epoch > context_->epoch()) {
      ++at;
      continue;
    }
    for (auto& [order, call] : pause.held) ready_->push_back(std::move(call.op));
    at = paused_.erase(at);
  }
}

void Caller::Renew(const NodeStep& step) {
  std::map<NodeId, std::string> renewals;
  for (const auto& [request, call] : calls_) {
    if (call.stage == CallStage::kUnsent) continue;
    if (context_->segments.Carries(gateways_.at(call.db).gateway, call.ticket)) continue;
    if (call.end == WaitEnd::kNot && step.now.mono_us < call.renew_us) continue;
    std::string& calls = renewals[gateways_.at(call.db).gateway];
    PutVarint(&calls, static_cast<uint64_t>(request));
    calls.push_back(static_cast<char>(call.end));
  }
  for (const auto& [gateway, calls] : renewals) {
    step.Request(gateway, HomeRenewal{context_->epoch(), calls});
  }
}

void Caller::Tick(const NodeStep& step) {
  const int64_t now_us = step.now.mono_us;
  if (now_us < renew_us_) return;
  const int64_t timeout_us = context_->options.node_timeout_ms * 1000;
  renew_us_ = now_us + timeout_us / 6;
  for (const auto& [db, way] : std::map(gateways_)) {
    if (!context_->liveness.IsAlive(way.gateway)) OnPeerLost(step, way.gateway);
    SendUnsent(step, db);
  }
  Renew(step);
  for (auto& [db, pause] : paused_) {
    std::erase_if(pause.held, [&](const auto& entry) {
      if (entry.second.since_us > now_us - 2 * timeout_us) return false;
      CODE_PROBE(context_, "sites/held-call-times-out");
      Fail(step, entry.second, false);
      return true;
    });
    // This node may never learn of the epoch, if that is of another ring.
    if (pause.held.empty()) pause.epoch = 0;
  }
  Resume();
}

}  // namespace cartwheel::sites
