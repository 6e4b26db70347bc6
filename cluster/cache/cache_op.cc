#include "cluster/cache/cache_op.h"

#include <algorithm>
#include <utility>

#include "base/coding.h"
#include "cluster/replica/ends.h"

namespace cartwheel {

void CacheOp::BeginReading(size_t keys, size_t needed, const Now& now) {
  floors_.clear();
  floors_.resize(keys);
  offered_.clear();
  needed_ = needed;
  began_ms_ = now.wall_ms;
  raises_ = context_->replica.floors()->raises();
}

void CacheOp::AddFloors(std::string_view floors) {
  Reader in(floors);
  // A peer that evicts nothing sends no floors. They then read as 0.
  for (auto& of_key : floors_) of_key.push_back(in.Varint());
}

bool CacheOp::HasVouchers(size_t key, uint64_t time) const {
  CHECK(key < floors_.size());
  const auto vouches = [time](uint64_t floor) { return floor <= time; };
  return static_cast<size_t>(std::ranges::count_if(floors_[key], vouches)) >= needed_;
}

bool CacheOp::IsDecided() const {
  for (size_t key = 0; key < floors_.size(); ++key) {
    if (!HasVouchers(key, 0)) return false;
  }
  return true;
}

bool CacheOp::MayReturn(size_t key, uint32_t db, const Object& version) const {
  return !context_->replica.MayEvict(db, version) || HasVouchers(key, version.LatestTime());
}

void CacheOp::BringBack(const KeyRef& key, const Object& version, const Now& now) const {
  Replica& replica = context_->replica;
  if (AllFlushed(version, context_->ViewOf(key.db, now).flushed_before)) return;
  const uint64_t time = version.LatestTime();
  Floors* const floors = replica.floors();
  // A write that this node has dropped may still be on its way to the other replicas.
  const uint64_t dropped = floors->LatestDropped(key.position);
  const bool has_seen_all =
      !floors->WasRaisedAfter(key.position, raises_) &&
      (time >= dropped || began_ms_ > HybridClock::ToWall(dropped) + context_->timeouts.SettleMs());
  if (has_seen_all || time >= floors->At(key.position)) {
    CODE_PROBE_IF(context_, "cache/evicted-version-brought-back", time < floors->At(key.position));
    if (replica.BringBack(key, version) && has_seen_all) floors->NoteConfirmed(key.position);
  }
  // This node may hold an earlier version.
  (void)context_->local_writes.Merge(key, Object(version), now);
}

void CacheOp::Offer(size_t key, Object&& version) {
  const auto [offer, is_first] = offered_.try_emplace(key, Object());
  std::optional<Object>& latest = offer->second;
  if (!latest) return;
  if (version.LatestTime() >= latest->LatestTime()) std::swap(*latest, version);
  if (!is_first && Undoes(*latest, version)) latest.reset();
}

bool CacheOp::NeedsNewAnswers(std::span<const Position> places) {
  constexpr int kMostRepeats = 4;
  const bool has_news = std::ranges::any_of(offered_, [&](const auto& offer) {
    return context_->replica.floors()->WasRaisedAfter(places[offer.first], raises_);
  });
  if (!has_news || repeats_ == kMostRepeats) return false;
  CODE_PROBE(context_, "cache/round-asks-again");
  ++repeats_;
  return true;
}

std::optional<Object> CacheOp::TakeVouched(size_t number, uint32_t db) {
  auto offer = offered_.extract(number);
  if (!offer || !offer.mapped() || !MayReturn(number, db, *offer.mapped())) return std::nullopt;
  return std::move(offer.mapped());
}

void CacheOp::TakeOffer(size_t number, const KeyRef& key, StoredVersion* version) {
  std::optional<Object> offer = TakeVouched(number, key.db);
  if (!offer) return;
  CODE_PROBE(context_, "cache/fallback-runs-on-offer");
  version->object = *std::move(offer);
  version->hash = VersionHash(key.position, version->object);
  version->mark =
      context_->replica.fallback_marks().MarkOver(key.position, version->object.context);
}

bool CacheOp::Decide(size_t number, const KeyRef& key, const Now& now) {
  const bool is_holder = context_->Holds(key.position.slot, context_->self());
  if (const auto offer = is_holder ? TakeVouched(number, key.db) : std::nullopt)
    BringBack(key, *offer, now);
  // A fallback has at most a left-over, which no write reaches.
  if (is_holder && HasVouchers(number, 0)) return false;
  Replica& replica = context_->replica;
  StoredVersion own;
  if (!replica.Load(key, &own, {.all = true}) || own.hash == 0) return false;
  if (is_holder ? MayReturn(number, key.db, own.object) : !replica.MayEvict(key.db, own.object)) {
    return false;
  }
  CODE_PROBE(context_, "cache/copy-without-vouchers-dropped");
  replica.Evict(key.position);
  return true;
}

void CacheOp::NoteWritten(const Position& position, uint64_t time) {
  written_.push_back({position, time});
  written_time_ = std::max(written_time_, time);
}

bool CacheOp::IsOverdue(const Now& now) {
  // The last quarter is a margin for clocks that differ.
  const int64_t most_ms = context_->timeouts.SettleMs() * 3 / 4;
  overdue_ = now.wall_ms - HybridClock::ToWall(written_time_) > most_ms;
  CODE_PROBE_IF(context_, "cache/write-overdue", overdue_);
  return overdue_;
}

void CacheOp::EndWriting(const std::function<bool(NodeId)>& has_stored) const {
  Replica& replica = context_->replica;
  for (const auto& [position, time] : written_) {
    const uint32_t cell = Floors::CellOf(position);
    for (const NodeId node : context_->HoldersOf(position.slot)) {
      if (overdue_ || !has_stored(node)) replica.miss_notes()->Add(node, cell, time);
    }
  }
}

}  // namespace cartwheel
