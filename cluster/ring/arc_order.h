// The order of the arcs on the circle, as far as zones decide it (`placement arcs`). It knows
// nothing of partitions.
//
// A walk that starts at an arc goes on until it has met n zones, or all that exist. The *crowding*
// of an order counts the steps that these walks take beyond n arcs. Without crowding, the replicas
// of each arc are n neighbours.
#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

#include "cluster/ring/placement.h"

namespace cartwheel {

// Indexes of seats, clockwise.
using ArcOrder = std::vector<uint32_t>;

class ArcZones {
 public:
  ArcZones(const std::vector<Seat>& seats, uint8_t n);

  // Zones are numbered from 0.
  uint32_t ZoneOf(uint32_t seat) const { return zones_[seat]; }
  uint32_t count() const { return static_cast<uint32_t>(sizes_.size()); }
  bool HaveEqualSizes() const;

  // All seats, with those of each zone at even distances.
  ArcOrder Mixed() const;
  // Puts the seat into each gap, or into 64 gaps of a longer order.
  std::vector<ArcOrder> WithSeat(const ArcOrder& order, uint32_t seat) const;
  // Keeps the least crowded orders, and moves single seats while that lowers the crowding.
  // Returns 1 to 64 orders that are equally good.
  std::vector<ArcOrder> Uncrowded(const std::vector<ArcOrder>& orders) const;

 private:
  std::vector<size_t> ExtraSteps(const ArcOrder& order) const;
  std::vector<size_t> PlacesToTry(const ArcOrder& order) const;

  size_t n_;
  std::vector<uint32_t> zones_;  // by seat
  std::vector<uint32_t> sizes_;  // by zone
};

}  // namespace cartwheel
