#include "cluster/cache/cache_watch.h"

#include <algorithm>
#include <functional>
#include <string>
#include <utility>

#include "base/coding.h"

namespace cartwheel {
namespace {

constexpr int64_t kKeyNoteMs = 60'000;
constexpr uint64_t kLeastTurnover = 64;
constexpr uint32_t kSweptRecords = 1000;
constexpr int64_t kSweepPauseUs = 2000;

}  // namespace

void CacheWatch::SetEvicts(Evicts evicts, const Now& now, bool returns) {
  Replica& replica = context_->replica;
  const bool begins = !replica.is_cache() && evicts != Evicts::kNothing;
  replica.SetEvicts(evicts);
  if (!begins) return;
  dropped_time_ = HybridClock::FromWall(now.wall_ms);
  if (!returns) {
    context_->cache_trust.BeginLease(now.mono_us + LeaseUs());
    return;
  }
  context_->cache_trust.SettleAt(now.mono_us + (context_->timeouts.SettleMs() + 1) * 1000);
  const uint64_t time = context_->clock.Tick(now.wall_ms);
  for (uint32_t cell = 0; cell < Floors::kCells; ++cell) replica.floors()->NoteEvicted(cell, time);
}

// This node has missed all writes in the slots that it gains, so it raises all floors.
void CacheWatch::OnPlacementChanged(const Now& now, std::span<const uint32_t> missed) {
  Floors* const floors = context_->replica.floors();
  const uint64_t time = context_->clock.Tick(now.wall_ms);
  for (uint32_t cell = 0; cell < Floors::kCells; ++cell) floors->Raise(cell, time);
  for (const uint32_t partition : missed) {
    const uint32_t first = context_->ring->FirstSlot(partition);
    const uint32_t end = context_->ring->LastSlot(partition) + 1U;
    if (context_->replica.sums().SumOfSlots(first, end) == 0) continue;
    for (uint32_t slot = first; slot < end; ++slot) {
      floors->NoteMissedSlot(static_cast<uint16_t>(slot), time);
    }
  }
  ask_us_ = 0;
}

void CacheWatch::OnRequest(const NodeStep& step, NodeId from, const MissesRequest& request) {
  if (!context_->replica.is_cache() && !std::exchange(warned_, true)) {
    step.effects->log.push_back(
        {LogLevel::kWarning,
         "node " + FormatNodeId(from) +
             " evicts keys, and this node does not: give all nodes the same maxmemory-policy"});
  }
  if (context_->replica.is_cache() && !TakeNotes(request.notes, step.now)) {
    ++context_->counters.messages_bad;
  }
  MissNotes* const kept = context_->replica.miss_notes();
  const uint64_t taken = request.taken <= kept->last_number() ? request.taken : 0;
  kept->After(from, taken);
  const std::string notes = NotesFor(from, taken);
  const int64_t now_us = step.now.mono_us;
  NoteRequest(step, from, request, taken);
  const std::string lapses = held_.Lapses(now_us);
  const std::string key_notes = KeyNotesFor(from, taken);
  const std::string relayed =
      context_->whole().Has(Feature::kRelayedNotes) ? relayed_.Encode(now_us) : "";
  step.Respond(
      from, MissesResponse{request.stamp, kept->last_number(), notes, now_us - informed_us_, lapses,
                           key_notes, context_->replica.key_notes()->GivenUpAfter(taken),
                           !relayed.empty(), relayed});
  if (!peers_.contains(from)) return;
  if (request.wants_relay) Relay(step);
  if (request.wants_request) AskPeer(step, from, {});
}

void CacheWatch::NoteRequest(const NodeStep& step, NodeId from, const MissesRequest& request,
                             uint64_t taken) {
  const auto found = peers_.find(from);
  if (found == peers_.end()) return;
  Peer& peer = found->second;
  const int64_t now_us = step.now.mono_us;
  peer.has_taken = taken;
  peer.asked_us = now_us;
  peer.latest = std::max(peer.latest, request.stamp);
  if (!request.returns_leases) {
    held_.OnGranted(from, now_us);
  } else if (request.stamp == peer.latest && held_.OnReturned(from, now_us)) {
    CODE_PROBE(context_, "cache/lease-returned");
    // The other peers have got the same message by then.
    ask_us_ = std::min(ask_us_, now_us + HurryUs());
  }
  relayed_.OnRequest(from, taken, {context_->replica.miss_notes()->last_number(), informed_us_});
  if (relayed_.Lags(from, now_us)) held_.Release(step);
}

void CacheWatch::ReturnLeases(const NodeStep& step) {
  if (has_returned_ || !context_->whole().Has(Feature::kReturnedLeases)) return;
  has_returned_ = true;
  context_->cache_trust.BeginLease(0);
  for (const auto& [id, peer] : peers_) AskPeer(step, id, {});
}

// The peer also gets the miss notes for other nodes. This node may die, or may not reach them.
std::string CacheWatch::NotesFor(NodeId peer, uint64_t taken) const {
  std::string notes;
  for (const auto& [node, by_cell] : context_->replica.miss_notes()->all()) {
    if (node == context_->self()) continue;
    for (const auto& [cell, note] : by_cell) {
      if ((node == peer ? note.number : note.own_number) <= taken) continue;
      PutFixed64(&notes, node);
      PutVarint(&notes, cell);
      PutFixed64(&notes, note.time);
    }
  }
  return notes;
}

std::string CacheWatch::KeyNotesFor(NodeId peer, uint64_t taken) const {
  std::string notes;
  context_->replica.key_notes()->ForEachAfter(taken, [&](const KeyNotes::Note& note) {
    if (!context_->Holds(note.position.slot, peer)) return;
    char position[kPositionBytes];
    EncodePosition(note.position, position);
    notes.append(position, kPositionBytes);
    PutFixed64(&notes, note.time);
  });
  return notes;
}

bool CacheWatch::TakeNotes(std::string_view notes, const Now& now) {
  for (Reader in(notes); !in.done();) {
    const NodeId node = in.Fixed64();
    const uint64_t cell = in.Varint();
    const uint64_t time = in.Fixed64();
    if (!in.ok() || cell >= Floors::kCells || time > kLatestTime) return false;
    if (node == context_->self()) {
      ++context_->counters.miss_notes_taken;
      context_->replica.floors()->NoteMissed(static_cast<uint32_t>(cell), time);
      context_->replica.floors()->DoubtOwn(static_cast<uint32_t>(cell),
                                           context_->clock.Tick(now.wall_ms));
    } else if (peers_.contains(node)) {
      context_->replica.miss_notes()->Add(node, static_cast<uint32_t>(cell), time, true);
    }
  }
  return true;
}

bool CacheWatch::TakeKeyNotes(std::string_view notes) {
  for (Reader in(notes); !in.done();) {
    const std::string_view bytes = in.Raw(kPositionBytes);
    const uint64_t time = in.Fixed64();
    if (!in.ok() || time > kLatestTime) return false;
    const Position position = DecodePosition(bytes.data());
    if (IsHint(position)) return false;
    context_->replica.TakeKeyNote(position, time);
  }
  return true;
}

// A node drops versions only if it has stopped vouching since the peer's last answer. Otherwise
// both sides of a network partition would lose their keys.
bool CacheWatch::DropStayingIfAway(const NodeStep& step, const Peer& peer, uint64_t given_up) {
  const bool was_away =
      !context_->cache_trust.HasLeases(step.now.mono_us) || back_us_ > peer.heard_us;
  if (given_up <= dropped_time_ || !was_away) return false;
  dropped_time_ = given_up;
  const size_t dropped = context_->replica.DropStaying(given_up);
  if (dropped == 0) return false;
  step.effects->log.push_back(
      {LogLevel::kWarning,
       "this node has missed too many writes: it drops " + std::to_string(dropped) +
           " keys without an expiry, and fetches those that other replicas hold"});
  return true;
}

bool CacheWatch::OnResponse(const NodeStep& step, NodeId from, const MissesResponse& response) {
  const auto found = peers_.find(from);
  const Stamp now = context_->StampOf(step.now);
  if (found == peers_.end() || response.asked.run != now.run || response.asked > now) return false;
  if (!TakeNotes(response.notes, step.now) || !TakeKeyNotes(response.key_notes)) {
    ++context_->counters.messages_bad;
    return false;
  }
  Peer& peer = found->second;
  const bool dropped = DropStayingIfAway(step, peer, response.given_up);
  peer.taken = response.number;
  peer.until_us = std::max(peer.until_us, response.asked.sent_us + LeaseUs());
  peer.heard_us = step.now.mono_us;
  Renew(step.now.mono_us);
  relayed_.OnResponse(from, response);
  held_.OnResponse(step, from, response);
  return dropped;
}

void CacheWatch::Renew(int64_t now_us) {
  std::vector<int64_t> leases = {now_us + LeaseUs()};  // this node's own
  for (const auto& [id, peer] : peers_) leases.push_back(peer.until_us);
  std::ranges::sort(leases, std::greater());
  informed_us_ = std::clamp<int64_t>(leases.back() - LeaseUs(), 0, now_us);
  held_.set_informed_us(informed_us_);
  if (now_us >= half_until_us_) half_since_us_ = now_us;
  half_until_us_ = leases[(leases.size() - 1) / 2];
  // Any peer may have notes for a node that has stopped vouching. So the node waits for all peers,
  // or for the length of one lease.
  const bool has_waited = leases.back() > now_us || now_us >= half_since_us_ + LeaseUs();
  const bool has_lapsed = !context_->cache_trust.HasLeases(now_us);
  if (has_returned_ || (has_lapsed && !has_waited)) return;
  CODE_PROBE_IF(context_, "cache/lease-regained-without-a-peer",
                has_lapsed && half_until_us_ > now_us && leases.back() <= now_us);
  if (has_lapsed) back_us_ = now_us;
  context_->cache_trust.ExtendLease(half_until_us_);
}

// A coordinator may have miss notes for itself, if it has not stored its own write.
void CacheWatch::TakeOwnNotes() {
  MissNotes* const notes = context_->replica.miss_notes();
  for (const auto& [cell, note] : notes->After(context_->self(), 0)) {
    context_->replica.floors()->NoteMissed(cell, note.time);
  }
  notes->Forget(context_->self());
}

void CacheWatch::AskPeer(const NodeStep& step, NodeId peer, MissesRequest request) {
  TakeOwnNotes();
  request.epoch = context_->epoch();
  request.stamp = context_->StampOf(step.now);
  request.taken = peers_[peer].taken;
  request.returns_leases = has_returned_;
  step.Request(peer, request);
}

// At the usual pace, a note and its confirmation would take up to four rounds of questions.
void CacheWatch::Hurry(const NodeStep& step) {
  if (!context_->whole().Has(Feature::kRelayedNotes)) return;
  if (relayed_.IsRelay(step.now.mono_us)) {
    Relay(step);
  } else if (relayed_.relay() != 0) {
    AskPeer(step, relayed_.relay(), {.stamp = {}, .wants_relay = true});
  }
}

void CacheWatch::Relay(const NodeStep& step) {
  const int64_t now_us = step.now.mono_us;
  if (now_us < relay_us_) return;
  CODE_PROBE(context_, "cache/relay-hurries");
  relay_us_ = now_us + HurryUs() / 2;
  for (const auto& [id, peer] : peers_) {
    if (context_->liveness.IsAlive(id))
      AskPeer(step, id, {.stamp = {}, .wants_request = relayed_.Lags(id, now_us)});
  }
}

void CacheWatch::Ask(const NodeStep& step) {
  // A write may take SettleMs to reach the replicas, and a round half as long to ask them.
  context_->replica.floors()->set_race_ms(context_->timeouts.SettleMs() * 3 / 2);
  std::erase_if(peers_, [this](const auto& entry) {
    if (context_->state->Find(entry.first) != nullptr) return false;
    context_->replica.miss_notes()->Forget(entry.first);
    held_.Forget(entry.first);
    relayed_.Forget(entry.first);
    return true;
  });
  TakeOwnNotes();
  for (const Member& member : context_->state->members) {
    if (member.id == context_->self()) continue;
    held_.OnAsked(member.id, step.now.mono_us);
    const Peer& peer = peers_[member.id];
    const bool is_mute =
        step.now.mono_us - peer.asked_us > LeaseUs() / 2 && context_->liveness.IsAlive(member.id);
    const std::string untaken = is_mute ? NotesFor(member.id, peer.has_taken) : "";
    CODE_PROBE_IF(context_, "cache/notes-pushed-to-mute-peer", !untaken.empty());
    AskPeer(step, member.id, {.stamp = {}, .notes = untaken});
  }
  Renew(step.now.mono_us);
  held_.Release(step);
  ForgetKeyNotes(step.now);
}

// If there are peers, a key note stays for at least a minute. Until then it makes the replica
// refuse an old version that arrives late.
void CacheWatch::ForgetKeyNotes(const Now& now) {
  uint64_t taken = UINT64_MAX;
  for (const auto& [id, peer] : peers_) taken = std::min(taken, peer.has_taken);
  const int64_t kept_ms = peers_.empty() ? 0 : kKeyNoteMs;
  context_->replica.key_notes()->Forget(taken, HybridClock::FromWall(now.wall_ms - kept_ms));
}

// Reads drop a stale version when they meet it. The sweep frees the rest.
void CacheWatch::Sweep() {
  Floors* const floors = context_->replica.floors();
  if (sweep_from_ == Position()) swept_misses_ = floors->misses();
  if (context_->replica.SweepStale(kSweptRecords, &sweep_from_)) return;
  sweep_from_ = Position();
  if (floors->misses() == swept_misses_) floors->ClearStale();
}

bool CacheWatch::TakeTurnover() {
  const DiskState& disk = context_->replica.disk();
  const uint64_t applied = disk.sequences().applied;
  if (applied < turnover_sequence_) return false;
  turnover_sequence_ = applied + std::max(kLeastTurnover, disk.stats().records / 4);
  return true;
}

void CacheWatch::Tick(const NodeStep& step) {
  const int64_t now_us = step.now.mono_us;
  if (now_us < NextDeadline()) return;
  if (now_us >= ask_us_) {
    ask_us_ = now_us + LeaseUs() / kQuestionsPerLease;
    Ask(step);
  }
  if (!held_.empty() && now_us >= hurry_us_) {
    hurry_us_ = now_us + HurryUs();
    Hurry(step);
  }
  if (context_->replica.floors()->has_stale() && now_us >= sweep_us_) {
    sweep_us_ = now_us + kSweepPauseUs;
    Sweep();
  }
}

int64_t CacheWatch::NextDeadline() const {
  if (!context_->replica.is_cache()) return INT64_MAX;
  const int64_t next_us =
      std::min({ask_us_, held_.NextDeadline(), held_.empty() ? INT64_MAX : hurry_us_});
  return context_->replica.floors()->has_stale() ? std::min(next_us, sweep_us_) : next_us;
}

}  // namespace cartwheel
