#include "cluster/changes/unsent_keys.h"

#include <algorithm>
#include <utility>

namespace cartwheel {
namespace {

// A smaller key goes whole.
constexpr size_t kLeastComparedBytes = 16 << 10;

// A large collection shares its blocks with the stored version.
size_t HeldBytesOf(const Boxed<Object>& object) {
  if (!object) return 0;
  const size_t bytes = ByteSize(*object);
  return sizeof(Object) + (object->elements ? std::min(bytes, kLeastComparedBytes) : bytes);
}

}  // namespace

bool UnsentKeys::IsWatched(const KeyRef& key) const {
  const uint32_t partition = context_->ring->PartitionOf(key.position.slot);
  return key.hint_for == 0 && partition < watched_.size() && watched_[partition] &&
         (key.db < kSelectableDatabases || key.db == kLibrariesDb);
}

bool UnsentKeys::IsKnown(uint16_t slot) const {
  const uint32_t partition = context_->ring->PartitionOf(slot);
  return partition < known_.size() && known_[partition];
}

Boxed<Object> UnsentKeys::Loaded(const KeyRef& key) {
  StoredVersion version;
  if (!context_->replica.Load(key, &version)) return {};
  return std::move(version.object);
}

void UnsentKeys::BeforeWrite(const KeyRef& key) {
  if (!IsWatched(key)) return;
  const auto [at, is_new] = noted_.try_emplace(key.position);
  if (!is_new) return;
  Change& change = at->second;
  change.key = {key.db, std::string(key.bytes)};
  if (context_->replica.CollectionBytes(key) > kLeastComparedBytes) change.before = Loaded(key);
  noted_bytes_ += 2 * sizeof(*at) + key.bytes.size() + HeldBytesOf(change.before);
  if (const auto due = passed_ < key.position ? due_.find(key.position) : due_.end();
      due != due_.end()) {
    due->second.at_cut = change.before ? change.before : Loaded(key);
    if (!due->second.at_cut) return Forget();
    due_bytes_ += HeldBytesOf(due->second.at_cut);
  }
  if (noted_bytes_ + due_bytes_ > context_->options.budgets.UnsentKeys()) Forget();
}

void UnsentKeys::Forget() {
  after_ = cut_ = 0;
  watched_.clear();
  known_.clear();
  noted_.clear();
  due_.clear();
  noted_bytes_ = due_bytes_ = 0;
}

void UnsentKeys::TurnTo(uint64_t cut) {
  if (cut != 0 && cut == cut_) {
    known_ = watched_;
    latest_given_ = latest_at_cut_;
  } else if (cut != 0 && cut == after_) {
    for (auto& [position, change] : due_) {
      due_bytes_ -= HeldBytesOf(std::exchange(change.at_cut, {}));
      noted_.insert_or_assign(position, std::move(change));
    }
    noted_bytes_ += due_bytes_;
  } else {
    Forget();
  }
  after_ = cut;
  cut_ = 0;
  due_.clear();
  due_bytes_ = 0;
}

std::vector<uint32_t> UnsentKeys::Cut(uint64_t cut, std::vector<bool> partitions) {
  CHECK(due_.empty());
  cut_ = cut;
  latest_at_cut_ = context_->clock.last();
  due_.swap(noted_);
  due_bytes_ = std::exchange(noted_bytes_, 0);
  passed_.reset();
  watched_ = std::move(partitions);
  known_.resize(watched_.size());
  std::vector<uint32_t> unknown;
  for (uint32_t partition = 0; partition < watched_.size(); ++partition) {
    if (watched_[partition] && !known_[partition]) unknown.push_back(partition);
    known_[partition] = known_[partition] && watched_[partition];
  }
  return unknown;
}

UnsentKeys::Change* UnsentKeys::NextDue(Position* position) {
  for (auto at = passed_ ? due_.upper_bound(*passed_) : due_.begin(); at != due_.end(); ++at) {
    if (!IsKnown(at->first.slot)) continue;
    *position = at->first;
    return &at->second;
  }
  passed_ = kLastPosition;
  return nullptr;
}

const Object* UnsentKeys::Before(const Position& position) const {
  const auto at = due_.find(position);
  return at != due_.end() && at->second.before && IsKnown(position.slot) ? &*at->second.before
                                                                         : nullptr;
}

void UnsentKeys::DropVersions() {
  for (auto& [position, change] : noted_)
    noted_bytes_ -= HeldBytesOf(std::exchange(change.before, {}));
  for (auto& [position, change] : due_) due_bytes_ -= HeldBytesOf(std::exchange(change.before, {}));
}

}  // namespace cartwheel
