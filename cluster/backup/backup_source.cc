#include "cluster/backup/backup_source.h"

#include <algorithm>

#include "cluster/backup/catching_up.h"
#include "cluster/backup/forced_plan.h"

namespace cartwheel {
namespace {

RdbFamily FamilyOf(const BackupRequest& request) {
  return request.for_valkey ? RdbFamily::kValkey : RdbFamily::kRedis;
}

}  // namespace

std::optional<BackupResponse> BackupSource::Answer(const NodeStep& step, NodeId from,
                                                   const BackupRequest& request) {
  const std::pair name(from, request.backup);
  if (request.ends) {
    askers_.erase(name);
    WatchCommits();
    return std::nullopt;
  }
  if (askers_.size() == kMostAskers && !askers_.contains(name)) {
    askers_.erase(std::ranges::min_element(askers_, {},
                                           [](const auto& each) { return each.second.asked_us; }));
  }
  Asker& asker = askers_[name];
  if (request.number < asker.response.number) return std::nullopt;
  asker.asked_us = step.now.mono_us;
  if (request.number > asker.response.number) {
    asker.response = {.backup = request.backup, .number = request.number};
    asker.bytes.clear();
    Serve(step, request, &asker);
  }
  asker.response.bytes = asker.bytes;
  return asker.response;
}

void BackupSource::Serve(const NodeStep& step, const BackupRequest& request, Asker* asker) {
  BackupResponse& response = asker->response;
  const auto end = [&](BackupStatus status, std::string reason) {
    response.status = status;
    asker->bytes = std::move(reason);
    asker->gate.reset();
    asker->dump.reset();
  };
  response.work = kBackupSliceWork;
  if (request.step != BackupStep::kDump) {
    const Result<bool> is_done = TakeStep(step, request, asker);
    if (!is_done) return end(BackupStatus::kRefused, is_done.error().message);
    if (*is_done) end(BackupStatus::kDone, {});
    return;
  }
  if (request.scope == BackupScope::kRank) {
    strict::Database* const database = strict_->Wake(step, request.db);
    return end(BackupStatus::kDone,
               database != nullptr ? strict::RankForBackup(database->copy()) : "");
  }
  const std::tuple part(request.partition, request.scope, request.db);
  if (std::exchange(asker->part, part) != part) {
    asker->gate.reset();
    asker->dump.reset();
  }
  if (!asker->dump || asker->offset != request.offset) {
    asker->dump.reset();
    if (request.offset != 0) {
      return end(BackupStatus::kFailed, "it has restarted, or the reader has stalled");
    }
    asker->frozen_follows = false;
    if ((!asker->cut || asker->cut->TurnTo(request.partition) == nullptr) &&
        IsPastCut(request, *asker))
      return end(BackupStatus::kFailed,
                 "its leader has changed while transactions ran: begin again");
    const Result<bool> has_begun = BeginDump(step, request, asker);
    if (!has_begun) return end(BackupStatus::kRefused, has_begun.error().message);
    if (!*has_begun) return;
  }
  const Result<bool> is_chosen = PassGate(step, request, asker);
  if (!is_chosen) return end(BackupStatus::kRefused, is_chosen.error().message);
  if (!*is_chosen) return;
  asker->gate.reset();
  auto slice = asker->dump->Next();
  // Before its first byte, a partition can begin again.
  const BackupStatus failure = request.offset == 0 ? BackupStatus::kRefused : BackupStatus::kFailed;
  if (!slice) return end(failure, std::move(slice.error().message));
  response.keys = slice->keys;
  response.work = slice->work;
  response.has_deadlines = asker->dump->has_deadlines();
  response.has_unresolved = asker->dump->has_unresolved();
  asker->offset += slice->bytes.size();
  asker->bytes = std::move(slice->bytes);
  if (!slice->is_last) return;
  asker->dump.reset();
  if (std::exchange(asker->frozen_follows, false)) {
    asker->dump = std::move(asker->cut->TurnTo(request.partition)->dump);
    return;
  }
  response.status = BackupStatus::kDone;
  response.is_behind = asker->is_behind;
}

Result<bool> BackupSource::TakeStep(const NodeStep& step, const BackupRequest& request,
                                    Asker* asker) {
  TransactionGate* const gate = &context_->transaction_gate;
  const int64_t now_us = step.now.mono_us;
  if (request.step == BackupStep::kCatchUp) {
    asker->pause.End(gate);
    asker->cut.reset();
    asker->dump.reset();
    if (asker->catching_up && asker->catching_up->doubts != doubts_) asker->catching_up.reset();
    return context_->replica.disk().Full() || CatchUp(step, asker);
  }
  if (request.step == BackupStep::kPause)
    return asker->pause.Pause(gate, now_us, context_->timeouts.ReplicaUs());
  if (request.step == BackupStep::kResume) return asker->pause.Resume(gate);
  Result<bool> may_cut = asker->pause.MayCut(*gate, now_us);
  return may_cut.value_or(false) ? MakeCut(request, asker) : may_cut;
}

Result<bool> BackupSource::MakeCut(const BackupRequest& request, Asker* asker) {
  Cut cut(context_, FamilyOf(request));
  const std::optional<CatchingUp> caught_up = std::exchange(asker->catching_up, std::nullopt);
  const bool is_whole =
      caught_up && caught_up->doubts == doubts_ && anti_entropy_->HasRepaired(caught_up->repair);
  if (!is_whole && !context_->replica.disk().Full())
    return Error(ErrorCode::kBusy, "nodes keep coming and going");
  for (uint32_t partition = 0; is_whole && partition < caught_up->is_home.size(); ++partition) {
    const uint16_t slot = context_->ring->FirstSlot(partition);
    if (context_->homes.Of(slot) != context_->self()) continue;
    if (!caught_up->is_home[partition])
      return Error(ErrorCode::kBusy, "the nodes do not agree on the home of its keys");
    if (!context_->Replicates(slot, context_->self()))
      return Error(ErrorCode::kBusy, "no replica of its keys runs");
    const Result<bool> lacks = MayLackWrites(slot, caught_up->since_us, request.terms);
    if (!lacks) return lacks;
    cut.Add(partition, *lacks);
  }
  asker->catching_up = caught_up;
  asker->cut = std::move(cut);
  WatchCommits();
  return true;
}

void BackupSource::WatchCommits() {
  auto& before_commit = context_->transaction_gate.before_commit;
  before_commit = nullptr;
  if (std::ranges::none_of(askers_, [](const auto& each) { return each.second.cut.has_value(); }))
    return;
  before_commit = [this](const Now& now) {
    for (auto& [name, asker] : askers_) {
      if (asker.cut) asker.cut->Freeze(now);
    }
  };
}

bool BackupSource::IsPastCut(const BackupRequest& request, const Asker& asker) const {
  if (request.is_forced()) return false;
  return asker.cut ? asker.cut->is_frozen() : context_->transaction_gate.has_heard_commit;
}

PartitionDump::IsWanted BackupSource::DatabasesOf(const BackupRequest& request) const {
  if (!request.is_forced()) return [](uint32_t) { return true; };
  if (request.is_of_one_database()) return [only = request.db](uint32_t db) { return db == only; };
  return [strict = StrictDatabasesOf(*context_->state)](uint32_t db) {
    return !std::ranges::binary_search(strict, db);
  };
}

Result<bool> BackupSource::BeginDump(const NodeStep& step, const BackupRequest& request,
                                     Asker* asker) {
  if (request.is_forced() && request.epoch != context_->epoch()) {
    return Error(ErrorCode::kBusy, "the nodes do not agree on the ring's state");
  }
  Cut::Partition* const frozen = asker->cut ? asker->cut->TurnTo(request.partition) : nullptr;
  if (frozen != nullptr) {
    asker->is_behind = frozen->is_behind;
    asker->offset = 0;
    if (!asker->cut->HasStrictOnesIn(request.partition)) {
      asker->gate.reset();
      asker->dump = std::move(frozen->dump);
      return true;
    }
  } else if (request.is_of_one_database()) {
    const strict::Database* const database = strict_->Find(request.db);
    if (database == nullptr || !database->group().Holds(context_->self()) ||
        context_->ring->PartitionOf(database->group().slot()) != request.partition) {
      return Error(ErrorCode::kBusy, "it has no copy of the strict database");
    }
    asker->is_behind = false;
  } else {
    const bool needs_room =
        request.terms == BackupTerms::kWithRoom || request.terms == BackupTerms::kStandIn;
    asker->response.is_full = needs_room && context_->replica.disk().Full();
    if (asker->response.is_full) return Error(ErrorCode::kBusy, "it has no room");
    Result<bool> caught_up = HasCaughtUp(step, request, asker);
    if (!caught_up || !*caught_up) return caught_up;
  }
  PartitionDump::IsWanted is_wanted =
      frozen != nullptr ? asker->cut->StrictOnes() : DatabasesOf(request);
  if (!asker->gate) asker->gate.emplace(step, *context_, strict_, request.partition, is_wanted);
  Result<bool> may_begin = PassGate(step, request, asker);
  if (!may_begin || !*may_begin) return may_begin;
  asker->dump = std::make_unique<PartitionDump>(context_, request.partition, std::move(is_wanted),
                                                FamilyOf(request), step.now);
  asker->frozen_follows = frozen != nullptr;
  asker->offset = 0;
  return true;
}

// A dump passes the gate twice: before its snapshot, and before its first byte.
Result<bool> BackupSource::PassGate(const NodeStep& step, const BackupRequest& request,
                                    Asker* asker) {
  if (!asker->gate) return true;
  Result<bool> passes = asker->dump ? asker->gate->IsChosen(step) : asker->gate->MayBegin(step);
  asker->is_behind = asker->is_behind || asker->gate->has_holes();
  if (!request.is_of_one_database()) return passes;
  // A gate without an error has found its database.
  if (passes &&
      (*passes || strict_->Find(request.db)->Status().state == StrictStatus::State::kOn)) {
    return passes;
  }
  CODE_PROBE(context_, "backup/copy-taken-by-force");
  asker->gate.reset();
  asker->is_behind = true;
  return true;
}

bool BackupSource::IsHomeOf(uint32_t partition) const {
  const uint16_t slot = context_->ring->FirstSlot(partition);
  const NodeId self = context_->self();
  return context_->homes.Of(slot) == self && context_->homes.OldHomeOf(slot) == 0;
}

bool BackupSource::CatchUp(const NodeStep& step, Asker* asker) {
  if (!asker->catching_up) {
    CatchingUp& begun = asker->catching_up.emplace(
        CatchingUp{anti_entropy_->StartRepair(step, kNobody), step.now.mono_us, doubts_, {}});
    for (uint32_t each = 0; each < context_->ring->partition_count(); ++each) {
      begun.is_home.push_back(IsHomeOf(each));
    }
  }
  return anti_entropy_->HasRepaired(asker->catching_up->repair);
}

Result<bool> BackupSource::HasCaughtUp(const NodeStep& step, const BackupRequest& request,
                                       Asker* asker) {
  const auto refuse = [asker](std::string reason) {
    asker->catching_up.reset();
    return Error(ErrorCode::kBusy, std::move(reason));
  };
  const Ring& ring = *context_->ring;
  const uint32_t partition = request.partition;
  const bool stands_in = request.terms == BackupTerms::kStandIn || request.is_forced();
  if (partition >= ring.partition_count() || !(stands_in || IsHomeOf(partition))) {
    return refuse("the nodes do not agree on the home of its keys");
  }
  const uint16_t slot = ring.FirstSlot(partition);
  if (!context_->Replicates(slot, context_->self())) return refuse("no replica of its keys runs");
  if (!CatchUp(step, asker)) return false;
  const CatchingUp& catching_up = *asker->catching_up;
  if (request.is_forced()) {
    asker->is_behind =
        catching_up.doubts != doubts_ ||
        (!catching_up.is_home[partition] && request.terms != BackupTerms::kStandIn) ||
        MayLackWrites(slot, catching_up.since_us, request.terms).value_or(true);
    return true;
  }
  if (catching_up.doubts != doubts_ || !(stands_in || catching_up.is_home[partition])) {
    return refuse("nodes keep coming and going");
  }
  const Result<bool> lacks = MayLackWrites(slot, catching_up.since_us, request.terms);
  if (!lacks) return refuse(lacks.error().message);
  asker->is_behind = *lacks;
  return true;
}

Result<bool> BackupSource::MayLackWrites(uint16_t slot, int64_t since_us, BackupTerms terms) const {
  return cartwheel::MayLackWrites(*context_, *anti_entropy_, slot, since_us,
                                  terms == BackupTerms::kEvenIfFull);
}

void BackupSource::Tick(const NodeStep& step) {
  const size_t ended = std::erase_if(
      askers_, [&](const auto& each) { return each.second.ends_us() <= step.now.mono_us; });
  if (ended != 0) WatchCommits();
}

int64_t BackupSource::NextDeadline() const {
  int64_t next_us = INT64_MAX;
  for (const auto& [name, asker] : askers_) {
    next_us = std::min(next_us, asker.ends_us());
  }
  return next_us;
}

}  // namespace cartwheel
