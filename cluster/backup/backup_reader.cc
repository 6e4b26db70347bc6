#include "cluster/backup/backup_reader.h"

#include <fmt/format.h>

#include <algorithm>
#include <iterator>
#include <utility>

#include "values/rdb/dump_writer.h"
#include "values/rdb/rdb_format.h"

namespace cartwheel {
namespace {

constexpr int64_t kBackupPauseUs = 200;  // between two slices
constexpr int64_t kBackupRefusedUs = 200'000;
// The client gets an answer with this many bytes, or after this time.
constexpr size_t kBackupAnswerBytes = 64 << 10;
constexpr int64_t kBackupAnswerUs = 200'000;

}  // namespace

std::string ResolverEntries(const Resolvers& resolvers) {
  DumpWriter out;
  for (const auto& one : resolvers) {
    std::string text;
    EncodeResolver(one, &text);
    out.Type(kRdbAux);
    out.String(kRdbResolverAux);
    out.String(text);
  }
  return out.Take();
}

void BackupReader::Start(const NodeStep& step, uint64_t client, const BackupOperation& operation) {
  const auto refuse = [&](Status status) {
    if (client != kNobody) step.effects->answers.push_back({client, 0, std::move(status)});
  };
  auto at = backups_.find(operation.backup);
  if (operation.backup == 0) {
    auto begun = Begin(step, operation);
    if (!begun) return refuse(std::move(begun.error()));
    at = *begun;
  } else if (at == backups_.end()) {
    return refuse({ErrorCode::kInvalid,
                   "no such backup: it has ended, or nobody has read it for "
                   "a minute"});
  } else if (at->second.client) {
    return refuse({ErrorCode::kInvalid, "another client reads this backup"});
  }
  if (operation.ends) {
    if (client != kNobody) step.effects->answers.push_back({client, 0, Done{}});
    return Forget(step, at);
  }
  at->second.client = client;
  at->second.client_us = step.now.mono_us;
  GoOn(step, at);
}

Result<BackupReader::Backups::iterator> BackupReader::Begin(const NodeStep& step,
                                                            const BackupOperation& operation) {
  if (backups_.size() == kMostBackups) {
    const auto idlest = std::ranges::min_element(backups_, {}, [](const auto& each) {
      return std::pair(each.second.client.has_value(), each.second.client_us);
    });
    if (idlest->second.client) return Error(ErrorCode::kBusy, "too many backups run on this node");
    Forget(step, idlest);
  }
  const uint64_t id = 1 + context_->random.Below(uint64_t{1} << 53);
  const auto at = backups_.try_emplace(id).first;
  Backup& backup = at->second;
  backup.form = operation;
  backup.layout_epoch = context_->state->layouts.epoch;
  backup.request = {.backup = id, .number = 1, .for_valkey = operation.for_valkey};
  if (operation.force) {
    backup.plan.emplace(context_);
    backup.request.scope = BackupScope::kNotStrict;
  } else if (Has(context_->state->level, Feature::kAcrossSlots)) {
    BeginStep(BackupStep::kCatchUp, &backup);
  }
  backup.answer.bytes =
      backup.framing.Begin(VersionText(context_->options.release), step.now.wall_ms);
  const std::string resolvers = ResolverEntries(context_->state->resolvers);
  backup.framing.Add(resolvers);
  backup.answer.bytes += resolvers;
  return at;
}

bool BackupReader::IsComplete(const Backup& backup) const {
  return backup.request.partition >= context_->ring->partition_count();
}

void BackupReader::GoOn(const NodeStep& step, Backups::iterator at) {
  Backup& backup = at->second;
  if (!backup.client) return;
  const int64_t now_us = step.now.mono_us;
  const auto has_answer = [&] {
    return backup.failure || IsComplete(backup) || backup.answer.bytes.size() >= kBackupAnswerBytes;
  };
  while (!has_answer() && backup.due_us <= now_us) Ask(step, &backup);
  // The file could have a key twice, from the slots of both layouts. A peer may know the new layout
  // once this node has sealed the database.
  if (context_->state->layouts.epoch != backup.layout_epoch || context_->sealed)
    backup.failure = {ErrorCode::kInvalid, "DYN.LAYOUT came between: begin the backup again"};
  if (!has_answer() && now_us < backup.client_us + kBackupAnswerUs) return;
  const uint64_t client = *std::exchange(backup.client, std::nullopt);
  backup.client_us = now_us;
  if (backup.failure) {
    step.effects->answers.push_back({client, 0, *std::move(backup.failure)});
    return Forget(step, at);
  }
  BackupAnswer answer = std::exchange(backup.answer, {});
  answer.backup = at->first;
  answer.partitions_done = backup.request.partition;
  answer.partitions = context_->ring->partition_count();
  answer.partitions_behind = backup.partitions_behind;
  answer.has_unresolved = backup.has_unresolved;
  const bool is_last = IsComplete(backup);
  if (is_last && backup.has_unresolved) {
    step.effects->log.push_back(
        {LogLevel::kWarning,
         "a resolver has failed, so the backup has the newest value of some "
         "keys in the place of its result"});
  }
  if (is_last && backup.partitions_behind > 0) {
    step.effects->log.push_back(
        {LogLevel::kWarning,
         fmt::format("the backup may lack the latest writes of {} of {} partitions, whose replicas "
                     "were behind, down or full: take another when all nodes are well",
                     backup.partitions_behind, answer.partitions)});
  }
  if (is_last) {
    const RdbFamily family = backup.form.for_valkey ? RdbFamily::kValkey : RdbFamily::kRedis;
    const bool replaces = backup.has_deadlines && backup.form.can_seek;
    answer.signature = replaces ? SignatureForDeadlines(family) : kFirstSignature;
    answer.bytes += backup.framing.End(answer.signature);
  }
  step.effects->answers.push_back({client, backup.after, std::move(answer)});
  if (is_last) Forget(step, at);
}

// This node takes each step last, so the list never gets empty by a peer's death.
void BackupReader::BeginStep(BackupStep step, Backup* backup) const {
  backup->request.step = step;
  backup->request.terms = BackupTerms::kWithRoom;
  backup->to_step = {context_->self()};
  for (const Member& member : context_->state->members) {
    if (member.id != context_->self()) backup->to_step.push_back(member.id);
  }
}

void BackupReader::TakeStep(const BackupResponse& response, Backup* backup) const {
  const BackupStep step = backup->request.step;
  if (response.status == BackupStatus::kGoesOn) {
    backup->due_us += kBackupPauseUs;
  } else if (response.status != BackupStatus::kDone) {
    backup->due_us += kBackupRefusedUs;
    NoteTrouble(kBackupRefusedUs, response.bytes, backup);
    BeginStep(BackupStep::kCatchUp, backup);
  } else if (backup->to_step.pop_back(); backup->to_step.empty()) {
    BeginStep(step == BackupStep::kResume ? BackupStep::kDump
                                          : static_cast<BackupStep>(std::to_underlying(step) + 1),
              backup);
    if (step == BackupStep::kResume) backup->trouble_us = 0;
  }
}

void BackupReader::ChooseSource(Backup* backup) const {
  if (backup->request.step != BackupStep::kDump) {
    std::erase_if(backup->to_step, [this](NodeId node) {
      return node != context_->self() && !context_->liveness.IsAlive(node);
    });
    backup->home = backup->to_step.back();
    return;
  }
  CHECK(backup->plan.has_value() == backup->request.is_forced());
  if (backup->plan && backup->request.is_of_one_database()) {
    backup->home = backup->plan->ChooseReplica(&backup->request);
    return;
  }
  const uint16_t slot = context_->ring->FirstSlot(backup->request.partition);
  backup->home = context_->homes.Of(slot);
  const auto replicas = context_->ring->Replicas(slot);
  const auto lives = [this](NodeId node) { return context_->liveness.IsAlive(node); };
  if (backup->plan && !(lives(backup->home) && Contains(replicas, backup->home))) {
    const auto first = std::ranges::find_if(replicas, lives);
    backup->home = first != replicas.end() ? *first : 0;
  }
  backup->request.terms = BackupTerms::kWithRoom;
  if (!Contains(backup->full, backup->home)) return;
  const auto next = std::ranges::find_if(
      replicas, [&](NodeId node) { return !Contains(backup->full, node) && lives(node); });
  if (next != replicas.end()) backup->home = *next;
  backup->request.terms = next != replicas.end() ? BackupTerms::kStandIn : BackupTerms::kEvenIfFull;
}

void BackupReader::Ask(const NodeStep& step, Backup* backup) {
  BackupRequest& request = backup->request;
  const int64_t patience_us = context_->timeouts.ReplicaUs();
  if (backup->is_asking) NoteTrouble(patience_us, "it does not answer", backup);
  if (backup->failure) return;
  if (request.offset == 0) {
    if (backup->plan && backup->plan->IsOutdated()) {
      return Fail("DYN.STRICT has switched a database meanwhile: begin again", backup);
    }
    const BackupScope scope = request.scope;
    ChooseSource(backup);
    // A late answer to another question must not count for this one.
    if (request.scope != scope || backup->home == 0) ++request.number;
    if (backup->home == 0) {
      CODE_PROBE(context_, "backup/no-replica-in-reach");
      backup->is_asking = false;
      return EndPart(true, backup);
    }
  }
  request.epoch = context_->epoch();
  backup->is_asking = true;
  backup->due_us = step.now.mono_us + patience_us;
  if (backup->home != context_->self()) return step.Request(backup->home, request);
  if (const auto response = source_->Answer(step, backup->home, request)) {
    backup->after = source_->SequenceOfAnswer(request);
    Take(step, *response, backup);
  }
}

void BackupReader::OnResponse(const NodeStep& step, NodeId from, const BackupResponse& response) {
  const auto at = backups_.find(response.backup);
  if (at == backups_.end()) return;
  Backup& backup = at->second;
  if (!backup.is_asking || from != backup.home || response.number != backup.request.number) return;
  Take(step, response, &backup);
  GoOn(step, at);
}

void BackupReader::Take(const NodeStep& step, const BackupResponse& response, Backup* backup) {
  BackupRequest& request = backup->request;
  ++request.number;
  backup->is_asking = false;
  backup->due_us = step.now.mono_us;
  if (request.step != BackupStep::kDump) return TakeStep(response, backup);
  if (response.status == BackupStatus::kFailed) return Fail(response.bytes, backup);
  if (response.status == BackupStatus::kRefused) {
    if (response.is_full && !Contains(backup->full, backup->home)) {
      return backup->full.push_back(backup->home);
    }
    backup->due_us += kBackupRefusedUs;
    return NoteTrouble(kBackupRefusedUs, response.bytes, backup);
  }
  if (backup->plan && request.scope == BackupScope::kRank) {
    return backup->plan->NoteRank(backup->home, response.bytes);
  }
  backup->framing.Add(response.bytes);
  backup->answer.bytes.append(response.bytes);
  backup->answer.keys += response.keys;
  backup->has_deadlines = backup->has_deadlines || response.has_deadlines;
  backup->has_unresolved = backup->has_unresolved || response.has_unresolved;
  request.offset += response.bytes.size();
  if (response.status == BackupStatus::kDone || !response.bytes.empty()) backup->trouble_us = 0;
  if (response.status == BackupStatus::kDone) EndPart(response.is_behind, backup);
  backup->work += response.work;
  if (backup->work < kBackupSliceWork) return;
  backup->work = 0;
  backup->due_us += kBackupPauseUs;
}

void BackupReader::EndPart(bool is_behind, Backup* backup) {
  backup->request.offset = 0;
  backup->full.clear();
  backup->is_behind = backup->is_behind || is_behind;
  if (backup->plan && backup->plan->Advance(&backup->request)) return;
  ++backup->request.partition;
  backup->partitions_behind += std::exchange(backup->is_behind, false) ? 1 : 0;
}

// The bound outlasts the time in which the ring finds a new home.
void BackupReader::NoteTrouble(int64_t us, std::string_view reason, Backup* backup) const {
  backup->trouble_us += us;
  if (backup->trouble_us >= 3000 * context_->options.node_timeout_ms) Fail(reason, backup);
}

void BackupReader::Fail(std::string_view reason, Backup* backup) const {
  const Member* const home = context_->whole().Find(backup->home);
  const std::string node =
      home != nullptr ? fmt::format("{}:{}", home->host, home->port) : FormatNodeId(backup->home);
  backup->failure =
      Status{ErrorCode::kIo, fmt::format("the backup failed in partition {} at {}: {}",
                                         backup->request.partition, node, reason)};
}

void BackupReader::Forget(const NodeStep& step, Backups::iterator at) {
  const BackupRequest end{.backup = at->first, .epoch = context_->epoch(), .ends = true};
  // With FORCE, a node of another site may have given a copy.
  const ClusterState& asked = at->second.plan ? context_->whole() : *context_->state;
  backups_.erase(at);
  source_->Answer(step, context_->self(), end);
  for (const Member& member : asked.members) {
    if (member.id == context_->self() || !context_->liveness.IsAlive(member.id)) continue;
    step.Request(member.id, end);
  }
}

void BackupReader::Tick(const NodeStep& step) {
  for (auto at = backups_.begin(); at != backups_.end();) {
    const auto each = at++;
    if (each->second.client) {
      GoOn(step, each);
    } else if (each->second.client_us + kBackupIdleUs <= step.now.mono_us) {
      Forget(step, each);
    }
  }
}

int64_t BackupReader::NextDeadline() const {
  int64_t next_us = INT64_MAX;
  for (const auto& [id, backup] : backups_) {
    next_us = std::min(next_us, backup.client
                                    ? std::min(backup.due_us, backup.client_us + kBackupAnswerUs)
                                    : backup.client_us + kBackupIdleUs);
  }
  return next_us;
}

}  // namespace cartwheel
