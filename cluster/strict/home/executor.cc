#include "cluster/strict/home/executor.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "cluster/messages/written.h"
#include "cluster/pubsub/expired_events.h"
#include "cluster/quorum/ranges/local_keys.h"
#include "cluster/quorum/ranges/script_keys.h"
#include "cluster/strict/copy/writes.h"
#include "commands/keys/value_use.h"
#include "commands/string_parts.h"
#include "storage/shown.h"

namespace cartwheel::strict {

// Lists the home's own copy for a script.
class Executor::Keys final : public KeySource {
 public:
  explicit Keys(Executor* executor)
      : executor_(executor),
        db_(executor->group_->db()),
        stored_(executor->context_, executor->group_->slot(), 1, executor->step_.now, true) {}

  bool Covers(uint32_t db) const override { return db == db_; }
  std::optional<KeyPage> List(uint32_t /*db*/, uint64_t cursor, uint32_t count,
                              WorkMeter* meter) override {
    constexpr uint64_t kListedKeyWork = 2000;
    meter->Spend(count * kListedKeyWork);
    // Nobody has announced a run without slices, so on a slow machine it must give up early.
    if (!meter->pauses() && timer_.IsOver())
      meter->Spend(executor_->context_->options.programs.inline_work);
    return meter->stopped() ? std::nullopt : executor_->List(cursor, count, executor_->began_);
  }
  std::optional<uint64_t> Count(uint32_t db, WorkMeter* /*meter*/) override {
    return executor_->context_->replica.ValueCount(db, executor_->group_->slot());
  }
  bool IsCounted(const KeyName& key) const override { return stored_.IsCounted(key); }
  uint64_t CursorOf(const KeyName& key) const override { return stored_.CursorOf(key); }

