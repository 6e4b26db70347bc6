#include "cluster/backup/backup_source.h"

#include <fmt/format.h>

#include <algorithm>

namespace cartwheel {

std::optional<BackupResponse> BackupSource::Answer(const NodeStep& step, NodeId from,
                                                   const BackupRequest& request) {
  const std::pair name(from, request.backup);
  if (request.ends) {
    askers_.erase(name);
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
    asker->dump.reset();
  };
  response.work = kBackupSliceWork;
  if (!asker->dump || asker->partition != request.partition || asker->offset != request.offset) {
    asker->dump.reset();
    if (request.offset != 0) {
      return end(BackupStatus::kFailed, "it has restarted, or the reader has stalled");
    }
    const Result<bool> caught_up = HasCaughtUp(step, request.partition, asker);
    if (!caught_up) return end(BackupStatus::kRefused, caught_up.error().message);
    if (!*caught_up) return;
    const RdbFamily family = request.for_valkey ? RdbFamily::kValkey : RdbFamily::kRedis;
    asker->dump = std::make_unique<PartitionDump>(context_, request.partition, family, step.now);
    asker->partition = request.partition;
    asker->offset = 0;
  }
  auto slice = asker->dump->Next();
  // Before its first byte, a partition can begin again.
  const BackupStatus failure = request.offset == 0 ? BackupStatus::kRefused : BackupStatus::kFailed;
  if (!slice) return end(failure, std::move(slice.error().message));
  response.keys = slice->keys;
  response.work = slice->work;
  response.has_deadlines = asker->dump->has_deadlines();
  asker->offset += slice->bytes.size();
  asker->bytes = std::move(slice->bytes);
  if (!slice->is_last) return;
  response.status = BackupStatus::kDone;
  asker->dump.reset();
}

bool BackupSource::IsHomeOf(uint32_t partition) const {
  const uint16_t slot = context_->ring->FirstSlot(partition);
  const NodeId self = context_->self();
  return context_->homes.Of(slot) == self && context_->homes.OldHomeOf(slot) == 0;
}

Result<bool> BackupSource::HasCaughtUp(const NodeStep& step, uint32_t partition, Asker* asker) {
  const auto refuse = [asker](std::string reason) {
    asker->catching_up.reset();
    return Error(ErrorCode::kBusy, std::move(reason));
  };
  const Ring& ring = *context_->ring;
  if (partition >= ring.partition_count() || !IsHomeOf(partition)) {
    return refuse("the nodes do not agree on the home of its keys");
  }
  const uint16_t slot = ring.FirstSlot(partition);
  if (!context_->Replicates(slot, context_->self())) return refuse("no replica of its keys runs");
  if (!asker->catching_up) {
    CatchingUp& begun = asker->catching_up.emplace(
        CatchingUp{anti_entropy_->StartRepair(step, kNobody), step.now.mono_us, doubts_, {}});
    for (uint32_t each = 0; each < ring.partition_count(); ++each) {
      begun.is_home.push_back(IsHomeOf(each));
    }
  }
  const CatchingUp& catching_up = *asker->catching_up;
  if (!anti_entropy_->HasRepaired(catching_up.repair)) return false;
  if (catching_up.doubts != doubts_ || !catching_up.is_home[partition]) {
    return refuse("nodes keep coming and going");
  }
  const auto replicas = ring.Replicas(slot);
  const auto answered = static_cast<size_t>(std::ranges::count_if(replicas, [&](NodeId node) {
    return node == context_->self() ? !context_->IsBehind(slot)
                                    : anti_entropy_->HasAllOf(node, catching_up.since_us);
  }));
  const size_t needed = std::min<size_t>(ring.r(), replicas.size());
  if (answered >= needed && !context_->IsBehind(slot)) return true;
  return refuse(fmt::format("R={} replicas are needed, {} answered", needed, answered));
}

void BackupSource::Tick(const NodeStep& step) {
  std::erase_if(askers_, [&step](const auto& each) {
    return each.second.asked_us + kBackupIdleUs <= step.now.mono_us;
  });
}

int64_t BackupSource::NextDeadline() const {
  int64_t next_us = INT64_MAX;
  for (const auto& [name, asker] : askers_) {
    next_us = std::min(next_us, asker.asked_us + kBackupIdleUs);
  }
  return next_us;
}

}  // namespace cartwheel
