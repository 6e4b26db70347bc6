#include "cluster/ring/placement.h"

#include <algorithm>
#include <utility>

#include "base/check.h"
#include "cluster/ring/arc_order.h"

namespace cartwheel {
namespace {

// Arcs are equal shares already, so PlaceEqually would keep them. This places the seats as if they
// had joined a new ring, a few at a time.
std::vector<uint32_t> PlaceEquallyAnew(const PlacementRule& rule, const std::vector<Seat>& seats) {
  Placement grown;
  std::vector<Seat> joined;
  for (const uint32_t seat : ArcZones(seats, rule.n).Mixed()) {
    joined.insert(std::ranges::lower_bound(joined, seats[seat].id, {}, &Seat::id), seats[seat]);
    if (joined.size() < std::min(seats.size(), grown.seats.size() * 5 / 4)) continue;
    grown = {rule.n, joined, PlaceEqually(rule, joined, grown, grown)};
  }
  return std::move(grown.owners);
}

std::vector<uint32_t> OwnersByRule(const PlacementRule& rule, const std::vector<Seat>& seats,
                                   const Placement& present, const Placement& serving) {
  if (rule.strategy == PlacementStrategy::kTokens) return PlaceByTokens(rule, seats);
  if (rule.strategy == PlacementStrategy::kArcs) return PlaceInArcs(rule, seats, present, serving);
  if (present.has_arcs && serving.has_arcs) return PlaceEquallyAnew(rule, seats);
  return PlaceEqually(rule, seats, present.has_arcs ? serving : present,
                      serving.has_arcs ? present : serving);
}

}  // namespace

std::string_view PlacementName(PlacementStrategy strategy) {
  if (strategy == PlacementStrategy::kArcs) return "arcs";
  return strategy == PlacementStrategy::kEqual ? "equal" : "tokens";
}

Placement Place(const PlacementRule& rule, std::vector<Seat> seats, const Placement& present,
                const Placement& serving) {
  CHECK(!seats.empty());
  Placement placement;
  placement.n = rule.n;
  placement.owners = OwnersByRule(rule, seats, present, serving);
  placement.seats = std::move(seats);
  placement.has_arcs = rule.strategy == PlacementStrategy::kArcs;
  CHECK(!placement.has_arcs || HasOneArcEach(placement));
  return placement;
}

}  // namespace cartwheel