 private:
  Executor* const executor_;
  const uint32_t db_;
  const ScriptKeys stored_;
  const SliceTimer timer_{executor_->context_->options.stopwatch};
};

void Executor::BeginRound(const NodeStep& step, int64_t time_ms, bool has_room) {
  step_.now = step.now;
  step_.now.wall_ms = time_ms;
  step_.effects = step.effects;
  room_ = has_room                                  ? Workspace::Room::kEnough
          : context_->replica.disk().TakesNothing() ? Workspace::Room::kNone
                                                    : Workspace::Room::kForRemovals;
}

// --- in place ---

bool Executor::MayUse(const KeyRef& key) {
  if (key.db != group_->db() || room_ != Workspace::Room::kEnough) return false;
  if (!copy_->holes().empty() && copy_->holes().contains(key.position)) return false;
  if (!tickets_->empty()) tickets_->Touch(key.bytes);
  return true;
}

void Executor::OnTaken(const DueTimes& due) {
  const int64_t first_ms = std::min(due[DueKind::kExpiry], due[DueKind::kFields]);
  saw_expiry_ = saw_expiry_ || first_ms - kDueStepMs <= step_.now.wall_ms;
}

std::string Executor::StandIn(const KeyRef& key, Events* events, const Object& object) {
  return EncodeEvents(key, *events, object);
}

size_t Executor::RunInPlace(const CommandRun& run,
                            absl::FunctionRef<bool(ProgramOutcome*)> on_ran) {
  CHECK(!sliced_);
  on_ran_.emplace(on_ran);
  const Ran ran = runner_.RunAll(step_, run, this);
  copy_->records()->NoteWritten(ran.after);
  return ran.commands;
}

// --- on copies ---

bool Executor::Load(const KeyRef& key, StoredVersion* version, bool needs_values) {
  const Result<void> loaded = context_->replica.Load(key, version, {.all = !needs_values});
  // The replica also misses a damaged record that no other copy has.
  if (!loaded && loaded.error().code != ErrorCode::kDamaged) return false;
  OnTaken(DueOf(version->object));
  return !copy_->holes().contains(key.position);
}

std::optional<KeyPage> Executor::List(uint64_t cursor, uint32_t count, const Now& now) {
  const uint16_t slot = group_->slot();
  const uint64_t end = CursorAfterSlot(slot);
  const ScanRequest request{.db = group_->db(),
                            .cursor = std::clamp(cursor, CursorOfSlot(slot), end - 1),
                            .last_slot = slot,
                            .count = std::max(count, 1U),
                            .lean = true};
  LocalPage local =
      ScanLocally(context_->replica, request, context_->ViewOf(request.db, now).ForClients(),
                  SliceTimer(context_->options.stopwatch));
  for (const Position& position : local.damaged) context_->replica.SetAside(position);
  if (local.failed || !local.damaged.empty()) return std::nullopt;
  KeyPage page{{}, local.next < end ? local.next : 0};
  for (LocalPage::Entry& entry : local.entries) {
    saw_expiry_ = saw_expiry_ || entry.type == KeyType::kNone;
    if (entry.type != KeyType::kNone) page.keys.emplace_back(std::move(entry.key), entry.type);
  }
  return page;
}

bool Executor::AddKey(const KeyName& name, bool may_slice, Workspace* workspace) {
  if (name.db != group_->db() || !MayName(name.db, name.bytes)) return false;
  const KeyRef key = copy_->records()->Locate(name.bytes);
  if (may_slice && context_->replica.IsCold(key.position, Reach::kAll)) {
    met_cold_ = true;
    if (!workspace->meter()->pauses() ||
        !AwaitRecord(context_->replica.disk_reads(), key.position,
                     context_->options.programs.slice_work, workspace->meter()))
      return false;
  }
  StoredVersion version;
  // A DEL is the way out for a key that all copies have lost.
  const bool is_hole = !Load(key, &version, needs_values_);
  if (is_hole && (!only_removes_ || group_->now_us() < copy_->hole_us() + group_->TimeoutUs()))
    return false;
  const View view = context_->ViewOf(name.db, began_);
  if (const int64_t at_ms = ExpiredAt(version.object, view))
    expired_.push_back({name.Copy(), at_ms});
  Workspace::Entry& entry = workspace->Add(name, view);
  copies_->Fill(key.position, std::move(version), &entry);
  entry.use = context_->replica.Use(key, peeks_);
  entry.changed = entry.had_value = is_hole;
  return true;
}

// GETRANGE and the like need only a part of a large string.
void Executor::AddExcerpt(const ProgramCall::Command& command, Workspace* workspace) {
  if (command.db != group_->db()) return;
  const KeyRef key = copy_->records()->Locate(command.words[1]);
  const std::optional<LoneString> string = context_->replica.FindLoneString(key);
  if (!string) return;
  const IndexRange part = PartOf(command.words, string->length());
  const StringRange range{part.begin, part.size()};
  StoredVersion version;
  if (part.size() > Bytes::kLarge || !context_->replica.LoadExcerpt(key, {&range, 1}, &version))
    return;
  OnTaken(DueOf(version.object));
  Workspace::Entry& entry = workspace->Add({key.db, key.bytes}, view());
  copies_->Fill(key.position, std::move(version), &entry);
  entry.is_excerpt = true;
}

void Executor::Prepare(const ProgramCall& call, bool may_slice, Workspace* workspace) {
  expired_.clear();
  began_ = step_.now;
  met_cold_ = false;
  peeks_ = Peeks(call);
  const CommandRow* const only = call.transaction ? nullptr : call.commands[0].row;
  needs_values_ = only == nullptr || !IgnoresValues(*only);
  only_removes_ = only != nullptr && (only->name == "del" || only->name == "unlink");
  workspace->Seed(context_->random.Next());
  workspace->set_room(room_);
  workspace->set_chunks_from(context_->options.chunks_from_bytes);
  workspace->set_key_source(std::make_shared<Keys>(this));
  const auto time_of = [this](const Workspace::Entry& entry) {
    return context_->replica.TimeAbove(entry.object.LatestTime(), began_.wall_ms);
  };
  const auto load = [this, may_slice, workspace](const KeyName& name) {
    return AddKey(name, may_slice, workspace);
  };
  copies_ = std::make_shared<Copies>(Copies{time_of, began_.wall_ms});
  Runner::Equip(context_, copies_, load, workspace);
  if (only != nullptr && ReadsAPart(*only)) AddExcerpt(call.commands[0], workspace);
}

Executor::Verdict Executor::Run(const ProgramCall& call, std::string_view bytes, bool may_slice,
                                ProgramOutcome* outcome) {
  CHECK(!sliced_);
  if (room_ != Workspace::Room::kEnough && NeedsRoom(bytes)) {
    ++context_->counters.disk_full_refusals;
    return Verdict::kFull;
  }
  const auto keep = [outcome](ProgramOutcome* ran) {
    std::swap(*outcome, *ran);
    return true;
  };
  if (room_ == Workspace::Room::kEnough && call.source.empty()) {
    on_ran_.emplace(keep);
    const Ran ran = runner_.RunOne(step_, call, group_->slot(), this);
    copy_->records()->NoteWritten(ran.after);
    if (ran.commands > 0) return Verdict::kRan;
  }
  const ProgramSettings& settings = context_->options.programs;
  Workspace workspace;
  Prepare(call, may_slice, &workspace);
  *outcome = {};
  const bool has_run = may_slice
                           ? RunCallAtOnce(call, settings, began_.wall_ms, &workspace, outcome)
                           : RunCall(call, settings, began_.wall_ms, &workspace, outcome);
  if (has_run || !may_slice || (!met_cold_ && workspace.misses())) return Finish(&workspace);
  sliced_ = std::make_shared<SlicedCall>(call, settings, began_.wall_ms, Workspace());
  Prepare(call, true, sliced_->workspace());
  context_->slicer.Add({sliced_, step_.now.mono_us});
  return Verdict::kSliced;
}

Executor::Verdict Executor::RunNow(std::string_view bytes, ProgramOutcome* outcome) {
  ProgramCall call;
  return DecodeCall(bytes, &call) ? Run(call, {}, false, outcome) : Verdict::kScattered;
}

Executor::Verdict Executor::TakeSliced(ProgramOutcome* outcome) {
  if (!sliced_->done() && sliced_->kill_reason().empty()) return Verdict::kSliced;
  const std::shared_ptr<SlicedCall> sliced = std::exchange(sliced_, nullptr);
  *outcome = {};
  if (!sliced->kill_reason().empty()) {
    outcome->reply = fmt::format("-ERR {}\r\n", sliced->kill_reason());
    return Verdict::kRan;
  }
  *outcome = std::move(*sliced->outcome());
  return Finish(sliced->workspace());
}

void Executor::DropSliced() {
  if (sliced_) std::exchange(sliced_, nullptr)->Kill("the call is gone");
}

void Executor::Overwrite(const KeyRef& key, StoredVersion&& current, Versions&& versions,
                         uint64_t time) {
  Replica& replica = context_->replica;
  if (versions.size() > 1) versions.resize(1);
  if (time == 0) time = replica.TimeAbove(current.object.LatestTime(), step_.now.wall_ms);
  const Minted minted = replica.Overwrite(
      key, std::move(current), {context_->NewOperation(), time, std::move(versions)}, view());
  AppendWritten({key.db, key.bytes}, minted.delta, minted.encoded, &writes_);
  copy_->records()->NoteWritten(minted.sequence);
}

// Stores what the call has changed.
Executor::Verdict Executor::Finish(Workspace* workspace) {
  if (workspace->misses()) {
    const auto is_foreign = [this](const Key& key) { return key.db != group_->db(); };
    return std::ranges::any_of(workspace->TakeMissing(), is_foreign) ? Verdict::kScattered
                                                                     : Verdict::kDamaged;
  }
  for (const auto& [key, at_ms] : expired_)
    context_->expired_events.OnMet(step_, key, at_ms, group_->self());
  copy_->records()->NoteWritten(runner_.StoreCopies(step_, *copies_, workspace, this));
  return Verdict::kRan;
}

void Executor::OnWrite(const KeyRef& key, uint64_t /*time*/) {
  copy_->holes().erase(key.position);
  tickets_->Touch(key.bytes);
}

}  // namespace cartwheel::strict
