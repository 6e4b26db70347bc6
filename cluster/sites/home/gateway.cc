#include "cluster/sites/home/gateway.h"

#include <algorithm>
#include <string>

#include "cluster/links/segment_sender.h"
#include "cluster/sites/home/coding.h"
#include "cluster/sites/home/operations.h"
#include "cluster/sites/link/far_site.h"

namespace cartwheel::sites {

void Gateway::OnCall(const NodeStep& step, NodeId from, const HomeCall& call) {
  const int64_t now_us = step.now.mono_us;
  std::optional<ClientOp> op =
      DecodeOperation(call.operation, step.source.Keep(call.bytes), now_us);
  if (!op) {
    ++context_->counters.messages_bad;
    return;
  }
  // A call runs once, in its order, and not after its sender has given it up.
  const uint32_t db = DatabaseOf(*op).value_or(0);
  const std::pair number(call.stamp.run, call.request);
  const bool is_late = context_->transit.Waited(from, step.SentAt(call.stamp), now_us) >
                       context_->timeouts.FarTransitUs(call.operation.size() + call.bytes.size());
  std::pair<uint64_t, uint64_t>& latest = latest_[{from, db}];
  CODE_PROBE_IF(context_, "sites/call-out-of-order-dropped",
                number.first == latest.first && number <= latest);
  if (is_late || (number.first == latest.first && number <= latest)) return;
  latest = number;
  op->id = ++last_id_;
  guests_[op->id] = {{from, call.request}, db, now_us, MayBlock(*op)};
  ids_[{from, call.request}] = op->id;
  CODE_PROBE_IF(context_, "sites/call-awaits-epoch", call.epoch > context_->epoch());
  early_.emplace_back(call.epoch, *std::move(op));
  OnState();
}

void Gateway::OnState() {
  for (; !early_.empty() && early_.front().first <= context_->epoch(); early_.pop_front()) {
    ready_->push_back(std::move(early_.front().second));
  }
}

void Gateway::OnRenewal(const NodeStep& step, NodeId from, const HomeRenewal& renewal) {
  for (Reader in(renewal.calls); in.ok() && !in.done();) {
    const uint64_t request = in.Varint();
    const WaitEnd how = std::min(static_cast<WaitEnd>(in.Byte()), WaitEnd::kGone);
    const auto id = ids_.find({from, request});
    if (id == ids_.end()) {
      if (large_answers_.contains({from, request})) continue;
      // It must not overtake an answer that waits for the disk.
      step.Respond(from, HomeAnswer{request, HomeAnswer::Status::kUnknown},
                   context_->replica.disk().sequences().applied);
      continue;
    }
    Guest& guest = guests_.at(id->second);
    guest.heard_us = step.now.mono_us;
    if (how != WaitEnd::kNot) EndWait(id->second, &guest, how);
  }
}

void Gateway::EndWait(uint64_t client, Guest* guest, WaitEnd how) {
  if (!std::exchange(guest->may_block, false)) return;
  early_.emplace_back(0, ClientOp{kNobody, EndWaitOperation{client, how}});
  OnState();
}

void Gateway::OnPeerLost(NodeId peer) {
  for (auto& [client, guest] : guests_) {
    if (guest.call.first == peer) EndWait(client, &guest, WaitEnd::kGone);
  }
}

void Gateway::Expire(int64_t mono_us) {
  const int64_t oldest_us = mono_us - context_->options.node_timeout_ms * 1000;
  for (auto& [client, guest] : guests_) {
    if (guest.heard_us < oldest_us) EndWait(client, &guest, WaitEnd::kGone);
  }
  std::erase_if(large_answers_, [&](const auto& entry) {
    return entry.second.until_us < mono_us &&
           !context_->segments.Carries(entry.first.first, entry.second.ticket);
  });
  constexpr int64_t kEpochUs = 200'000;
  // This node may never learn of the sender's epoch, if that is of another ring.
  for (auto& [epoch, op] : early_) {
    if (guests_.contains(op.id) && guests_.at(op.id).heard_us < mono_us - kEpochUs) epoch = 0;
  }
  OnState();
}

bool Gateway::Hosts(uint32_t db) const {
  if (is_closed_ || !MayBeGateway(context_->whole(), context_->self())) return false;
  const auto home = context_->state->home_sites.find(db);
  return home != context_->state->home_sites.end() && home->second == HomeSite{context_->site} &&
         !context_->state->strict.contains(db);
}

std::vector<uint32_t> Gateway::Strays() const {
  std::vector<uint32_t> databases;
  for (const auto& [client, guest] : guests_) {
    if (!Hosts(guest.db) && std::ranges::count(databases, guest.db) == 0) {
      databases.push_back(guest.db);
    }
  }
  return databases;
}

void Gateway::SendBack(const NodeStep& step, const ClientOp& op) {
  // A sender of another ring never learns that this node leaves.
  if (guests_.contains(op.id) && !MayBeGateway(context_->whole(), context_->self())) {
    step.Request(guests_.at(op.id).call.first, StopNotice{0, context_->epoch()});
  }
  const auto* const program = std::get_if<ProgramOperation>(&op.operation);
  const bool has_waited = program != nullptr && program->asked_us != 0;
  Finish(step, op.id,
         {.status = HomeAnswer::Status::kMoved,
          .moved_in = context_->epoch(),
          .result = has_waited ? program->call.view() : ""},
         0);
}

void Gateway::Finish(const NodeStep& step, uint64_t client, HomeAnswer answer, uint64_t after) {
  const auto node = guests_.extract(client);
  if (node.empty()) return;
  const Call& call = node.mapped().call;
  ids_.erase(call);
  answer.request = call.second;
  step.Respond(call.first, answer, after);
  const uint64_t ticket = context_->segments.Carry(step, SegmentSender::Traffic::kCall);
  if (ticket != 0 || answer.result.size() >= kLargeMessageBytes) {
    // Only this answer may have a popped element, so it gets more time than a call.
    large_answers_[call] = {
        step.now.mono_us + 4 * context_->timeouts.FarTransitUs(answer.result.size()), ticket};
  }
}

void Gateway::Collect(const NodeStep& step) {
  if (guests_.empty()) return;
  std::erase_if(step.effects->blocked, [&](uint64_t client) {
    const auto guest = guests_.find(client);
    if (guest == guests_.end()) return IsGuest(client);
    const auto& [from, request] = guest->second.call;
    step.Respond(from, HomeAnswer{request, HomeAnswer::Status::kBlocked});
    return true;
  });
  std::erase_if(step.effects->answers, [&](const Answer& answer) {
    if (!IsGuest(answer.id)) return false;
    const std::string result = EncodeResult(answer);
    Finish(step, answer.id, {.result = result}, answer.after);
    return true;
  });
}

}  // namespace cartwheel::sites
