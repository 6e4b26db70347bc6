#include "cluster/cache/key_listing.h"

#include <algorithm>
#include <string>

#include "base/coding.h"

namespace cartwheel {

void KeyListing::Ask(const NodeStep& step) {
  if (IsListed() || keys_.size() >= kPageKeys) return;
  if (request_ != 0 && step.now.mono_us < again_us_) return;
  if (++tries_ > kMostTries) return;
  // A repeated question keeps its id, so a late answer still counts.
  if (request_ == 0) request_ = context_->NewOperation();
  again_us_ = step.now.mono_us + context_->timeouts.ReplicaUs();
  if (!knows_databases_) {
    return step.Request(
        peer_, CountRequest{.request = request_, .epoch = context_->epoch(), .partitions = {}});
  }
  step.Request(peer_, ScanRequest{.request = request_,
                                  .epoch = context_->epoch(),
                                  .db = databases_.front(),
                                  .cursor = cursor_,
                                  .last_slot = runs_[run_].last,
                                  .count = kPageKeys,
                                  .lean = true});
}

bool KeyListing::OnResponse(NodeId from, const CountResponse& response) {
  if (!Awaits(from, response.request) || knows_databases_) return false;
  knows_databases_ = true;
  Reader in(response.counts);
  for (uint64_t left = in.Varint(); left > 0 && in.ok(); --left) {
    const uint64_t db = in.Varint();
    if (db < kSelectableDatabases) databases_.push_back(static_cast<uint32_t>(db));
  }
  // A peer that gives no list may use any database.
  if (!in.ok()) {
    databases_.clear();
    const uint32_t all = context_->options.programs.databases;
    for (uint32_t db = 0; db < all; ++db) databases_.push_back(db);
  }
  GoOnAt(0);
  return true;
}

bool KeyListing::OnResponse(NodeId from, const ScanResponse& response) {
  if (!Awaits(from, response.request) || !knows_databases_) return false;
  // A peer that knows a later placement may have dropped the keys.
  if (response.failed || response.placement > context_->placement()) return true;
  if (response.next <= cursor_ || response.next > CursorAfterSlot(runs_[run_].last)) {
    ++context_->counters.messages_bad;
    return true;
  }
  for (const ScanResponse::Entry& entry : response.entries) {
    if (IsWanted(entry)) keys_.push_back({databases_.front(), std::string(entry.key)});
  }
  GoOnAt(response.next);
  return true;
}

bool KeyListing::IsWanted(const ScanResponse::Entry& entry) const {
  if (entry.type == KeyType::kNone || entry.key.size() > kMaxKeyBytes) return false;
  Replica& replica = context_->replica;
  const KeyRef key = context_->Locate(databases_.front(), entry.key);
  if (!context_->Holds(key.position.slot, context_->self())) return false;
  if (replica.Head(key).value_or(VersionHead{}).hash != 0) return false;
  // Repair and transfer bring the keys that must stay. The entry of a collection has no expiry.
  if (replica.evicts() == Evicts::kAll || entry.type != KeyType::kString) return true;
  const auto object = DecodeObject(entry.object);
  return object && replica.MayEvict(key.db, *object);
}

void KeyListing::GoOnAt(uint64_t cursor) {
  request_ = 0;
  tries_ = 0;
  if (cursor == CursorAfterSlot(runs_[run_].last) && ++run_ == runs_.size()) {
    databases_.pop_front();
    run_ = 0;
    cursor = 0;
  }
  cursor_ = std::max(cursor, CursorOfSlot(runs_[run_].first));
}

std::optional<Key> KeyListing::Take() {
  if (keys_.empty()) return std::nullopt;
  Key key = std::move(keys_.front());
  keys_.pop_front();
  return key;
}

}  // namespace cartwheel
