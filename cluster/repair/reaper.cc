#include "cluster/repair/reaper.h"

#include <algorithm>
#include <utility>

#include "base/check.h"
#include "base/coding.h"
#include "cluster/api/hybrid_clock.h"
#include "storage/record.h"

namespace cartwheel {
namespace {

bool AllDead(const Object& object, const View& view) { return object.Newest(view) == nullptr; }

// Returns the context with only the siblings' actors.
CausalContext PrunedContext(const Object& object) {
  absl::InlinedVector<CausalContext::Entry, 1> entries;
  std::vector<DotRun> cloud;
  const auto is_of = [&](const Actor& actor) {
    return std::any_of(object.siblings.begin(), object.siblings.end(),
                       [&](const Sibling& sibling) { return sibling.dot.actor == actor; });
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
  return object.context.size() > Reaper::kLongContext &&
         PrunedContext(object).size() < object.context.size();
}

}  // namespace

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
bool Reaper::MayGo(const Now& now, const RecordView& record, const Object& object,
                   int64_t patience) const {
  const View view = context_->ViewOf(record.db, now);
  const int64_t before_ms = now.wall_ms - patience * context_->options.tombstone_min_age_ms;
  // The home deletes a collection by an event, which leaves only a tombstone.
  if (object.siblings.empty() || object.elements) return false;
  for (const Sibling& sibling : object.siblings) {
    if (HybridClock::ToWall(sibling.time) > before_ms) return false;
    if (sibling.expires_at_ms > before_ms) return false;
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

Reaper::Vote Reaper::VoteOn(const NodeStep& step, const Entry& entry) const {
  const uint16_t slot = entry.position.slot;
  if (context_->state->in_motion() || handoff_->HasLeftOvers() ||
      context_->replica.hints().AnyIn(slot)) {
    return Vote::kAgainst;
  }
  if (!Patience(slot)) return Vote::kFor;
  // This node may have lost a version of the key.
  if (context_->IsBehind(slot)) return Vote::kAgainst;
  const auto found = context_->replica.engine()->Get(entry.position);
  // An unreadable record does not count as nothing.
  if (!found) return Vote::kAgainst;
  if (!found->has_value()) return Vote::kHasNothing;
  const auto record = ReadIntact((*found)->image);
  Object object;
  if (!record || record->version_hash != entry.hash || !DecodeObject(record->object, &object)) {
    return Vote::kAgainst;
  }
  return MayGo(step.now, *record, object) ? Vote::kFor : Vote::kAgainst;
}

// A replica without the key agrees to drop a dead version, but cannot agree to prune a live one.
bool Reaper::Allows(Vote vote, const Entry& entry) {
  return vote == Vote::kFor || (vote == Vote::kHasNothing && !entry.prunes);
}

void Reaper::OnRequest(const NodeStep& step, NodeId from, const ReapRequest& request) {
  const auto entries = Decode(request.entries);
  if (!entries || request.epoch != context_->epoch()) return;
  std::string votes;
  for (const Entry& entry : *entries) votes.push_back(static_cast<char>(VoteOn(step, entry)));
  // The votes leave only when the data behind them is on the disk.
  step.RespondSynced(from, ReapResponse{.request = request.request, .votes = votes},
                     context_->replica.engine()->sequences().applied);
}

void Reaper::Tick(const NodeStep& step) {
  const int64_t now_us = step.now.mono_us;
  if (now_us < next_us_) return;
  next_us_ = now_us + kSliceUs;
  context_->replica.reaped()->Forget(now_us);
  if (asked_) {
    FinishWhenAllSaidSo(step);
    // A member is away. A later walk finds the proposed entries again.
    if (asked_ && now_us >= deadline_us_) asked_.reset();
    return;
  }
  if (!waiting_.empty() && waiting_.front().due_us <= now_us) {
    Batch batch = std::move(waiting_.front());
    waiting_.pop_front();
    Ask(step, std::move(batch));
    return;
  }
  if (waiting_.size() < kMaxWaiting) Find(step);
}

// Runs one slice of the walk. Proposes when a batch is full, or at the walk's end.
void Reaper::Find(const NodeStep& step) {
  uint32_t looked = 0;
  bool at_end = true;
  (void)context_->replica.engine()->ScanOutlines(
      from_, kLastPosition, [&](const Position& position, ScannedRecord& met) {
        if (found_.size() == kBatchEntries || looked++ == kSliceRecords) {
          from_ = position;
          at_end = false;
          return false;
        }
        const std::optional<int64_t> patience = Patience(position.slot);
        if (!patience) return true;
        const auto& record = met.Head();
        const Object* const outline = record ? met.Outline() : nullptr;
        if (outline == nullptr) return true;
        const Object& object = *outline;
        if (!MayGo(step.now, *record, object, *patience)) return true;
        const bool lives = !AllDead(object, context_->ViewOf(record->db, step.now));
        found_.push_back({position, record->version_hash, lives});
        ++met_;
        return true;
      });
  if (at_end) {
    context_->counters.tombstones_pending = std::exchange(met_, 0);
    from_ = Position();
    const int64_t pause_us = context_->options.tombstone_min_age_ms * 1000 / 10;
    next_us_ = step.now.mono_us + std::clamp(pause_us, kSliceUs, kMaxPauseUs);
  }
  if (found_.empty() || (!at_end && found_.size() < kBatchEntries)) return;
  Ask(step, {.epoch = context_->epoch(), .entries = std::exchange(found_, {})});
}

void Reaper::Ask(const NodeStep& step, Batch batch) {
  if (batch.epoch != context_->epoch()) return;
  std::erase_if(batch.entries,
                [&](const Entry& entry) { return !Allows(VoteOn(step, entry), entry); });
  if (batch.entries.empty()) return;
  silent_.clear();
  for (const Member& member : context_->state->members) {
    if (member.id == context_->self()) continue;
    if (!context_->liveness.IsAlive(member.id)) return;
    silent_.insert(member.id);
  }
  std::string entries;
  Encode(batch.entries, &entries);
  ++request_;
  for (const NodeId node : silent_) {
    step.Request(node, ReapRequest{.request = request_, .epoch = batch.epoch, .entries = entries});
  }
  asked_ = std::move(batch);
  // The data behind this node's own vote must be on its disk, too.
  own_after_ = context_->replica.engine()->sequences().applied;
  context_->replica.engine()->SyncSoon(own_after_);
  deadline_us_ = step.now.mono_us + 4 * context_->timeouts.ReplicaUs();
  FinishWhenAllSaidSo(step);
}

void Reaper::OnResponse(const NodeStep& step, NodeId from, const ReapResponse& response) {
  if (!asked_ || response.request != request_ || silent_.count(from) == 0) return;
  if (response.votes.size() != asked_->entries.size()) {
    asked_.reset();
    return;
  }
  // A vote against an entry removes it for good. But all votes go by index, so the entry keeps its
  // place until all members have answered.
  for (size_t i = 0; i < response.votes.size(); ++i) {
    Entry& entry = asked_->entries[i];
    if (!Allows(static_cast<Vote>(response.votes[i]), entry)) entry.hash = 0;
  }
  silent_.erase(from);
  FinishWhenAllSaidSo(step);
}

void Reaper::FinishWhenAllSaidSo(const NodeStep& step) {
  const bool own_vote_counts = context_->replica.engine()->sequences().synced >= own_after_;
  if (silent_.empty() && own_vote_counts) Finish(step);
}

// A poll is over. Keeps the entries that no member has voted against.
void Reaper::Finish(const NodeStep& step) {
  Batch batch = *std::exchange(asked_, std::nullopt);
  std::erase_if(batch.entries, [](const Entry& entry) { return entry.hash == 0; });
  if (batch.entries.empty() || batch.epoch != context_->epoch()) return;
  if (batch.poll == 1) {
    batch.poll = 2;
    batch.due_us = step.now.mono_us + context_->timeouts.OldestDataUs() + kSliceUs;
    waiting_.push_back(std::move(batch));
    return;
  }
  Commit(step, batch);
}

void Reaper::Commit(const NodeStep& step, const Batch& batch) {
  std::string entries;
  Encode(batch.entries, &entries);
  for (const Member& member : context_->state->members) {
    if (member.id == context_->self()) continue;
    step.Request(
        member.id,
        ReapCommit{.epoch = batch.epoch, .stamp = context_->StampOf(step.now), .entries = entries});
  }
  Apply(step, batch.entries);
}

void Reaper::OnCommit(const NodeStep& step, NodeId from, const ReapCommit& commit) {
  const auto entries = Decode(commit.entries);
  const int64_t waited_us = context_->transit.Waited(from, commit.stamp, step.now.mono_us);
  if (!entries || commit.epoch != context_->epoch() ||
      waited_us > context_->timeouts.OldestDataUs() / 4) {
    return;
  }
  Apply(step, *entries);
}

void Reaper::Apply(const NodeStep& step, const std::vector<Entry>& entries) {
  for (const Entry& entry : entries) {
    if (!Patience(entry.position.slot)) continue;
    context_->replica.reaped()->Note(entry.position, entry.hash,
                                     step.now.mono_us + context_->timeouts.OldestDataUs() / 2);
    const auto found = context_->replica.engine()->Get(entry.position);
    if (!found || !found->has_value()) continue;
    const std::string image((*found)->image);
    const auto record = ReadIntact(image);
    Object object;
    if (!record || record->version_hash != entry.hash || !DecodeObject(record->object, &object)) {
      continue;
    }
    const KeyRef key{entry.position, record->db, record->key};
    if (AllDead(object, context_->ViewOf(record->db, step.now))) {
      context_->replica.Drop(key, entry.hash);
      ++context_->counters.tombstones_dropped;
    } else if (CanBePruned(object)) {
      object.context = PrunedContext(object);
      if (object.siblings.size() == 1 && object.siblings[0].counter) {
        object.siblings[0].counter->AddUp();
      }
      context_->replica.Replace(key, object);
      ++context_->counters.contexts_pruned;
    }
  }
}

}  // namespace cartwheel
