#include "cluster/shared/key_holds.h"

#include "base/check.h"
#include "base/sort.h"

namespace cartwheel {

void KeyHolds::Hold(std::span<const uint16_t> slots, const std::vector<Position>* places) {
  by_slot_.resize(kSlotCount);
  for (const uint16_t slot : slots) CHECK(std::exchange(by_slot_[slot], places) == nullptr);
  ++holds_;
}

void KeyHolds::Release(std::span<const uint16_t> slots) {
  for (const uint16_t slot : slots) CHECK(std::exchange(by_slot_[slot], nullptr) != nullptr);
  --holds_;
  ++releases_;
}

void KeyHolds::Promise(std::span<const Position> places) {
  promised_.insert(places.begin(), places.end());
}

void KeyHolds::EndPromise(std::span<const Position> places) {
  for (const Position& place : places) promised_.erase(place);
  ++releases_;
}

void KeyHolds::Reserve(NodeId home, uint16_t slot, std::span<const Position> places,
                       int64_t until_us, bool is_claim) {
  if (!MayReserve()) return;
  reservations_.push_back({home, slot, {places.begin(), places.end()}, until_us, is_claim});
  Sort(&reservations_.back().places);
}

bool KeyHolds::IsClaimedAgainst(NodeId home, const Position& place) const {
  return std::ranges::any_of(reservations_, [&](const Reservation& one) {
    return one.is_claim && one.home != home && one.Has(place);
  });
}

void KeyHolds::NoteVoided(std::span<const Position> places, int64_t mono_us) {
  constexpr size_t kMostVoided = 4096;
  for (const Position& place : places) voided_.emplace_back(place, mono_us);
  while (voided_.size() > kMostVoided) voided_.pop_front();
}

bool KeyHolds::WasVoidedSince(const Position& place, int64_t mono_us) const {
  for (auto at = voided_.rbegin(); at != voided_.rend() && at->second >= mono_us; ++at) {
    if (at->first == place) return true;
  }
  return false;
}

bool KeyHolds::IsReserved(const Position& place) const {
  return std::ranges::any_of(reservations_, [&](const Reservation& one) { return one.Has(place); });
}

void KeyHolds::EndReservations(NodeId home, uint16_t slot, int64_t due_us) {
  releases_ += std::erase_if(reservations_, [=](const Reservation& reservation) {
    return (reservation.home == home && reservation.slot == slot) || reservation.until_us <= due_us;
  });
}

}  // namespace cartwheel
