#include "cluster/programs/waiting/pop_keeper.h"

#include <algorithm>
#include <functional>
#include <map>
#include <set>
#include <utility>

#include "base/coding.h"
#include "base/memory_budgets.h"
#include "base/sort.h"
#include "commands/collections/put_back.h"

namespace cartwheel {
namespace {

template <typename Visit>
void ForEachPop(std::string_view pops, Visit visit) {
  for (Reader in(pops); in.ok() && !in.done();) {
    const uint64_t name = in.Fixed64();
    const std::string_view call = in.Bytes();
    const std::string_view reply = in.Bytes();
    if (in.ok()) visit(name, call, reply);
  }
}

// All keys of a program have the same slot. Returns the empty key if the program is malformed.
Key AnyKeyOf(std::string_view encoded) {
  ProgramCall call;
  Key key;
  if (!DecodeCall(encoded, &call)) return key;
  call.ForEachKey([&](const KeyName& name) { key = {name.db, std::string(name.bytes)}; });
  return key;
}

// Calls visit(head, call, reply, joined_us). If another node has passed a program on, that node
// keeps the pop.
template <typename Visit>
void ForEachPopToKeep(const Round& round, const Visit& visit) {
  const auto is_direct = [](const ProgramHead& head) {
    return head.ticket.node == head.from && head.name != 0;
  };
  for (const Round::Entry& entry : round.entries) {
    if (is_direct(entry) && entry.outcome.changed && TakesElementsAway(entry.call))
      visit(entry, entry.bytes, entry.outcome.reply, entry.joined_us);
  }
  for (const Batched::Part& part : round.batched.parts) {
    if (part.popped && is_direct(part.head) && TakesElementsAway(*part.source))
      visit(part.head, *part.source, part.popped->reply, part.joined_us);
  }
}

}  // namespace

void PopKeeper::ListOwnPops(Round* round) const {
  ForEachPopToKeep(*round, [&](const ProgramHead& head, std::string_view call,
                               std::string_view reply, int64_t /*joined_us*/) {
    if (head.from != context_->self() ||
        round->pops.size() + call.size() + reply.size() > kMostRoundBytes)
      return;
    PutFixed64(&round->pops, head.name);
    PutBytes(&round->pops, call);
    PutBytes(&round->pops, reply);
  });
}

void PopKeeper::KeepRound(const Round& round, const Now& now) {
  ForEachPopToKeep(round, [&](const ProgramHead& head, std::string_view call,
                              std::string_view reply, int64_t joined_us) {
    if (head.from != context_->self()) Keep(head.from, head.name, call, reply, joined_us, now);
  });
}

void PopKeeper::Keep(NodeId coordinator, uint64_t name, std::string_view call,
                     std::string_view reply, int64_t asked_us, const Now& now) {
  if (bytes_ + call.size() + reply.size() > kMostKeptPopBytes) return;
  const auto [place, is_new] = kept_.try_emplace(name);
  if (!is_new) return;
  Pop& pop = place->second;
  pop.coordinator = coordinator;
  pop.asked_us = asked_us;
  pop.serial = ++last_serial_;
  pop.kept_us = now.mono_us;
  pop.call_bytes = call.size();
  pop.bytes.reserve(call.size() + reply.size());
  pop.bytes.append(call).append(reply);
  bytes_ += pop.Size();
  look_us_ = std::min(look_us_, now.mono_us + kLookUs);
}

void PopKeeper::KeepAll(NodeId coordinator, std::string_view pops, const Now& now) {
  ForEachPop(pops, [&](uint64_t name, std::string_view call, std::string_view reply) {
    Keep(coordinator, name, call, reply, now.mono_us, now);
  });
}

void PopKeeper::OnPopsSettled(const PopsSettled& message) {
  ForEachName(message.names, [this](uint64_t name) { Forget(name); });
}

void PopKeeper::Forget(uint64_t name) {
  const auto found = kept_.find(name);
  if (found == kept_.end()) return;
  bytes_ -= found->second.Size();
  kept_.erase(found);
}

void PopKeeper::NoteAnswered(NodeId keeper, uint64_t name, uint64_t after, const Now& now) {
  if (keeper == context_->self()) return;
  answered_.push_back({keeper, name, after});
  tell_us_ = std::min(tell_us_, now.mono_us + kTellUs);
}

void PopKeeper::NoteAnswered(Round* round, std::span<const Asked> asked, uint64_t after,
                             const Now& now) {
  ForEachPop(round->pops, [&](uint64_t name, std::string_view, std::string_view) {
    for (const Asked& keeper : asked) NoteAnswered(keeper.node, name, after, now);
  });
  round->pops.clear();  // if the batch is sent again, the keepers must not keep them again
}

// The driver writes to peers before it writes to clients. So a keeper must not hear of an answer in
// the turn in which the answer leaves. If two turns have the same time, the keeper just hears
// later.
void PopKeeper::EndTurn(const NodeStep& step) {
  if (HasToldAll()) return;
  const uint64_t stored = context_->replica.disk().sequences().stored;
  for (Answered& one : answered_) {
    if (one.after <= stored) one.leaves_us = std::min(one.leaves_us, step.now.mono_us);
  }
  TellKeepers(step);
}

void PopKeeper::TellKeepers(const NodeStep& step) {
  const int64_t now_us = step.now.mono_us;
  const int64_t sent_us = context_->SentBeforeUs(step.now);
  std::erase_if(answered_, [&](const Answered& answered) {
    if (answered.leaves_us >= sent_us) return false;
    PutFixed64(&untold_[answered.keeper], answered.name);
    return true;
  });
  const bool is_due = now_us >= tell_us_;
  std::erase_if(untold_, [&](const auto& entry) {
    const auto goes_there = [&](const Send& send) {
      return send.to == entry.first && !send.response;
    };
    if (!is_due && std::ranges::none_of(step.effects->outbox.sends, goes_there)) return false;
    step.Request(entry.first, PopsSettled{context_->epoch(), entry.second});
    return true;
  });
  if (HasToldAll()) {
    tell_us_ = INT64_MAX;
  } else if (is_due || untold_.empty()) {
    tell_us_ = now_us + kTellUs;
  }
}

PopKeeper::Fate PopKeeper::FateOfCoordinator(const Pop& pop, int64_t now_us) const {
  const Transit::Latest latest = context_->transit.LatestOf(pop.coordinator);
  if (latest.began_us > pop.asked_us) return Fate::kGone;  // it has started again
  const auto said = hearsay_.find(pop.coordinator);
  const IndirectProbe hearsay = said != hearsay_.end() ? said->second : IndirectProbe{};
  const int64_t heard_us = std::max({latest.heard_us, hearsay.heard_us, pop.kept_us});
  // The coordinator has lived long enough to answer its client, or to add the pop to its LostPops.
  if (heard_us > pop.kept_us + 4 * context_->timeouts.ReplicaUs()) return Fate::kAlive;
  const int64_t down_us = heard_us + context_->options.node_timeout_ms * 1000;
  if (now_us < down_us || context_->liveness.IsAlive(pop.coordinator)) return Fate::kUnknown;
  // The fault may be on this node's own links. So a third node must agree, if there is one.
  const bool is_agreed = hearsay.answered_us >= down_us || context_->state->members.size() <= 2;
  return is_agreed ? Fate::kGone : Fate::kSilent;
}

void PopKeeper::AskOthers(const NodeStep& step, NodeId coordinator) {
  hearsay_.try_emplace(coordinator);
  for (const Member& member : context_->state->members) {
    if (member.id != context_->self() && context_->liveness.IsAlive(member.id))
      step.Request(member.id, SilenceRequest{context_->epoch(), coordinator});
  }
}

void PopKeeper::OnSilenceRequest(const NodeStep& step, NodeId from,
                                 const SilenceRequest& request) const {
  const int64_t heard_us = context_->transit.LatestOf(request.node).heard_us;
  const uint64_t silent_us = heard_us == 0 ? SilenceResponse::kNeverHeard
                                           : static_cast<uint64_t>(step.now.mono_us - heard_us);
  step.Respond(from, SilenceResponse{request.node, silent_us});
}

void PopKeeper::OnSilenceResponse(const SilenceResponse& response, const Now& now) {
  const auto found = hearsay_.find(response.node);
  if (found == hearsay_.end()) return;
  IndirectProbe& hearsay = found->second;
  hearsay.heard_us =
      std::max(hearsay.heard_us, now.mono_us - static_cast<int64_t>(response.silent_us));
  hearsay.answered_us = now.mono_us;
}

// The nodes that may keep this pop, in the order in which they act.
NodeList PopKeeper::KeepersOf(const Pop& pop) const {
  NodeList keepers;
  for (const NodeId node : context_->ring->PreferenceList(context_->SlotOf(AnyKeyOf(pop.call())))) {
    if (node != pop.coordinator && context_->liveness.IsAlive(node)) keepers.push_back(node);
  }
  return keepers;
}

void PopKeeper::Tick(const NodeStep& step) {
  if (!HasToldAll()) TellKeepers(step);
  const int64_t now_us = step.now.mono_us;
  if (now_us < look_us_) return;
  std::vector<uint64_t> settled;
  std::vector<uint64_t> lost;
  std::set<NodeId> silent;
  for (auto& [name, pop] : kept_) {  // order stays inside: PutBack sorts the names
    const Fate fate = FateOfCoordinator(pop, now_us);
    if (fate == Fate::kAlive) settled.push_back(name);
    if (fate == Fate::kSilent) silent.insert(pop.coordinator);
    if (fate != Fate::kGone) continue;
    const NodeList keepers = KeepersOf(pop);
    const auto before = std::ranges::find(keepers, context_->self()) - keepers.begin();
    pop.back_us = std::min(pop.back_us, now_us + before * kTurnUs);
    if (pop.back_us <= now_us) lost.push_back(name);
  }
  for (const uint64_t name : settled) Forget(name);
  for (const NodeId coordinator : silent) AskOthers(step, coordinator);
  if (!lost.empty()) PutBack(step, std::move(lost));
  if (kept_.empty()) hearsay_.clear();
  look_us_ = kept_.empty() ? INT64_MAX : now_us + kLookUs;
}

void PopKeeper::PutBack(const NodeStep& step, std::vector<uint64_t> names) {
  // The last pop goes back first, so the list gets its old order. LostPops works in the order of
  // the names, so the pops get new, rising names.
  Sort(&names, std::greater(), [this](uint64_t name) { return kept_.at(name).serial; });
  names.resize(std::min(names.size(), lost_->RoomForKept()));  // the rest waits
  uint64_t lost_name = context_->NewOperation();
  std::map<NodeId, std::string> news;
  for (const uint64_t name : names) {
    const Pop& pop = kept_.at(name);
    lost_->Add(++lost_name, AnyKeyOf(pop.call()), pop.call(), step.now);
    lost_->Found(lost_name, pop.reply(), step.now);
    CODE_PROBE(context_, "programs/pop-of-dead-coordinator-put-back");
    ++context_->counters.pops_put_back;
    for (const NodeId node : KeepersOf(pop)) PutFixed64(&news[node], name);
    Forget(name);
  }
  news.erase(context_->self());
  for (const auto& [node, told] : news) step.Request(node, PopsSettled{context_->epoch(), told});
}

}  // namespace cartwheel
