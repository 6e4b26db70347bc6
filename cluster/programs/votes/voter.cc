#include "cluster/programs/votes/voter.h"

#include <algorithm>

#include "cluster/leases/grants.h"
#include "cluster/links/link_gauge.h"
#include "cluster/messages/written.h"
#include "cluster/programs/votes/renewed_writes.h"
#include "storage/collection/patch.h"

namespace cartwheel {

bool Voter::ReadBases(const VoteRequest& request) {
  constexpr size_t kKeptKeys = 1024;
  if (bases_.capacity() > kKeptKeys) {
    bases_ = {};
    places_ = {};
  }
  constexpr size_t kKeptRestoredBytes = 1 << 20;
  if (restored_.capacity() > kKeptRestoredBytes) std::string().swap(restored_);
  restored_.clear();
  bases_.clear();
  places_.clear();
  lacked_.clear();
  after_ = 0;
  for (Reader in(request.bases); !in.done();) {
    const BaseOfKey base = BaseOfKey::Read(&in);
    if (!in.ok() || !MayName(base.db, base.key)) return false;
    bases_.push_back(
        {context_->Locate(static_cast<uint32_t>(base.db), base.key), base.hash, base.context});
    places_.push_back(bases_.back().key.position);
  }
  return true;
}

bool Voter::OnRequest(const NodeStep& step, NodeId from, const VoteRequest& request) {
  return Answer(step, from, request) && !request.only_claims;
}

std::optional<std::span<const Position>> Voter::Promise(const NodeStep& step, NodeId from,
                                                        const VoteRequest& request) {
  if (!Answer(step, from, request)) return std::nullopt;
  return places_;
}

bool Voter::Answer(const NodeStep& step, NodeId from, const VoteRequest& request) {
  // The link may deliver a request twice.
  const RequestName name{from ^ request.stamp.run, request.request};
  if (judged_.contains(name)) return false;
  if (!ReadBases(request)) {
    ++context_->counters.messages_bad;
    return false;
  }
  VoteResponse response{
      .request = request.request, .placement = context_->placement(), .slot = request.slot};
  std::string denied;
  const auto admits = [&](bool has_renewals) {
    response.vote = Judge(step, from, request, &denied);
    if (response.vote == Vote::kYes && has_renewals && !RestoreRenewals(request))
      response.vote = Vote::kUnable;
    return response.vote == Vote::kYes && request.transaction.id == 0;
  };
  const WritesRequest writes{.request = request.request,
                             .stamp = request.stamp,
                             .writes = request.writes,
                             .pops = request.pops,
                             .slot = request.slot};
  const ReplicaService::Judge judge{places_, admits, &restored_};
  ReplicaService::Stored stored = service_->Store(step, from, writes, &judge);
  if (stored.waits) return false;
  const bool promises = response.vote == Vote::kYes && request.transaction.id != 0;
  if (promises) stored.after = 0;
  Remember(name);
  const int64_t now_us = step.now.mono_us;
  context_->holds.EndReservation(from, request.slot);
  const bool is_claim = response.vote == Vote::kYes && request.only_claims;
  if (is_claim || (response.vote == Vote::kUnseen && request.reserves)) {
    CODE_PROBE_IF(context_, "programs/vote-keys-reserved", !is_claim);
    context_->holds.Reserve(from, request.slot, places_, now_us + 2 * context_->timeouts.HedgeUs(),
                            is_claim);
  }
  if (response.vote == Vote::kYes && !is_claim) (void)context_->witness.Note(request.names, now_us);
  if (response.vote == Vote::kYes && !stored.after) response.vote = Vote::kBroken;
  if (request.is_void && stored.after) context_->holds.NoteVoided(places_, now_us);
  const std::string lacked = stored.after ? StillLacked() : std::string();
  // A receipt says that this node has all on which the answer rests. The other witness may lack
  // the parent of a renewal.
  const std::string_view whole = restored_.empty() ? request.writes : restored_;
  if (stored.after && lacked.empty() && !promises)
    context_->witness.Keep({from, request.slot, request.receipts, whole}, now_us);
  response.lacked = lacked;
  response.denied = denied;
  response.holders = context_->grants.HoldersOf(step.now, places_, &Position::slot);
  step.Respond(from, response, stored.after ? std::max(*stored.after, after_) : 0);
  step.SetLazy(request.is_lazy && response.vote == Vote::kYes && lacked.empty());
  return stored.after.has_value();
}

Vote Voter::Judge(const NodeStep& step, NodeId from, const VoteRequest& request,
                  std::string* denied) {
  const int64_t now_us = step.now.mono_us;
  if (!request.names.empty()) {
    // This node may have denied an older name, and forgotten that.
    const int64_t waited_us = context_->transit.Waited(from, request.stamp, now_us);
    const bool remembers = request.names_age_us < context_->witness.DeniedForUs(now_us) - waited_us;
    *denied = remembers ? context_->witness.DeniedOf(request.names) : std::string(request.names);
    CODE_PROBE_IF(context_, "programs/vote-name-denied", !denied->empty());
    if (!denied->empty()) return Vote::kDenied;
  }
  // The home may lack a flush, and have built on a flushed value. A claim has passed this check,
  // and other peers may store its round now.
  const bool is_outdated =
      request.placement < context_->placement() || request.epoch < context_->epoch();
  const bool has_claimed = !request.only_claims && !places_.empty() &&
                           context_->holds.IsClaimedAgainst(context_->self(), places_[0]);
  if (is_outdated && !has_claimed) return Vote::kUnable;
  if (request.only_claims && !context_->holds.MayReserve()) return Vote::kUnable;
  for (const Position& place : places_) {
    if (!request.is_confirmed && context_->IsBehind(place.slot)) return Vote::kUnable;
    CODE_PROBE_IF(context_, "programs/vote-two-homes-meet", context_->holds.IsHeld(place));
    if (context_->holds.IsHeld(place)) return Vote::kHeld;
    if (context_->holds.IsClaimedAgainst(from, place)) return Vote::kHeld;
  }
  return Compare(step, from, request, has_claimed);
}

// No claim keeps off the writes of other sites. A refusal would leave the round on too few nodes.
bool Voter::MergesWith(const VoteRequest& request, const KeyRef& key, CausalContext own,
                       const CausalContext& seen) const {
  bool has_patch = false;
  ForEachWritten(request.writes, [&](const Written& write) {
    has_patch = has_patch || (IsPatch(write.encoded) && write.key == KeyName(key.db, key.bytes));
  });
  own.Subtract(seen);
  const auto is_far = [this](const auto& dots) { return context_->links.IsFar(dots.actor.node); };
  return !request.writes.empty() && !has_patch && request.transaction.id == 0 &&
         std::ranges::all_of(own.vector(), is_far) && std::ranges::all_of(own.cloud(), is_far);
}

Vote Voter::Compare(const NodeStep& step, NodeId from, const VoteRequest& request,
                    bool has_claimed) {
  constexpr size_t kMostSentCopies = 16;
  size_t unseen = 0;
  for (const Base& base : bases_) {
    const Result<VersionHead> head = context_->replica.Head(base.key);
    if (!head) return Vote::kUnable;
    after_ = std::max(after_, head->sequence);
    if (context_->options.programs.in_memory && !request.peeks) context_->replica.Touch(base.key);
    if (head->hash == base.hash) continue;
    StoredVersion own;
    Result<CausalContext> seen = DecodeContext(base.context);
    if (!seen || !context_->replica.Load(base.key, &own, {.all = true})) return Vote::kUnable;
    if (seen->Covers(own.object.context) ||
        (has_claimed && MergesWith(request, base.key, own.object.context, *seen))) {
      lacked_.push_back({base.key, *std::move(seen)});
    } else if (++unseen <= kMostSentCopies && head->record_bytes < kLargeObjectBytes) {
      // If the other peer says yes, the home would never ask for this write.
      service_->SendCopy(step, from, base.key, false);
    }
  }
  CODE_PROBE_IF(context_, "programs/vote-write-unseen", unseen != 0);
  if (unseen != 0) return Vote::kUnseen;
  bool lacks_parent = false;
  if (lacked_.empty()) return Vote::kYes;
  ForEachWritten(request.writes, [&](const Written& write) {
    const auto is_it = [&](const Lacked& one) {
      return write.key == KeyName(one.key.db, one.key.bytes);
    };
    lacks_parent = lacks_parent || (IsPatch(write.encoded) && std::ranges::any_of(lacked_, is_it));
  });
  return lacks_parent ? Vote::kUnable : Vote::kYes;
}

// A promise keeps the request's own writes, so these must be whole.
bool Voter::RestoreRenewals(const VoteRequest& request) {
  const bool is_whole =
      request.transaction.id == 0 && RestoreWrites(context_, request.writes, &restored_);
  CODE_PROBE_IF(context_, "programs/vote-renewal-restored", is_whole);
  CODE_PROBE_IF(context_, "programs/vote-renewal-lacks-parent", !is_whole);
  return is_whole;
}

// A write of a whole value brings its base along.
std::string Voter::StillLacked() {
  std::string keys;
  for (const auto& [key, context] : lacked_) {
    StoredVersion own;
    if (context_->replica.Load(key, &own, {.all = true}) && own.object.context.Covers(context))
      continue;
    PutVarint(&keys, key.db);
    PutBytes(&keys, key.bytes);
  }
  return keys;
}

void Voter::Remember(const RequestName& name) {
  constexpr size_t kMostRemembered = 4096;
  judged_.insert(name);
  judged_order_.push_back(name);
  if (judged_order_.size() <= kMostRemembered) return;
  judged_.erase(judged_order_.front());
  judged_order_.pop_front();
}

std::string Voter::OnHandedRound(const NodeStep& step, NodeId from, const HandedRound& round) {
  std::string names;
  ForEachReceipt(round.receipts,
                 [&](uint64_t name, std::string_view) { PutFixed64(&names, name); });
  // It has stored this round before, or has voided it.
  bool is_known = false;
  bool is_void = false;
  ForEachReceipt(round.receipts,
                 [&](uint64_t, std::string_view outcome) { is_void = outcome.empty(); });
  ForEachReceipt(context_->witness.ReceiptsOf(names), [&](uint64_t, std::string_view outcome) {
    is_known = is_known || !is_void || outcome.empty();
  });
  if (is_known) return {};
  const WritesRequest writes{.stamp = round.stamp, .writes = round.writes, .slot = round.slot};
  if (!service_->Store(step, from, writes).after) return {};
  CODE_PROBE(context_, "programs/vote-round-handed-on");
  context_->witness.Keep(round.receipts, step.now.mono_us);
  return names;
}

}  // namespace cartwheel
