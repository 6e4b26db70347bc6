#include "cluster/repair/reaper.h"

#include <algorithm>
#include <utility>

#include "base/check.h"
#include "base/coding.h"
#include "cluster/api/hybrid_clock.h"
#include "storage/cell.h"
#include "storage/collection/merge.h"
#include "storage/collection/roots.h"

namespace cartwheel {
namespace {

bool AllDead(const Object& object, const View& view) { return object.Newest(view) == nullptr; }

// Returns the context with only the actors of the siblings and their origins.
CausalContext PrunedContext(const Object& object) {
  absl::InlinedVector<CausalContext::Entry, 1> entries;
  std::vector<DotRun> cloud;
  const auto is_of = [&](const Actor& actor) {
    return std::any_of(object.siblings.begin(), object.siblings.end(), [&](const Sibling& sibling) {
      return sibling.dot.actor == actor || sibling.OwnOrigin().dot.actor == actor;
    });
  };
  for (const CausalContext::Entry& entry : object.context.vector()) {
    if (is_of(entry.actor)) entries.push_back(entry);
  }
  for (const DotRun& run : object.context.cloud()) {
    if (is_of(run.actor)) cloud.push_back(run);
  }
  auto pruned = CausalContext::FromParts(entries, std::move(cloud));
  CHECK(pruned.has_value());
  return *std::move(pruned);
}

// A context may be long because of many siblings. Pruning cannot shorten that.
bool CanBePruned(const Object& object) {
  return object.context.size() > kLongContext &&
         PrunedContext(object).size() < object.context.size();
}

// The record's outline, if the whole record is intact and has that hash. Otherwise nullptr.
const Object* VersionOf(ScannedRecord* met, uint64_t hash) {
  const std::optional<RecordView>& head = met->Head();
  if (!head || head->version_hash != hash) return nullptr;
  // The check of the head covers all of a record without pieces.
  return head->CountPieces() == 0 || met->Whole() ? met->Outline() : nullptr;
}

// Returns the wall time of the last write or expiry, if the record is the usual tombstone: a cell.
std::optional<int64_t> DeathOf(ScannedRecord* met) {
  const std::optional<RecordView>& head = met->Head();
  Cell cell;
  if (!head || head->has_value || met->open() != nullptr || head->CountPieces() != 0 ||
      !cell.Skim(head->outline) || cell.has_value())
    return std::nullopt;
  return std::max(HybridClock::ToWall(cell.hybrid_time()), cell.expires_at_ms());
}

}  // namespace

bool PruneContext(Object* object) {
  if (!CanBePruned(*object)) return false;
  object->context = PrunedContext(*object);
  if (object->siblings.size() == 1 && object->siblings[0].counter) {
    Sibling& only = object->siblings[0];
    only.counter->AddUp();
    if (only.has_cuts() && only.counter->parts.empty()) only.counter = {};
  }
  return true;
}

// entries := { position:18 version_hash:fixed64 }
void Reaper::Encode(const std::vector<Entry>& entries, std::string* out) {
  for (const Entry& entry : entries) {
    char position[kPositionBytes];
    EncodePosition(entry.position, position);
    out->append(position, kPositionBytes);
    PutFixed64(out, entry.hash);
  }
}

std::optional<std::vector<Reaper::Entry>> Reaper::Decode(std::string_view bytes) {
  std::vector<Entry> entries;
  Reader reader(bytes);
  while (!reader.done()) {
    const std::string_view position = reader.Raw(kPositionBytes);
    const uint64_t hash = reader.Fixed64();
    if (!reader.ok()) return std::nullopt;
    entries.push_back({DecodePosition(position.data()), hash});
    if (IsHint(entries.back().position)) return std::nullopt;
  }
  return entries;
}

// A dead copy may go once its last write and its expiry are both old enough. A long context may be
// pruned once the key has had no write for as long.
bool Reaper::MayGo(const Now& now, uint32_t db, const Object& object) const {
  const View view = context_->ViewOf(db, now);
  const int64_t before_ms = context_->ForgetsUntilMs(now);
  if (object.elements) {
    // The home deletes any other collection by an event, which leaves only a tombstone. A cold
    // page could hide a live element from IsAlive, but not from HoldsValue.
    const bool is_paged = object.elements->file() != nullptr;
    if (is_paged && HoldsValue(object)) return false;
    const int64_t from_ms = AwaitsRootFrom(object);
    if (from_ms == 0 || from_ms > before_ms || (!is_paged && IsAlive(object, view))) return false;
    CODE_PROBE_IF(context_, "repair/paged-key-lacks-root", is_paged);
  } else if (object.siblings.empty()) {
    return false;
  }
  for (const Sibling& sibling : object.siblings) {
    if (HybridClock::ToWall(sibling.time) > before_ms) return false;
    if (sibling.EndMs() > before_ms) return false;
  }
  return AllDead(object, view) || CanBePruned(object);
}

// The first replica proposes as soon as it may. The others wait two or three times as long, and
// cover the keys that the first no longer has. Returns nullopt if this node is no replica.
std::optional<int64_t> Reaper::Patience(uint16_t slot) const {
  const auto replicas = context_->ring->Replicas(slot);
  const auto at = std::find(replicas.begin(), replicas.end(), context_->self());
  if (at == replicas.end()) return std::nullopt;
  return at - replicas.begin() + 1;
}

bool Reaper::IsOld(const Now& now, int64_t wall_ms) const {
  return wall_ms <= context_->ForgetsUntilMs(now);
}

// `is_seen`: this node has just found that very version fit to go.
Reaper::Vote Reaper::VoteOn(const NodeStep& step, const Entry& entry, bool is_seen) const {
  if (step.now.mono_us < context_->long_way_until_us) return Vote::kAgainst;
  const uint16_t slot = entry.position.slot;
  if (entry.needs_absent || context_->state->in_motion() || handoff_->HasLeftOvers() ||
      context_->replica.hints().AnyIn(slot)) {
    return Vote::kAgainst;
  }
  if (!Patience(slot)) return Vote::kFor;
  // This node may have lost a version of the key.
  if (context_->IsBehind(slot)) return Vote::kAgainst;
  if (is_seen) return Vote::kFor;
  auto found = context_->replica.Look(entry.position);
  // An unreadable record does not count as nothing.
  if (!found) return Vote::kAgainst;
  if (!found->has_value()) return Vote::kHasNothing;
  ScannedRecord& record = (*found)->record;
  if (const auto death_ms = DeathOf(&record)) {
    const bool agrees = record.Head()->version_hash == entry.hash && IsOld(step.now, *death_ms);
    return agrees ? Vote::kFor : Vote::kAgainst;
  }
  const Object* const version = VersionOf(&record, entry.hash);
  return version != nullptr && MayGo(step.now, record.Head()->db, *version) ? Vote::kFor
                                                                            : Vote::kAgainst;
}

// A replica without the key agrees to drop a dead version, but cannot agree to prune a live one.
bool Reaper::Allows(Vote vote, const Entry& entry) {
  return vote == Vote::kFor || (vote == Vote::kHasNothing && !entry.prunes);
}

void Reaper::OnRequest(const NodeStep& step, NodeId from, const ReapRequest& request) {
  auto entries = Decode(request.entries);
  if (!entries || request.epoch != context_->epoch()) return;
  // After AWAY on two sides, two rings have common members.
  if (request.ring != 0 && request.ring != context_->state->ring_id) return;
  FollowEpoch();
  context_->forgetting.OnPoll(step.now, static_cast<int64_t>(request.latest_ms));
  Reader actors(request.actors);
  for (size_t i = 0; request.absent != 0 && i < entries->size(); ++i) {
    const auto context = DecodeContext(actors.Bytes());
    (*entries)[i].needs_absent = !context || !NeedsNoneOf(request.absent, *context);
  }
  Question question{from, request.request, *std::move(entries)};
  if (questions_.size() == kMostQuestions || AnswerPeer(step, &question)) return;
  questions_.push_back(std::move(question));
  next_us_ = std::min(next_us_, step.now.mono_us + ReadTicket::kPollUs);
}

bool Reaper::AnswerPeer(const NodeStep& step, Question* question) {
  if (!question->ticket.AreReady(context_->replica.disk_reads(), question->entries)) return false;
  std::string votes;
  for (const Entry& entry : question->entries) {
    LookAheadFrom(context_->replica, question->entries, votes.size());
    votes.push_back(static_cast<char>(VoteOn(step, entry, false)));
  }
  // The votes leave only when the data behind them is on the disk.
  const ReapResponse response{.request = question->request, .votes = votes};
  step.RespondSynced(question->from, response, context_->replica.disk().sequences().applied);
  return true;
}

// A new epoch ends all polls. It may also bring other replicas or a flush, so the walks begin anew.
void Reaper::FollowEpoch() {
  if (std::exchange(epoch_, context_->epoch()) == epoch_ && !walks_.empty()) return;
  CODE_PROBE_IF(context_, "repair/epoch-ends-poll", !polls_.empty());
  walks_.assign(context_->ring->n(), context_->replica.WalkOf(DueKind::kReaping));
  found_.clear();
  polls_.clear();
  waiting_.clear();
  waiting_entries_ = 0;
  questions_.clear();
}

bool Reaper::MayPoll() const {
  const auto is_alive = [this](NodeId node) { return context_->liveness.IsAlive(node); };
  return !context_->state->in_motion() && std::ranges::all_of(OtherVoters(), is_alive);
}

OtherSites::Set Reaper::AbsentSites() const {
  return context_->other_sites != nullptr ? context_->other_sites->Absent() : 0;
}

std::vector<NodeId> Reaper::OtherVoters() const {
  const unsigned absent = AbsentSites();
  std::vector<NodeId> voters;
  for (const Member& member : context_->whole().members) {
    if (member.id != context_->self() && (absent >> member.site & 1U) == 0) {
      voters.push_back(member.id);
    }
  }
  return voters;
}

bool Reaper::NeedsNoneOf(OtherSites::Set absent, const CausalContext& context) const {
  return absent == 0 ||
         (context_->other_sites != nullptr && context_->other_sites->IsUnknownTo(absent, context));
}

size_t Reaper::InProcess() const {
  size_t entries = found_.size() + waiting_entries_;
  for (const auto& [request, poll] : polls_) entries += poll.batch.entries.size();
  return entries;
}

void Reaper::PutOff(const Entry& entry) {
  const auto walk = static_cast<size_t>(Patience(entry.position.slot).value_or(1) - 1);
  walks_[std::min(walk, walks_.size() - 1)].PutOff({entry.due_ms, entry.position});
}

void Reaper::Tick(const NodeStep& step) {
  const int64_t now_us = step.now.mono_us;
  if (now_us < next_us_) return;
  context_->replica.reaped()->Forget(now_us);
  FollowEpoch();
  if (!questions_.empty() && AnswerPeer(step, &questions_.front())) questions_.pop_front();
  for (auto at = polls_.begin(); at != polls_.end();) {
    at = FinishWhenAllSaidSo(step, &at->second) ? polls_.erase(at) : std::next(at);
  }
  const auto is_due = [&] { return !waiting_.empty() && waiting_.front().due_us <= now_us; };
  if (polls_.size() < kMostPolls && is_due()) {
    Batch batch = std::move(waiting_.front());
    waiting_.pop_front();
    waiting_entries_ -= batch.entries.size();
    Ask(step, std::move(batch));
  }
  const bool may_find = polls_.size() < kMostPolls && waiting_entries_ < kMostWaiting &&
                        !context_->replica.disk().HoldsBulkWork();
  if (may_find && now_us >= find_at_us_) Find(step);

  next_us_ = std::max(find_at_us_, now_us + (may_find ? 1 : kSliceUs));
  if (!waiting_.empty()) next_us_ = std::min(next_us_, waiting_.front().due_us);
  if (is_due() || !questions_.empty()) next_us_ = now_us + ReadTicket::kPollUs;
  if (!polls_.empty()) next_us_ = std::min(next_us_, now_us + kPollingUs);
  uint64_t pending = InProcess();
  for (const DueWalk& walk : walks_) pending += walk.put_off();
  context_->counters.tombstones_pending = pending;
}

// Runs one slice of each walk. Proposes when a batch is full, or when the walks have caught up.
// While no poll can succeed, it reads no record, and only counts.
void Reaper::Find(const NodeStep& step) {
  const bool may_poll = MayPoll();
  const bool begins = !std::exchange(finds_, true);
  const int64_t age_ms = context_->timeouts.TombstoneAgeMs();
  const int64_t new_ms = context_->replica.TakeNewDue(DueKind::kReaping);
  const SliceTimer timer(context_->options.stopwatch);
  int64_t pause_us = kMaxPauseUs;
  int64_t patience = 0;
  for (DueWalk& walk : walks_) {
    walk.NoteNew(new_ms);
    if (begins && may_poll) walk.BeginSecondPass();
    const auto wants = [&, own = ++patience](const Due& due) {
      if (Patience(due.position.slot) != own) return false;
      if (!may_poll) walk.PutOff(due);
      return may_poll;
    };
    const auto consider = [&](const Due& due) { Consider(step.now, due); };
    const Due until = Due::LastAt(context_->ForgetsUntilMs(step.now) - (patience - 1) * age_ms);
    const auto soon_us = walk.Slice(step.now.mono_us, timer, {until, consider, wants});
    pause_us = std::min(pause_us, soon_us.value_or(kMaxPauseUs));
  }
  finds_ = pause_us < kMaxPauseUs;
  if (!finds_) pause_us = std::clamp(age_ms * 1000 / 10, kSliceUs, kMaxPauseUs);
  find_at_us_ = step.now.mono_us + pause_us;
  if (found_.empty() || (finds_ && found_.size() < kBatchEntries)) return;
  Ask(step, {.entries = std::exchange(found_, {})});
}

// A record that may not go now needs a write first, and the walks hear of that.
void Reaper::Consider(const Now& now, const Due& due) {
  auto found = context_->replica.Look(due.position);
  if (!found || !found->has_value()) return;
  ScannedRecord& record = (*found)->record;
  const OtherSites::Set absent = AbsentSites();
  const std::optional<int64_t> death_ms = absent == 0 ? DeathOf(&record) : std::nullopt;
  const Object* const object = death_ms ? nullptr : record.Outline();
  if (!death_ms && object == nullptr) return;
  const RecordView& head = *record.Head();
  if (death_ms ? !IsOld(now, *death_ms) : !MayGo(now, head.db, *object)) return;
  if (context_->replica.LeaveToHome(head.db, head.key) ||
      (absent != 0 && !NeedsNoneOf(absent, SeenIn(*object)))) {
    return PutOff({due.position, 0, due.at_ms});
  }
  const bool lives = !death_ms && !AllDead(*object, context_->ViewOf(head.db, now));
  found_.push_back({due.position, head.version_hash, due.at_ms, lives});
}

void Reaper::Ask(const NodeStep& step, Batch batch) {
  const bool may_poll = MayPoll();
  const OtherSites::Set absent = AbsentSites();
  std::string actors;
  const auto adds_actors = [&](const Entry& entry) {
    const auto record = context_->replica.RecordAt(entry.position);
    if (!record) return false;
    // Only covers name an awaited root, and an absent site may have it.
    const CausalContext seen = SeenIn(record->object);
    if (!NeedsNoneOf(absent, seen)) return false;
    std::string encoded;
    EncodeContext(seen, &encoded);
    PutBytes(&actors, encoded);
    return true;
  };
  size_t index = 0;
  std::erase_if(batch.entries, [&](const Entry& entry) {
    if (batch.poll == 2) LookAheadFrom(context_->replica, batch.entries, index++);
    if (may_poll && Allows(VoteOn(step, entry, batch.poll == 1), entry) &&
        (absent == 0 || adds_actors(entry)))
      return false;
    PutOff(entry);
    return true;
  });
  if (batch.entries.empty()) return;
  std::string entries;
  Encode(batch.entries, &entries);
  CODE_PROBE_IF(context_, "repair/poll-without-absent-site", absent != 0);
  ++request_;
  std::vector<NodeId> peers = OtherVoters();
  const uint64_t ring = context_->other_sites != nullptr ? context_->state->ring_id : 0;
  const int64_t latest_ms = LatestDeathIn(batch);
  context_->forgetting.OnPoll(step.now, latest_ms);
  batch.asks_all = absent == 0;
  for (const NodeId peer : peers) {
    step.Request(peer, ReapRequest{request_, epoch_, entries, ring, absent, actors,
                                   static_cast<uint64_t>(latest_ms)});
  }
  const int64_t deadline_us = step.now.mono_us + 4 * context_->timeouts.ReplicaUs();
  Poll poll{.batch = std::move(batch), .survey = {std::move(peers), deadline_us}};
  // The data behind this node's own vote must be on its disk, too.
  poll.own_after = context_->replica.disk().sequences().applied;
  context_->replica.disk().SyncSoon(poll.own_after);
  if (!FinishWhenAllSaidSo(step, &poll)) polls_.emplace(request_, std::move(poll));
}

void Reaper::OnResponse(const NodeStep& step, NodeId from, const ReapResponse& response) {
  FollowEpoch();
  const auto found = polls_.find(response.request);
  if (found == polls_.end()) return;
  Poll& poll = found->second;
  if (response.votes.size() != poll.batch.entries.size() || !poll.survey.StrikeOff(from)) return;
  // A vote against an entry removes it for good. But all votes go by index, so the entry keeps its
  // place until all members have answered.
  for (size_t i = 0; i < response.votes.size(); ++i) {
    Entry& entry = poll.batch.entries[i];
    CODE_PROBE_IF(context_, "repair/veto-in-second-poll",
                  poll.batch.poll == 2 && !Allows(static_cast<Vote>(response.votes[i]), entry));
    if (!Allows(static_cast<Vote>(response.votes[i]), entry)) entry.hash = 0;
  }
  if (FinishWhenAllSaidSo(step, &poll)) polls_.erase(found);
}

// Keeps the entries that no member has voted against. If a member is away, it keeps none.
bool Reaper::FinishWhenAllSaidSo(const NodeStep& step, Poll* poll) {
  const bool own_vote_counts = context_->replica.disk().sequences().synced >= poll->own_after;
  const bool is_complete = poll->survey.IsComplete() && own_vote_counts;
  if (!is_complete && !poll->survey.IsLate(step.now.mono_us)) return false;
  CODE_PROBE_IF(context_, "repair/poll-times-out", !is_complete);
  Batch& batch = poll->batch;
  std::erase_if(batch.entries, [&](const Entry& entry) {
    if (is_complete && entry.hash != 0) return false;
    PutOff(entry);
    return true;
  });
  if (batch.entries.empty()) return true;
  if (batch.poll == 1) {
    batch.poll = 2;
    batch.due_us = step.now.mono_us + context_->timeouts.OldestDataUs() + kSliceUs;
    waiting_entries_ += batch.entries.size();
    waiting_.push_back(std::move(batch));
  } else {
    Commit(step, batch);
  }
  return true;
}

int64_t Reaper::LatestDeathIn(const Batch& batch) const {
  if (!context_->state->Has(Feature::kToldForgetting)) return 0;
  return std::ranges::max(batch.entries, {}, &Entry::due_ms).due_ms;
}

void Reaper::Commit(const NodeStep& step, const Batch& batch) {
  std::string entries;
  Encode(batch.entries, &entries);
  // The members of an absent site have not voted, and must not take themselves for old copies.
  const int64_t latest_ms = batch.asks_all ? LatestDeathIn(batch) : 0;
  context_->forgetting.OnDropped(latest_ms);
  for (const NodeId peer : OtherVoters()) {
    step.Request(peer, ReapCommit{epoch_, context_->StampOf(step.now), entries,
                                  static_cast<uint64_t>(latest_ms)});
  }
  Apply(step, batch.entries);
}

void Reaper::OnCommit(const NodeStep& step, NodeId from, const ReapCommit& commit) {
  const auto entries = Decode(commit.entries);
  const int64_t waited_us = context_->transit.Waited(from, commit.stamp, step.now.mono_us);
  if (!entries || commit.epoch != context_->epoch() ||
      waited_us > context_->timeouts.OldestDataUs() / 4) {
    CODE_PROBE_IF(context_, "repair/late-commit-ignored", entries.has_value());
    return;
  }
  context_->forgetting.OnDropped(static_cast<int64_t>(commit.latest_ms));
  Apply(step, *entries);
}

void Reaper::Apply(const NodeStep& step, const std::vector<Entry>& entries) {
  const bool has_peers = context_->whole().members.size() > 1;
  const int64_t refused_until_us = step.now.mono_us + context_->timeouts.OldestDataUs() / 2;
  std::string name;
  for (size_t index = 0; const Entry& entry : entries) {
    LookAheadFrom(context_->replica, entries, index++);
    if (!Patience(entry.position.slot)) continue;
    // To a long program a drop would be a change of its key.
    if (context_->HoldOf(entry.position.slot, 0, step.now).waits) {
      if (entry.due_ms != 0) PutOff(entry);
      continue;
    }
    if (has_peers) context_->replica.reaped()->Note(entry.position, entry.hash, refused_until_us);
    auto found = context_->replica.Look(entry.position);
    if (!found || !found->has_value()) continue;
    ScannedRecord& record = (*found)->record;
    const bool is_tombstone = DeathOf(&record) && record.Head()->version_hash == entry.hash;
    const Object* const version = is_tombstone ? nullptr : VersionOf(&record, entry.hash);
    const bool has_changed = !is_tombstone && version == nullptr;
    CODE_PROBE_IF(context_, "repair/write-between-poll-and-commit", has_changed);
    if (has_changed) continue;
    // A write ends the record's views.
    const KeyRef key{entry.position, record.Head()->db, name.assign(record.Head()->key)};
    if (is_tombstone || AllDead(*version, context_->ViewOf(key.db, step.now))) {
      context_->replica.Drop(key, entry.hash);
      ++context_->counters.tombstones_dropped;
    } else if (StoredVersion whole;
               context_->replica.Load(key, &whole) && PruneContext(&whole.object)) {
      context_->replica.Replace(key, whole.object);
      ++context_->counters.contexts_pruned;
    }
  }
}

}  // namespace cartwheel
