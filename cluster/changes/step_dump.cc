#include "cluster/changes/step_dump.h"

#include <algorithm>
#include <utility>

#include "cluster/api/search.h"
#include "cluster/changes/edits.h"
#include "storage/collection/liveness.h"
#include "storage/shown.h"

namespace cartwheel {

StepDump::StepDump(NodeContext* context, UnsentKeys* changed, std::span<const uint32_t> scanned,
                   const StepRequest& request, const Now& now)
    : RecordDump(context, request.for_valkey ? RdbFamily::kValkey : RdbFamily::kRedis, now),
      context_(context),
      changed_(changed),
      wants_whole_(request.wants_whole) {
  uint64_t since = HybridClock::FromWall(request.settled_ms);
  if (request.flushed != 0) since = std::min(since, request.flushed);
  for (const uint32_t partition : scanned) {
    scans_.emplace_back(&context->replica, context->ring->FirstSlot(partition),
                        context->ring->LastSlot(partition), since);
  }
}

Result<Snapshot::Progress> StepDump::Take(std::deque<Snapshot::Record>* records) {
  if (has_due_) return TakeDue(records);
  if (scans_.empty()) return Snapshot::Progress::kDone;
  Result<Snapshot::Progress> progress = scans_.front().Take(records);
  if (progress != Snapshot::Progress::kDone) return progress;
  scans_.pop_front();
  return Snapshot::Progress::kGoesOn;
}

Result<Snapshot::Progress> StepDump::TakeDue(std::deque<Snapshot::Record>* records) {
  constexpr size_t kMostRecords = 16;
  constexpr size_t kMostBytes = 64 << 10;
  if (!changed_->is_whole()) return Error(ErrorCode::kBusy, "too many keys have changed meanwhile");
  Replica& replica = context_->replica;
  for (size_t bytes = 0; records->size() < kMostRecords && bytes < kMostBytes;) {
    Position position;
    UnsentKeys::Change* const change = changed_->NextDue(&position);
    has_due_ = change != nullptr;
    if (!has_due_) break;
    StoredVersion version;
    if (change->at_cut) {
      version.object = *change->at_cut;
    } else if (replica.IsCold(position, Reach::kAll) && !ticket_.IsReady(replica.disk_reads(), [&] {
                 return std::vector{Stretch::Of(position, Reach::kAll)};
               })) {
      return Snapshot::Progress::kWaitsForDisk;
    } else if (auto loaded = replica.Load({position, change->key.db, change->key.bytes}, &version);
               !loaded) {
      return std::unexpected(std::move(loaded.error()));
    }
    bytes += ByteSize(version.object);
    records->push_back({change->key, std::move(version.object)});
    changed_->PassDue(position);
  }
  return Snapshot::Progress::kGoesOn;
}

bool StepDump::WriteBefore(Snapshot::Record* record, bool may_pause, SpendWork spend) {
  auto& [key, object] = *record;
  if (key.db >= kSelectableDatabases) {
    if (key.db != kLibrariesDb) return false;
    if (key.bytes == kLibrariesKey) writer()->WriteCommand(0, {"FUNCTION", "FLUSH"});
    if (key.bytes == kIndexesKey) writer()->WriteNote(kRdbRenewedAux, kRdbIndexAux);
    return true;
  }
  const View view = ViewOf(key.db);
  UniteSiblings(&object, view);
  if (!IsAlive(object, view)) {
    const uint64_t latest = object.LatestTime();
    // The follower gets the flush itself.
    if (latest == 0 || latest >= view.flushed_before)
      writer()->WriteCommand(key.db, {"DEL", key.bytes});
    return false;
  }
  if (!may_pause || wants_whole_) return true;
  const Object* const before = changed_->Before(context_->Locate(key.db, key.bytes).position);
  if (before == nullptr) return true;
  // A copy, because the list may forget its own during a pause.
  Object old = *before;
  UniteSiblings(&old, view);
  const std::optional<Edits> edits = FindEdits(key.bytes, &old, &object, view, spend);
  if (!edits) return true;
  for (const Edits::value_type& words : *edits) {
    writer()->WriteCommand(key.db, std::vector<std::string_view>(words.begin(), words.end()));
    spend(kReadElementWork + words.back().size());
  }
  return false;
}

}  // namespace cartwheel
