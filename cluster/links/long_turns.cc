#include "cluster/links/long_turns.h"

#include <algorithm>

#include "cluster/shared/node_context.h"
#include "commands/workspace.h"

namespace cartwheel {
namespace {

constexpr int64_t kMostAllowanceUs = 3'600'000'000;
// A notice outlasts its work by this many repeats, because the next turns may be long, too.
constexpr int kNoticeRepeats = 4;

}  // namespace

TurnWork TurnWork::OfResults(const Workspace& workspace) {
  TurnWork work{workspace.entries().size(), 0, workspace.WrittenBytes()};
  for (const Workspace::Entry& entry : workspace.entries()) {
    if (!entry.events || !entry.events->delta.elements) continue;
    work.elements += entry.events->delta.elements->size();
  }
  return work;
}

// A key gets 200 microseconds, and an element 50. An idle machine needs a small part of that.
size_t TurnWork::Weight() const { return bytes + 3200 * keys + 800 * elements; }

int64_t TurnWork::AllowanceUs() const { return TransferUs(Weight()); }

// --- this node's turns ---

int64_t LongTurns::LeastUs() const {
  return std::min(2 * context_->timeouts.ReplicaUs(), context_->options.node_timeout_ms * 1000);
}

int64_t LongTurns::RepeatUs() const { return LeastUs() / 16; }

void LongTurns::SetAllowance(int64_t allowance_us) {
  CHECK(allowance_us > allowance_us_ || (allowance_us == 0 && repeats_left_ == 0));
  allowance_us_ = allowance_us;
  ++number_;
  repeats_left_ = kNoticeRepeats;
  awaited_.clear();
}

void LongTurns::Tell(const NodeStep& step) {
  repeat_us_ = step.now.mono_us + RepeatUs();
  const LongTurnNotice notice{context_->epoch(), context_->StampOf(step.now).run, number_,
                              allowance_us_};
  for (const Member& member : context_->whole().members) {
    if (member.id != context_->self()) step.Request(member.id, notice);
  }
}

bool LongTurns::Announce(const NodeStep& step, int64_t allowance_us) {
  if (allowance_us < LeastUs()) return true;
  allowance_us = std::min(allowance_us, kMostAllowanceUs);
  const int64_t now_us = step.now.mono_us;
  if (allowance_us > allowance_us_) {
    CODE_PROBE(context_, "links/long-turn-announced");
    // With the margin, work that grows needs few notices.
    SetAllowance(allowance_us + allowance_us / 4);
    raised_us_ = now_us;
    for (const Member& member : context_->state->members) {
      if (member.id != context_->self() && context_->liveness.IsPrompt(member.id))
        awaited_.push_back(member.id);
    }
    Tell(step);
  }
  // Small work must not keep a large allowance alive.
  if (2 * allowance_us >= allowance_us_) repeats_left_ = kNoticeRepeats;
  return now_us > raised_us_ && (awaited_.empty() || now_us >= raised_us_ + 2 * RepeatUs());
}

void LongTurns::On(const NodeStep& /*step*/, NodeId from, const LongTurnHeard& heard) {
  if (heard.number == number_) std::erase(awaited_, from);
}

// --- the peers' turns ---

void LongTurns::On(const NodeStep& step, NodeId from, const LongTurnNotice& notice) {
  Heard& heard = heard_[from];
  if (notice.run == heard.notice.run && notice.number < heard.notice.number) return;
  heard = {notice, step.now.mono_us};
  heard.notice.allowance_us = std::min(notice.allowance_us, kMostAllowanceUs);
  if (notice.allowance_us > 0) step.Respond(from, LongTurnHeard{notice.number});
}

bool LongTurns::HasAnnounced(NodeId peer, const Now& now) const {
  const auto found = heard_.find(peer);
  return found != heard_.end() &&
         now.mono_us < found->second.at_us + found->second.notice.allowance_us;
}

std::vector<NodeId> LongTurns::SilentPeers(const Now& now) const {
  std::vector<NodeId> peers;
  for (const auto& [peer, heard] : heard_) {
    if (now.mono_us > heard.at_us + 2 * RepeatUs() && HasAnnounced(peer, now))
      peers.push_back(peer);
  }
  return peers;
}

void LongTurns::KeepLink(NodeId peer, const Now& now, int64_t allowance_us) {
  if (allowance_us < LeastUs()) return;
  int64_t& until_us = kept_until_us_[peer];
  until_us = std::max(until_us, now.mono_us + std::min(allowance_us, kMostAllowanceUs));
}

void LongTurns::OnPeerLost(NodeId peer) {
  heard_.erase(peer);
  kept_until_us_.erase(peer);
  std::erase(awaited_, peer);
}

void LongTurns::Tick(const NodeStep& step) {
  const int64_t now_us = step.now.mono_us;
  // A withdrawal stays for a while, because it may have overtaken its notice.
  std::erase_if(heard_, [&](const auto& one) {
    return now_us > one.second.at_us + one.second.notice.allowance_us + 4 * LeastUs();
  });
  std::erase_if(kept_until_us_, [now_us](const auto& one) { return now_us > one.second; });
  for (const NodeId peer : SilentPeers(step.now)) context_->liveness.NoteLink(peer, now_us);
  for (const auto& [peer, until_us] : kept_until_us_) context_->liveness.NoteLink(peer, now_us);

  CHECK(allowance_us_ == 0 || repeats_left_ > 0);
  if (now_us < NextDeadline()) return;
  if (--repeats_left_ == 0 && allowance_us_ > 0) SetAllowance(0);
  Tell(step);
}

}  // namespace cartwheel
