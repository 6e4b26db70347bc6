#include "cluster/replica/snapshot.h"

#include <algorithm>
#include <utility>

#include "base/memory_budgets.h"

namespace cartwheel {
namespace {

constexpr size_t kTakenRecords = 16;
constexpr size_t kTakenBytes = 64 << 10;
constexpr uint32_t kReadAheadRecords = 16384;
constexpr size_t kReadAheadBytes = 2 << 20;

// A large collection shares its blocks with the stored version.
size_t KeptBytesOf(const Snapshot::Record& record) {
  const size_t bytes = ByteSize(record.object);
  return sizeof(record) + record.key.bytes.size() +
         (record.object.elements ? std::min(bytes, kTakenBytes) : bytes);
}

std::unexpected<Status> LostRecord() {
  return Error(ErrorCode::kDamaged, "a record was damaged or has moved away");
}

}  // namespace

Snapshot::Snapshot(Replica* replica, uint16_t first_slot, uint16_t last_slot,
                   std::optional<uint64_t> since)
    : replica_(replica), last_{last_slot, UINT64_MAX, UINT64_MAX}, since_(since) {
  if (replica_->sums().SumOfSlots(first_slot, last_slot + 1U) != 0) next_ = {first_slot, 0, 0};
  replica_->snapshots_.push_back(this);
}

Snapshot::~Snapshot() { std::erase(replica_->snapshots_, this); }

bool Snapshot::IsAhead(const Position& position) const {
  return next_ && !failure_ && *next_ <= position && position <= last_ &&
         !written_.contains(position);
}

[[gnu::noinline]] void Snapshot::BeforeWrite(const KeyRef& key) {
  if (!IsAhead(key.place())) return;
  written_.insert(key.position);
  StoredVersion version;
  if (auto loaded = replica_->Load(key, &version); !loaded) {
    failure_ = std::move(loaded.error());
  } else if (since_ ? version.hash != 0 && version.object.LatestTime() >= *since_
                    : HoldsValue(version.object)) {
    kept_.push_back({{key.db, std::string(key.bytes)}, std::move(version.object)});
    kept_bytes_ += KeptBytesOf(kept_.back());
  }
  size_t bytes = 0;
  for (const Snapshot* const each : replica_->snapshots_)
    bytes += each->kept_bytes_ + each->written_.size() * sizeof(Position);
  if (bytes > kMostSnapshotBytes) {
    failure_ = Status{ErrorCode::kFull, "clients have changed over 1 GiB that was not yet written"};
  }
  if (!failure_) return;
  kept_.clear();
  kept_bytes_ = 0;
  written_.clear();
}

void Snapshot::OnLost(const Position& position) {
  if (IsAhead(position)) failure_ = LostRecord().error();
}

Result<Snapshot::Progress> Snapshot::Take(std::deque<Record>* records) {
  if (failure_) return std::unexpected(*failure_);
  if (!kept_.empty()) {
    kept_bytes_ -= KeptBytesOf(kept_.front());
    records->push_back(std::move(kept_.front()));
    kept_.pop_front();
    return Progress::kGoesOn;
  }
  if (!next_) return Progress::kDone;
  return IsInMemory() ? WalkOn(records) : Progress::kWaitsForDisk;
}

bool Snapshot::IsInMemory() {
  if (!replica_->MayBeCold() || (read_records_ > 0 && read_bytes_ > 0)) return true;
  const auto ahead = [this] {
    return std::vector<Stretch>{{.first = *next_,
                                 .last = last_,
                                 .most_records = kReadAheadRecords,
                                 .most_bytes = kReadAheadBytes,
                                 .reach = Reach::kAll}};
  };
  if (!ticket_.IsReady(replica_->disk_reads(), ahead)) return false;
  read_records_ = kReadAheadRecords;
  read_bytes_ = kReadAheadBytes;
  return true;
}

Result<Snapshot::Progress> Snapshot::WalkOn(std::deque<Record>* records) {
  size_t count = 0;
  size_t bytes = 0;
  bool is_intact = true;
  std::optional<Key> to_load;
  const auto visit = [&](const Position& position, ScannedRecord& met) {
    if (count == kTakenRecords || bytes >= kTakenBytes) return false;
    ++count;
    bytes += met.ByteSize();
    if (written_.erase(position) != 0) return true;
    const auto& head = met.Head();
    is_intact = head.has_value();
    if (!is_intact || !(since_ || met.LeafShare().has_value)) return is_intact;
    if (const Object* const outline = since_ ? met.Outline() : nullptr;
        outline != nullptr && outline->LatestTime() < *since_)
      return true;
    Key key{head->db, std::string(head->key)};
    // Only Load shares a large value, and knows the stale versions of a cache.
    if (met.open() != nullptr || met.ByteSize() >= kTakenBytes || replica_->is_cache()) {
      to_load = std::move(key);
      return false;
    }
    Record& record = records->emplace_back();
    record.key = std::move(key);
    const auto whole = met.Whole();
    is_intact = whole && DecodeIntactObject(whole->object, &record.object);
    return is_intact;
  };
  WalkBudget unlimited;
  const auto stop = replica_->Walk(*next_, last_, &unlimited, visit);
  if (!stop) return std::unexpected(stop.error());
  next_ = *stop;
  if (!is_intact) {
    replica_->SetAside(*next_);
    return LostRecord();
  }
  read_records_ -= std::min(read_records_, count);
  read_bytes_ -= std::min(read_bytes_, bytes);
  return to_load ? TakeLoaded(*next_, *std::move(to_load), records) : Progress::kGoesOn;
}

Result<Snapshot::Progress> Snapshot::TakeLoaded(const Position& position, Key&& key,
                                                std::deque<Record>* records) {
  const KeyRef ref{position, key.db, key.bytes};
  const auto head = replica_->Head(ref);
  if (head && head->record_bytes > DiskReads::kLargeValueBytes) {
    DiskReads* const disk = replica_->disk_reads();
    read_bytes_ = 1;
    if (disk != nullptr && !disk->Prepare(position)) return Progress::kWaitsForDisk;
  }
  StoredVersion version;
  if (auto loaded = replica_->Load(ref, &version); !loaded) return std::unexpected(loaded.error());
  written_.insert(position);
  records->push_back({std::move(key), std::move(version.object)});
  return Progress::kGoesOn;
}

}  // namespace cartwheel
