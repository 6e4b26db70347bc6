// KeyHolds says which keys a plain write must leave alone for a moment (docs/internals/votes.md).
//
// - A key is *held* while the peers vote on a round of this node that has used it.
// - A key is *reserved* while a peer's round, which this node has refused, tries again.
// - A *claim* is a reservation that also keeps other homes' rounds off the key.
// - A key is *promised* while this node keeps a write of it for an open transaction, or only its
//   version. It then counts as held, also against this node's own rounds.
//
// It sends nothing. Messages wait in Waits, and this node's own operations in a list here.
#pragma once

#include <absl/container/flat_hash_set.h>

#include <algorithm>
#include <cstdint>
#include <deque>
#include <span>
#include <utility>
#include <vector>

#include "cluster/api/types.h"
#include "storage/position.h"

namespace cartwheel {

class KeyHolds {
 public:
  // The places lie in these slots, which have no other hold. They must last until Release.
  void Hold(std::span<const uint16_t> slots, const std::vector<Position>* places);
  void Release(std::span<const uint16_t> slots);
  // `slot` names the round. The home's next message with that slot ends the reservation.
  void Reserve(NodeId home, uint16_t slot, std::span<const Position> places, int64_t until_us,
               bool is_claim);
  bool MayReserve() const { return reservations_.size() < kMostReservations; }
  bool IsClaimedAgainst(NodeId home, const Position& place) const;
  void EndReservation(NodeId home, uint16_t slot) {
    if (!reservations_.empty()) EndReservations(home, slot, 0);
  }

  void Promise(std::span<const Position> places);
  void EndPromise(std::span<const Position> places);
  bool IsPromised(const Position& place) const {
    return !promised_.empty() && promised_.contains(place);
  }
  bool has_promises() const { return !promised_.empty(); }

  bool IsHeld(const Position& place) const {
    if (IsPromised(place)) return true;
    if (holds_ == 0 || place.slot >= kSlotCount) return false;
    const std::vector<Position>* const places = by_slot_[place.slot];
    return places != nullptr && std::ranges::find(*places, place) != places->end();
  }
  bool Delays(const Position& place) const {
    return IsHeld(place) || (!reservations_.empty() && IsReserved(place));
  }
  // It grows whenever keys become free.
  uint64_t releases() const { return releases_; }

  void AddWaiter(uint64_t operation) { waiters_.push_back(operation); }
  // Returns all waiters, if keys have become free since the last call.
  std::vector<uint64_t> TakeWaiters() {
    const bool has_news = std::exchange(told_releases_, releases_) != releases_;
    return has_news ? std::exchange(waiters_, {}) : std::vector<uint64_t>();
  }
  bool has_waiters() const { return !waiters_.empty(); }

  // A read may have seen the round that this node has just taken back.
  void NoteVoided(std::span<const Position> places, int64_t mono_us);
  bool WasVoidedSince(const Position& place, int64_t mono_us) const;

  // A hold has ended, although a peer may have stored its round.
  void NoteAbandoned() { has_abandoned_ = true; }
  bool TakeAbandoned() { return std::exchange(has_abandoned_, false); }

  void Tick(int64_t mono_us) { EndReservations(0, 0, mono_us); }
  int64_t NextDeadline() const {
    return reservations_.empty() ? INT64_MAX : reservations_.front().until_us;
  }

 private:
  static constexpr size_t kMostReservations = 1024;

  struct Reservation {
    bool Has(const Position& place) const {
      return std::binary_search(places.begin(), places.end(), place);
    }

    NodeId home;
    uint16_t slot;
    std::vector<Position> places;  // sorted
    int64_t until_us;
    bool is_claim;
  };

  bool IsReserved(const Position& place) const;
  void EndReservations(NodeId home, uint16_t slot, int64_t due_us);

  std::vector<const std::vector<Position>*> by_slot_;
  size_t holds_ = 0;
  absl::flat_hash_set<Position, HashPosition> promised_;
  std::vector<Reservation> reservations_;            // the oldest first
  std::deque<std::pair<Position, int64_t>> voided_;  // the latest ones
  std::vector<uint64_t> waiters_;
  uint64_t releases_ = 0;
  uint64_t told_releases_ = 0;
  bool has_abandoned_ = false;
};

}  // namespace cartwheel
