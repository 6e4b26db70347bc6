// Placement: assigns an owner to each partition (Dynamo, section 6.2, strategies 1 and 3). These
// pure functions know nothing of motion, data or liveness.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "cluster/api/types.h"

namespace cartwheel {

// The value of the option `placement`.
std::string_view PlacementName(PlacementStrategy strategy);

// A member that takes part in a placement.
struct Seat {
  NodeId id = 0;
  std::string zone = "default";
  uint32_t weight_thousandths = 1000;

  bool operator==(const Seat&) const = default;
};

// The owner of each partition, and the number of replicas.
struct Placement {
  uint8_t n = 3;
  std::vector<Seat> seats;       // by id
  std::vector<uint32_t> owners;  // for each partition, an index into seats
  bool has_arcs = false;         // kArcs has made it, so HasOneArcEach holds

  bool empty() const { return owners.empty(); }
  NodeId OwnerOf(uint32_t partition) const { return seats[owners[partition]].id; }
  bool operator==(const Placement&) const = default;
};

struct PlacementRule {
  PlacementStrategy strategy = PlacementStrategy::kEqual;
  uint32_t partitions = 256;
  uint32_t tokens = 1;  // of a seat that weighs 1000
  uint8_t n = 3;
};

// Places `seats`, which must be sorted by id and not empty. `present` is the result of the last
// change, and `serving` is the one that serves. In a settled ring they are equal. In a new ring,
// `present` has no owners.
//
// kEqual: every seat owns its share by weight. Where possible, any n neighbouring partitions have
// distinct nodes and zones. As few partitions as possible move from `present`. A partition of a
// removed seat returns to its owner in `serving`, if that seat has room. With at most n seats, more
// owners change, to prepare the circle for later members. That moves no data, because every seat
// holds everything.
//
// kTokens: a partition belongs to the first token at or after it, clockwise. The result depends
// only on the seats.
//
// kArcs: every seat owns one run of partitions, whatever its weight. The runs have equal lengths,
// unless exactly n zones differ in size. Members keep their order, unless their zones forbid it.
Placement Place(const PlacementRule& rule, std::vector<Seat> seats, const Placement& present,
                const Placement& serving);

// The strategies of Place. They return the owners as indexes into `seats`.
std::vector<uint32_t> PlaceEqually(const PlacementRule& rule, const std::vector<Seat>& seats,
                                   const Placement& present, const Placement& serving);
std::vector<uint32_t> PlaceByTokens(const PlacementRule& rule, const std::vector<Seat>& seats);
std::vector<uint32_t> PlaceInArcs(const PlacementRule& rule, const std::vector<Seat>& seats,
                                  const Placement& present, const Placement& serving);

// Whether each seat owns exactly one run of partitions. A run may wrap around.
bool HasOneArcEach(const Placement& placement);

}  // namespace cartwheel
