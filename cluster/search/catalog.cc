#include "cluster/search/catalog.h"

#include <algorithm>
#include <charconv>
#include <utility>

#include "commands/programs.h"
#include "storage/collection/collection.h"
#include "storage/collection/interruption.h"

namespace cartwheel::searching {

std::optional<Definitions> DefinitionsIn(const Turn& turn, Object* object, const Key* only) {
  Definitions found;
  const bool is_read = RunInterruptible([&] {
    Collection hash(ElementKind::kHash, turn.context->ViewOf(kLibrariesDb, turn.step.now), object);
    if (only != nullptr) {
      if (const auto stored = hash.Get(FieldOfIndex(only->db, only->bytes)))
        found.emplace(*only, *stored);
      return;
    }
    for (auto at = hash.First(); !at.AtEnd(); at.Next()) {
      const std::string_view field = at.name();
      uint32_t db = kAllDbs;
      std::from_chars(field.data(), field.data() + field.size(), db);
      if (db < kSelectableDatabases)
        found.emplace(Key{db, std::string(field.substr(field.find(':') + 1))}, at.value());
    }
  });
  if (!is_read) return std::nullopt;
  return found;
}

Pending StartOnDefinitions(Turn* turn, const SearchOperation& operation,
                           const std::vector<std::string>& words) {
  ProgramCall call;
  call.commands.push_back({kLibrariesDb, FindProgram(words[0]), {words.begin(), words.end()}});
  std::string bytes;
  EncodeCall(call, &bytes);
  const auto majority = static_cast<uint8_t>(turn->context->ring->n() / 2 + 1);
  const bool is_strict = turn->context->state->IsStrict(operation.db);
  return turn->Start(
      {0, ProgramOperation{KeyOfDefinitions(), std::move(bytes), is_strict ? majority : operation.r,
                           is_strict ? majority : operation.w}});
}

void Catalog::NoteDue(KeptIndex* index) {
  if (!std::exchange(index->is_due, true)) due_.push_back(index);
}

void Catalog::OnChange(const KeyRef& key) {
  prefixes_.ForEachCovering(key.db, key.bytes, [&](KeptIndex* index) {
    index->Note(key.position, key.bytes);
    NoteDue(index);
  });
}

void Catalog::OnDrop(const Position& position) {
  for (auto& [name, index] : indexes_) {
    if (index.OnDrop(position)) NoteDue(&index);
  }
}

void Catalog::Tell(const NodeStep& step, uint64_t version) const {
  for (const Member& member : context_->state->members) {
    if (member.id != context_->self() && context_->liveness.IsAlive(member.id))
      step.Request(member.id, IndexesNotice{context_->epoch(), version});
  }
}

void Catalog::Tick(const NodeStep& step) {
  constexpr int64_t kLookUs = 1'000'000;
  constexpr int kMostQuietLooks = 2;
  if (step.now.mono_us < look_us_) return;
  if (began_ms_ == INT64_MAX) began_ms_ = step.now.wall_ms;
  look_us_ = step.now.mono_us + kLookUs;
  are_all_due_ = true;
  // The replicas fall silent when the last index is dropped.
  if (!indexes_.empty() && ++quiet_looks_ > kMostQuietLooks) wants_read_ = true;
  const KeyRef key = context_->Locate(kLibrariesDb, kIndexesKey);
  if (!context_->Replicates(key.position.slot, context_->self()) ||
      context_->replica.ValueCount(kLibrariesDb, key.position.slot) == 0)
    return;
  const uint64_t version = context_->replica.Head(key).value_or(VersionHead{}).hash;
  if (version == 0) return;
  OnVersion(version);
  Tell(step, version);
}

void Catalog::OnVersion(uint64_t version) {
  quiet_looks_ = 0;
  wants_read_ = wants_read_ || version != version_;
}

uint64_t Catalog::Refresh(bool tells) {
  wants_read_ = true;
  const uint64_t number = reads_ + (read_ ? 2 : 1);
  if (tells) told_reads_ = number;
  return number;
}

void Catalog::Read(Turn* turn) {
  if (read_ && read_->has_value()) {
    ++reads_;
    auto* const answer = std::get_if<ReadAnswer>(&(*read_)->result);
    if (answer != nullptr) {
      const Position position = context_->Locate(kLibrariesDb, kIndexesKey).position;
      const uint64_t version = VersionHash(position, answer->object);
      if (const auto definitions = DefinitionsIn(*turn, &answer->object, nullptr)) {
        Adopt(*definitions, HybridClock::ToWall(answer->object.LatestTime()) < began_ms_,
              turn->step.now.mono_us);
        version_ = version;
      }
      if (reads_ <= told_reads_) Tell(turn->step, version);
    }
    read_.reset();
  }
  if (read_ || !std::exchange(wants_read_, false)) return;
  read_ = turn->Start({0, ReadOperation{KeyOfDefinitions()}});
}

void Catalog::Adopt(const Definitions& definitions, bool are_inherited, int64_t mono_us) {
  for (KeptIndex* const index : std::exchange(due_, {})) index->is_due = false;
  std::erase_if(indexes_, [&definitions](const auto& kept) {
    const auto found = definitions.find(kept.first);
    return found == definitions.end() || !kept.second.definition()->IsStoredAs(found->second);
  });
  for (const auto& [name, stored] : definitions) {
    if (indexes_.contains(name)) continue;
    // A query reports a definition that cannot be decoded.
    if (auto definition = DecodeIndexDefinition(stored))
      indexes_
          .try_emplace(name, context_, &retired_, name.db, *std::move(definition), are_inherited)
          .first->second.use.last_us = mono_us;
  }
  std::vector<PrefixTable<KeptIndex*>::Row> rows;
  temporary_.clear();
  for (auto& [name, index] : indexes_) {
    for (const std::string& prefix : index.definition()->prefixes)
      rows.push_back({name.db, prefix, &index});
    index.use.is_ending = IsEnding(definitions.at(name));
    if (index.definition()->idle_us != 0) temporary_.push_back(&index);
  }
  prefixes_ = PrefixTable<KeptIndex*>(std::move(rows));
  RecordWatcher* const watcher = this;
  context_->replica.set_watcher(indexes_.empty() ? nullptr : watcher);
  are_all_due_ = true;
}

View Catalog::ViewOf(uint32_t db, const Now& now) const {
  const strict::Database* const database = strict_->Find(db);
  const strict::Progress* const home = database != nullptr ? database->HomeProgress() : nullptr;
  return context_->state->ViewOf(db, home != nullptr ? home->time_ms : now.wall_ms).ForClients();
}

void Catalog::Work(Turn* turn, bool is_searched) {
  Read(turn);
  if (!retired_.empty() && turn->MayWork()) {
    if (retired_.back()->Dismantle(turn->work / 2 + 1)) retired_.pop_back();
    turn->Spend(turn->work / 2 + 1);
  }
  KeepIndexes(turn, std::exchange(are_all_due_, false) || is_searched);
  if (!retired_.empty()) turn->WakeIn(0);
}

void Catalog::KeepIndexes(Turn* turn, bool keeps_all) {
  if (keeps_all) {
    bytes_ = 0;
    for (auto& [name, index] : indexes_) {
      bytes_ += index.bytes();
      NoteDue(&index);
    }
  }
  // A cache that may evict any key makes room that way, which shrinks its indexes too.
  const uint64_t bound =
      context_->options.index_bytes == 0 || context_->options.evicts == Evicts::kAll
          ? UINT64_MAX
          : context_->options.index_bytes;
  std::vector<KeptIndex*> served;
  // An index that meets a damaged record may make others due, so `due_` may grow meanwhile.
  for (KeptIndex* const index : std::exchange(due_, {})) {
    const uint64_t work = turn->work;
    bytes_ -= std::min(bytes_, index->bytes());
    index->Work(turn, ViewOf(index->db(), turn->step.now), bound - std::min(bound, bytes_));
    bytes_ += index->bytes();
    index->is_due = !index->IsCurrent() && !index->is_past_memory();
    if (index->is_due) (turn->work != work ? served : due_).push_back(index);
  }
  due_.insert(due_.end(), served.begin(), served.end());
}

KeptIndex* Catalog::Find(const Key& name) {
  const auto found = indexes_.find(name);
  return found != indexes_.end() ? &found->second : nullptr;
}

void Catalog::NoteUse(const Key& name, int64_t mono_us) {
  if (KeptIndex* const index = Find(name))
    index->use.last_us = std::max(index->use.last_us, mono_us);
}

std::vector<LocalIndexStatus> Catalog::Status() const {
  std::vector<LocalIndexStatus> all;
  all.reserve(indexes_.size());
  for (const auto& [name, index] : indexes_) all.push_back(index.Status());
  return all;
}

}  // namespace cartwheel::searching
