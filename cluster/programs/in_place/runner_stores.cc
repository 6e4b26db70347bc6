// Runner: how the programs' changes become writes.
#include <algorithm>
#include <utility>

#include "cluster/messages/written.h"
#include "cluster/programs/in_place/runner.h"
#include "storage/collection/edit.h"
#include "storage/collection/liveness.h"

namespace cartwheel {
namespace {

Events NewEvents(NodeContext* context, const Workspace::Entry& entry, uint64_t mark,
                 int64_t wall_ms, uint64_t time) {
  return {.next = context->replica.FirstDot(entry.object, mark, wall_ms),
          .time = time,
          .operation = context->NewOperation(),
          .notes_removals = context->replica.NotesRemovals(entry.key.db)};
}

bool HasEvents(const Workspace::Entry& entry) { return entry.events && !entry.events->empty(); }

// Deleting a key that has never been there leaves nothing.
bool NeedsStoring(const Workspace::Entry& entry, const VersionHead& head) {
  return HasEvents(entry) ||
         (entry.changed && (!entry.versions.empty() || entry.had_value || head.hash != 0));
}

}  // namespace

Events Runner::FirstEvents(const Workspace::Entry& entry) {
  // Read drops whatever a command writes.
  if (host_ == nullptr)
    return {.next = {Workspace::kNobody, 1}, .time = entry.object.LatestTime() + 1};
  Taken& taken = taken_[entry.number];
  Events events = NewEvents(context_, entry, taken.mark, step_->now.wall_ms, Time());
  // If only keys with an expiry may be evicted, the replicas may need the whole collection.
  const bool may_edit = writes_ == nullptr || context_->replica.evicts() != Evicts::kExpiring;
  if (may_edit && taken.journal.Begin(entry.object, events.next)) events.journal = &taken.journal;
  return events;
}

[[gnu::flatten, gnu::noinline]] void Runner::StoreAll() {
  if (workspace_.entries().empty() && !workspace_.misses()) return kept_slot_.reset();
  for (Workspace::Entry& entry : workspace_.entries()) {
    Taken& taken = taken_[entry.number];
    const KeyRef key{taken.position, entry.key.db, entry.key.bytes};
    if (burial_ != Burial::kNone) BuryIfAbsent(taken.head, &entry);
    const std::optional<uint64_t> sequence = Store(key, &entry, &taken);
    after_ = std::max(after_, sequence.value_or(0));
    if (sequence && context_->replica.is_cache() && write_host_ != nullptr)
      write_host_->OnWrite(key, time_);
    for (; taken.later_uses > 0; --taken.later_uses) context_->replica.Touch(key);
    taken.journal.Reset(false, false);
    context_->replica.spare_elements()->Keep(&entry.object.elements);
  }
  workspace_.Clear();
  if (taken_.size() > kMostGroupKeys) taken_.resize(kMostGroupKeys);
  latest_ = time_ = 0;
  kept_slot_.reset();
}

[[gnu::noinline]] void Runner::BuryIfAbsent(const VersionHead& head,
                                            Workspace::Entry* entry) const {
  const bool is_absent =
      burial_ == Burial::kDead ? entry->type() == KeyType::kNone : head.hash == 0;
  if (is_absent && !HasEvents(*entry) && context_->replica.Caches(entry->key.db))
    entry->changed = entry->had_value = true;
}

// The SETs of other sites are never late.
void Runner::NoteVote(Versions* versions) const {
  for (SiblingCopy& version : *versions)
    version.origin.is_voted = unstored_ != nullptr && context_->other_sites == nullptr;
}

// Returns the sequence of the write, if there is one.
std::optional<uint64_t> Runner::Store(const KeyRef& key, Workspace::Entry* entry, Taken* taken) {
  if (!NeedsStoring(*entry, taken->head)) {
    if (taken->is_lent()) context_->replica.GiveBack(key, taken, &entry->object, false);
    return std::nullopt;
  }
  Replica& replica = context_->replica;
  if (writes_ == nullptr &&
      (entry->changed ? entry->versions.empty() : !HoldsValue(entry->object)) &&
      replica.MayErase(key.db, step_->now.mono_us)) {
    replica.GiveBack(key, taken, &entry->object, true);
    if (taken->head.hash == 0 && !replica.notes_changes()) return std::nullopt;
    return replica.Erase(key, taken->head.hash != 0 ? taken->head.hash : context_->NewOperation(),
                         step_->now.wall_ms);
  }
  if (entry->events) taken->mark = entry->events->next.actor.birth;
  if (!entry->changed && entry->events->Journals()) return StoreJournal(key, entry, taken);
  Versions& versions = entry->versions;
  NoteVote(&versions);
  const bool is_small = versions.empty() ||
                        (versions.size() == 1 && versions[0].bytes.size() <= Cell::kMostValueBytes);
  if (taken->is_cell && !HasEvents(*entry) && is_small && replica.WritesInPlace(key)) {
    const CellWrite write{context_->NewOperation(), Time(),
                          versions.empty() ? nullptr : versions.data()};
    if (unstored_ != nullptr) {
      OwnWrite* const own = unstored_->AddWrite(key, taken->head.hash);
      own->after = replica.Succeed(key, taken, write, step_->now.wall_ms, unstored_->encoded());
      own->mark = taken->mark;
      AppendWritten({key.db, key.bytes}, unstored_->LastEncoded(), writes_->tail());
      return 0;
    }
    const StoredBytes stored = replica.Overwrite(key, taken, write, step_->now.wall_ms);
    if (writes_ != nullptr) AppendWritten({key.db, key.bytes}, stored.object, writes_->tail());
    return stored.sequence;
  }
  entry->Inflate();
  replica.GiveBack(key, taken, &entry->object, true);
  return StoreObject(key, taken->head, taken->mark, Time(), entry);
}

// Takes the entry's object away.
[[gnu::noinline]] uint64_t Runner::StoreObject(const KeyRef& key, const VersionHead& head,
                                               uint64_t mark, uint64_t time,
                                               Workspace::Entry* entry) {
  LocalWrites& local = context_->local_writes;
  if (!entry->changed) {
    if (entry->ShowsDots()) entry->Disunite();
    if (writes_ != nullptr) {
      const std::string stand_in = write_host_->StandIn(key, &*entry->events, entry->object);
      AppendWritten(entry->key, entry->events->delta, stand_in, writes_);
    }
    if (unstored_ == nullptr)
      return local.Rewrite(key, {head, std::move(entry->object), mark}, step_->now);
    OwnWrite* const own = unstored_->AddWrite(key, head.hash);
    own->mark = mark;
    own->object = std::move(entry->object);
    return 0;
  }
  NoteVote(&entry->versions);
  if (unstored_ != nullptr) {
    StoredVersion current{head, std::move(entry->object), mark};
    OwnWrite* const own = unstored_->AddWrite(key, head.hash);
    own->object = context_->replica.Succeed(
        key, &current, {context_->NewOperation(), time, std::move(entry->versions)},
        step_->now.wall_ms);
    own->mark = current.mark;
    AppendWritten(entry->key, own->object, {}, writes_);
    return 0;
  }
  if (is_strict_ && entry->versions.size() > 1) entry->versions.resize(1);
  const Minted minted =
      local.Overwrite(key, {head, std::move(entry->object), mark},
                      {context_->NewOperation(), time, std::move(entry->versions)}, step_->now);
  if (writes_ != nullptr) AppendWritten(entry->key, minted.delta, minted.encoded, writes_);
  return minted.sequence;
}

[[gnu::noinline]] uint64_t Runner::StoreJournal(const KeyRef& key, Workspace::Entry* entry,
                                                Taken* taken) {
  const uint64_t hash = VersionHash(key.position, entry->object);
  if (writes_ != nullptr) {
    const Events& events = *entry->events;
    const DotRun dots{events.next.actor, taken->journal.first().counter, events.next.counter - 1};
    const Edit::Head head{taken->head.hash, hash, events.time, dots};
    AppendWrittenBy({key.db, key.bytes}, writes_->tail(),
                    [&](std::string* out) { Edit::Encode(head, taken->journal, out); });
    if (unstored_ != nullptr) {
      KeepJournal(key, head, &entry->object, taken);
      return 0;
    }
  }
  return context_->replica.StoreEdited(key, taken, &entry->object, hash);
}

// A key that stayed lent would stall reads, sweeps and snapshots. So it goes back unchanged.
void Runner::KeepJournal(const KeyRef& key, const Edit::Head& head, Object* object, Taken* taken) {
  OwnWrite* const own = unstored_->AddWrite(key, head.before);
  own->after = head.after;
  own->mark = taken->mark;
  if (taken->is_lent()) {
    Edit::Encode(head, taken->journal, unstored_->encoded());
    return context_->replica.GiveBack(key, taken, object, false);
  }
  if (!taken->is_cell && object->elements) std::swap(own->journal, taken->journal);
  own->object = std::move(*object);
}

// --- on copies ---

void Runner::Equip(NodeContext* context, std::shared_ptr<const Copies> copies,
                   Workspace::Loader load_late, Workspace* workspace) {
  workspace->set_loader(std::move(load_late));
  workspace->set_minter([context, all = std::move(copies)](const Workspace::Entry& entry) {
    return NewEvents(context, entry, all->sources[entry.number].mark, all->wall_ms,
                     all->time_of(entry));
  });
}

void Runner::Unequip(Workspace* workspace) {
  workspace->set_minter(nullptr);
  workspace->set_loader(nullptr);
  workspace->set_key_source(nullptr);
}

uint64_t Runner::StoreCopies(const NodeStep& step, const Copies& copies, Workspace* workspace,
                             WriteHost* host) {
  CHECK(workspace->entries().size() <= copies.sources.size());
  BeginWrites(step, host);
  workspace->Detach();
  uint64_t after = 0;
  for (Workspace::Entry& entry : workspace->entries()) {
    const Copies::Source& source = copies.sources[entry.number];
    if (burial_ != Burial::kNone) BuryIfAbsent(source.head, &entry);
    if (!NeedsStoring(entry, source.head)) continue;
    const KeyRef key{source.position, entry.key.db, entry.key.bytes, copies.hint_for};
    const uint64_t time = entry.changed ? copies.time_of(entry) : entry.events->time;
    // NOLINTNEXTLINE(clang-analyzer-core.NullDereference): the condition rules that out
    const uint64_t mark = entry.events ? entry.events->next.actor.birth : source.mark;
    host->OnWrite(key, time);
    after = std::max(after, StoreObject(key, source.head, mark, time, &entry));
  }
  return after;
}

}  // namespace cartwheel
