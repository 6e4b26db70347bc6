#include "cluster/programs/rounds/round_runner.h"

#include <algorithm>
#include <utility>

#include "base/check.h"
#include "cluster/programs/rounds/batch_runner.h"
#include "cluster/programs/rounds/lone_runner.h"
#include "cluster/programs/shared/round.h"
#include "cluster/pubsub/expired_events.h"
#include "cluster/quorum/ranges/script_keys.h"
#include "commands/sliced_call.h"

namespace cartwheel {
namespace {

// Any program of the key's slot may use the key.
void NoteIfExpired(NodeContext* context, const NodeStep& step, const Round& round,
                   const KeyRef& key, const Object& object) {
  if (!context->expired_events.AreWanted()) return;
  const int64_t at_ms = ExpiredAt(object, context->ViewOf(key.db, step.now));
  if (at_ms == 0) return;
  NodeList told;
  for (const Round::Entry& program : round.entries) {
    const NodeId node =
        program.transaction.id != 0 ? program.transaction.coordinator : program.from;
    if (program.slot != key.position.slot || Contains(told, node)) continue;
    told.push_back(node);
    context->expired_events.OnMet(step, {key.db, key.bytes}, at_ms, node);
  }
}

// Whether Slices::TakeResults will take the long program's reply, whatever the keys hold now.
bool HasFinalReply(const Round& round) {
  const Round::Sliced& sliced = round.sliced;
  if (!sliced.call || round.entries.size() != 1 || !round.IsLong()) return false;
  if (round.transaction() != 0) return false;
  const ProgramOutcome& outcome = *sliced.call->outcome();
  if (sliced.keys->has_asked()) return false;
  return !outcome.changed && !outcome.waiting && sliced.confirmed == round.places.size() &&
         sliced.confirmed == sliced.inputs->sources.size();
}

}  // namespace

RoundVerdict RoundRunner::Run(const NodeStep& step, Operation* op) {
  Round& round = RoundOf(*op);
  CHECK(!round.ran);
  if (op->cache && op->cache->NeedsNewAnswers(round.places)) return RoundVerdict::ConfirmAgain();
  op->sloppy = op->sloppy || (round.ballot.is_confirmed && !op->read.AllReplicas());
  for (size_t i = 0; i < round.places.size() && !context_->state->strict.empty(); ++i) {
    if (!context_->state->IsStrict(round.KeyAt(i).db)) continue;
    const Key key = round.KeyAt(i).Copy();
    return OnUnreadable(step, op, key, LocalWrites::OnlyByBatch().error());
  }
  if (round.is_batched() && MayWakeClients(round)) round.Unfold();
  if (RoundVerdict verdict = checks_.Admit(step, op); !verdict.goes_on()) return verdict;
  if (round.is_batched()) {
    RunBatched(step, op);
    return RoundVerdict::GoOn();
  }
  if (TryRunLone(step, op)) return RoundVerdict::GoOn();
  const auto time_of = [&](const Workspace::Entry&) {
    return round.Time(&context_->replica, step.now);
  };
  const auto copies = std::make_shared<Copies>(Copies{time_of, step.now.wall_ms, op->hint_for});
  if (RoundVerdict verdict = LoadKeys(step, op, copies.get()); !verdict.goes_on()) return verdict;
  if (round.IsLong()) {
    if (RoundVerdict verdict = slices_->TakeResults(step, op, *copies); !verdict.goes_on())
      return verdict;
  }
  const size_t ran = RunPrograms(step, op, copies);
  if (round.IsOverdrawn()) return RoundVerdict::Refuse(ProgramStatus::kFailed, kTooLargeTogether);
  if (ran < round.entries.size()) {
    // A later round would wait for this one, and so for the transaction that waits for it.
    if (round.transaction() != 0 && round.entries.size() > 1)
      return RoundVerdict::Refuse(ProgramStatus::kApart);
    RunLater(step, op, ran);
  }
  RoundWriter::Host host(writer_, step, op);
  op->after = std::max(op->after, runner_->StoreCopies(step, *copies, &round.workspace, &host));
  return RoundVerdict::GoOn();
}

bool RoundRunner::MayWakeClients(const Round& round) const {
  for (size_t i = 0; i < round.places.size() && !waker_->IsIdle(); ++i) {
    if (waker_->HasStakeIn(round.places[i].slot, round.KeyAt(i))) return true;
  }
  return false;
}

void RoundRunner::RunBatched(const NodeStep& step, Operation* op) {
  Round& round = RoundOf(*op);
  const bool rests_on_others = round.waits > 0 && lines_->FollowsUnstored(*op, &Round::ran);
  RoundWriter::Host host(writer_, step, op);
  const size_t ran =
      BatchRunner({context_, runner_, &host, waker_}, step, op, !rests_on_others).Run();
  if (ran < round.batched.size()) {
    round.UnfoldFrom(ran);
    RunLater(step, op, 0);
  }
}

bool RoundRunner::TryRunLone(const NodeStep& step, Operation* op) {
  Round& round = RoundOf(*op);
  if (!LoneRunner::Suits(*context_, round) || !checks_.MayRunInPlace(*op) || MayWakeClients(round))
    return false;
  RoundWriter::Host host(writer_, step, op);
  if (LoneRunner(context_, runner_, &host, op).TryRun(step)) return true;
  round.ballot.unstored.Discard();
  return false;
}

// Loads the keys into the workspace.
RoundVerdict RoundRunner::LoadKeys(const NodeStep& step, Operation* op, Copies* copies) {
  Round& round = RoundOf(*op);
  CHECK(round.have.size() == round.workspace.entries().size());  // each key was in the question
  const auto replicas = context_->ring->Replicas(op->slot());
  context_->replica.LookAhead(round.places);
  copies->sources.reserve(round.places.size());
  const bool peeks = round.AnyPeeks();
  const bool outlines = round.IsOversized() || HasFinalReply(round);
  round.ballot.unstored.Discard();
  size_t index = 0;
  for (Workspace::Entry& entry : round.workspace.entries()) {
    StoredVersion version;
    const KeyRef key{round.places[index], entry.key.db, entry.key.bytes};
    if (op->cache && op->cache->Decide(index, key, step.now)) round.have[index] = 0;
    const auto excerpt = std::ranges::find(round.excerpts, index, &Round::Excerpt::key);
    entry.is_excerpt = excerpt != round.excerpts.end();
    Replica& replica = context_->replica;
    const auto loaded = entry.is_excerpt    ? replica.LoadExcerpt(key, excerpt->ranges, &version)
                        : op->hint_for == 0 ? replica.Load(key, &version, {.all = outlines})
                                            : replica.LoadKept(key, replicas, &version);
    if (!loaded) return OnUnreadable(step, op, entry.key, loaded.error());
    if (op->cache && version.hash == 0) op->cache->TakeOffer(index, key, &version);
    // The copy that the other replicas compared with may have been dropped.
    if (version.hash == 0 && round.have[index] != 0) return RoundVerdict::ConfirmAgain();
    ++index;
    if (round.is_voted && operations_->AwaitsSecondVersion(op, version.object, step.now)) {
      CODE_PROBE(context_, "programs/vote-round-awaits-second-version");
      return RoundVerdict::Pause();
    }
    if (round.IsUnstored())
      round.ballot.unstored.NoteBase(key, version.hash, version.object.context);
    op->after = std::max(op->after, version.sequence);
    NoteIfExpired(context_, step, round, key, version.object);
    entry.use = context_->replica.Use(key, peeks);
    entry.view = context_->ViewOf(entry.key.db, step.now);  // FLUSHDB may have come since
    copies->Fill(key.position, std::move(version), &entry);
    for (Sibling& sibling : entry.object.siblings) {
      if (outlines && !sibling.IsCounted()) sibling.bytes.clear();
    }
  }
  for (const Round::Entry& program : round.entries) {
    if (!peeks || program.Peeks()) continue;
    program.call.ForEachKey([this](const KeyName& key) {
      context_->replica.Touch(context_->Locate(key.db, key.bytes));
    });
  }
  return RoundVerdict::GoOn();
}

// Refuses the programs that name the key, unless another replica can repair it.
RoundVerdict RoundRunner::OnUnreadable(const NodeStep& step, Operation* op, const KeyName& key,
                                       const Status& error) {
  const Round& round = RoundOf(*op);
  // Damage in a large record shows only now. The other replicas have the value.
  if (error.code == ErrorCode::kDamaged && round.has_copies) return RoundVerdict::ConfirmAgain();
  const auto names_it = [&](const Round::Entry& program) {
    bool names = false;
    program.call.ForEachKey([&](const KeyName& name) { names = names || name == key; });
    return names || !round.late.empty();
  };
  const auto status =
      error.code == ErrorCode::kBusy ? ProgramStatus::kBusy : ProgramStatus::kFailed;
  RoundVerdict verdict =
      answers_->RefuseSome(step, op, RoundVerdict::Refuse(status, error.message), names_it);
  return verdict.goes_on() ? RoundVerdict::ConfirmAgain() : verdict;
}

// Adds a key that a running program names. Returns false if the key needs a question of its own.
bool RoundRunner::LoadLate(const NodeStep& step, Operation* op, const KeyName& name,
                           Copies* copies) {
  constexpr size_t kMostKeys = 4096;
  Round& round = RoundOf(*op);
  if (!round.slot_sum && !round.is_voted) return false;
  if (round.places.size() >= kMostKeys || !MayName(name.db, name.bytes)) return false;
  const KeyRef key = context_->Locate(name.db, name.bytes);
  if (key.position.slot != round.slots[0] || context_->IsBehind(key.position.slot)) return false;
  if (context_->state->IsStrict(key.db) || context_->IsSealed(key.db)) return false;
  StoredVersion version;
  if (context_->replica.IsCold(key.position, Reach::kAll)) return false;
  if (!context_->replica.LoadSmall(key, &version)) return false;
  if (round.is_voted && operations_->AwaitsSecondVersion(op, version.object, step.now))
    return false;
  // All writes of the round have one time. It must be later than the versions that they replace.
  if (round.time != 0 && round.time <= version.object.LatestTime()) return false;
  if (context_->options.programs.in_memory && !round.AnyPeeks()) context_->replica.Touch(key);
  const View view = context_->ViewOf(name.db, step.now);
  NoteIfExpired(context_, step, round, key, version.object);
  round.places.push_back(key.position);
  if (round.IsUnstored()) round.ballot.unstored.NoteBase(key, version.hash, version.object.context);
  op->after = std::max(op->after, version.sequence);
  copies->Fill(key.position, std::move(version), &round.workspace.Add(name, view));
  return true;
}

// Returns how many programs have run.
size_t RoundRunner::RunPrograms(const NodeStep& step, Operation* op,
                                const std::shared_ptr<Copies>& copies) {
  Round& round = RoundOf(*op);
  const auto load_late = [&](const KeyName& name) {
    return LoadLate(step, op, name, copies.get());
  };
  Runner::Equip(context_, copies, load_late, &round.workspace);
  size_t ran = 0;
  size_t written = 0;
  size_t replied = 0;
  while (ran < round.entries.size() && written < kMostWrittenBytes) {
    Round::Entry& entry = round.entries[ran];
    if (!entry.is_long && !RunInline(step, *op, &entry)) break;
    written += round.workspace.WrittenBytes();
    replied += entry.outcome.reply.size();
    round.Charge(&round.made_charge, written + replied);
    if (round.IsOverdrawn()) break;
    round.binds = round.binds || round.workspace.WroteSeveralKeys();
    if (!entry.outcome.logged.empty()) round.Log(step, &entry.outcome);
    ++ran;
    waker_->NoteRun(step, op, &entry);
  }
  Runner::Unequip(&round.workspace);
  return ran;
}

// Runs a program in one piece. Returns false if it must run in a later round.
bool RoundRunner::RunInline(const NodeStep& step, const Operation& op, Round::Entry* entry) {
  if (waker_->Overtakes(*entry)) return false;
  const ProgramSettings& settings = context_->options.programs;
  Workspace* const workspace = &RoundOf(op).workspace;
  if (entry->HasScript()) {
    workspace->set_key_source(std::make_shared<ScriptKeys>(context_, entry->slot, op.r, step.now,
                                                           RoundOf(op).slot_sum.has_value()));
    if (entry->seed == 0) entry->seed = workspace->chance()->Next();
    workspace->Seed(entry->seed);
  }
  entry->call.may_wait = entry->call.may_wait && entry->ticket.number != 0;
  if (RunCallAtOnce(entry->call, settings, step.now.wall_ms, workspace, &entry->outcome))
    return true;
  std::string().swap(entry->outcome.reply);  // it may have reserved much
  entry->is_long = workspace->needs_slices();
  entry->is_cold = workspace->missed_page();
  return false;
}

void RoundRunner::RunLater(const NodeStep& step, Operation* op, size_t first) {
  Round& round = RoundOf(*op);
  const uint16_t slot = round.entries[first].slot;
  std::vector<Key> late = round.workspace.TakeMissing();
  const bool in_slot = std::all_of(
      late.begin(), late.end(), [&](const Key& key) { return context_->IsInRoundsOf(slot, key); });
  if (!in_slot) {
    const NodeId from = round.entries[first].from;
    ProgramResponse refusal{.request = round.entries[first].request, .outcome = {}, .slot = slot};
    refusal.status = ProgramStatus::kScattered;
    answers_->Dismiss(round.entries[first]);
    round.entries[first].answered = true;
    round.entries[first].woken = false;
    round.entries[first].woken_by = 0;
    late.clear();
    answers_->Respond(step, from, std::move(refusal));
    if (++first == round.entries.size()) return;
  }
  lines_->SplitOff(step, op, first, std::move(late));
}

}  // namespace cartwheel
