// `placement arcs`: every seat owns one run of partitions (docs/internals/ring.md).
#include <algorithm>
#include <cstdint>
#include <cstdlib>
#include <set>
#include <string_view>
#include <utility>
#include <vector>

#include "base/check.h"
#include "cluster/ring/arc_order.h"
#include "cluster/ring/placement.h"

namespace cartwheel {
namespace {

// An arc begins after the last partition of the one before.
struct Arc {
  int64_t last = 0;
  uint32_t seat = 0;
};

// Sorted by `last`. No two have the same `last`, or the same seat. In a placement of another
// strategy, a seat may have several.
using Arcs = std::vector<Arc>;

Arcs ArcsOf(const Placement& placement) {
  const std::vector<uint32_t>& owners = placement.owners;
  Arcs arcs;
  for (uint32_t p = 0; p < owners.size(); ++p) {
    if (owners[p] != owners[(p + 1) % owners.size()]) arcs.push_back({p, owners[p]});
  }
  if (arcs.empty() && !owners.empty()) arcs.push_back({std::ssize(owners) - 1, owners.back()});
  return arcs;
}

ArcOrder OrderOfArcs(const Arcs& arcs) {
  ArcOrder order;
  for (const Arc& arc : arcs) order.push_back(arc.seat);
  return order;
}

// Calls `visit` with the index of each arc, and each of its replicas. This is the walk of Ring, at
// a cost that does not depend on the number of partitions.
void ForEachCopy(const Arcs& arcs, const ArcZones& zones, size_t n, const auto& visit) {
  ArcOrder firsts;  // of the next n zones
  ArcOrder nearest;
  for (size_t i = 2 * arcs.size(); i-- > 0;) {
    const uint32_t owner = arcs[i % arcs.size()].seat;
    std::erase_if(firsts, [&](uint32_t seat) { return zones.ZoneOf(seat) == zones.ZoneOf(owner); });
    std::erase(nearest, owner);
    for (ArcOrder* const met : {&firsts, &nearest}) {
      met->insert(met->begin(), owner);
      if (met->size() > n) met->pop_back();
    }
    if (i >= arcs.size()) continue;  // the first lap only prepares the walks that wrap around
    for (const uint32_t seat : firsts) visit(i, seat);
    size_t copies = firsts.size();
    for (const uint32_t seat : nearest) {
      if (std::ranges::count(firsts, seat) == 0 && copies++ < n) visit(i, seat);
    }
  }
}

// One change of members under way.
class ArcPlanner {
 public:
  ArcPlanner(const PlacementRule& rule, const std::vector<Seat>& seats)
      : seats_(seats),
        n_(rule.n),
        partitions_(rule.partitions),
        zones_(seats, rule.n),
        old_ends_(seats.size(), kNoEnd),
        held_(seats.size()) {}

  std::vector<uint32_t> Run(const Placement& present, const Placement& serving);

 private:
  static constexpr int64_t kNoEnd = -1;
  static constexpr uint32_t kGone = UINT32_MAX;

  uint32_t SeatOf(NodeId id) const {
    const auto at = std::ranges::lower_bound(seats_, id, {}, &Seat::id);
    return at != seats_.end() && at->id == id ? static_cast<uint32_t>(at - seats_.begin()) : kGone;
  }
  int64_t Wrapped(int64_t p) const { return (p % partitions_ + partitions_) % partitions_; }
  // That of the first arc may be negative.
  int64_t FirstOf(const Arcs& arcs, size_t i) const {
    return 1 + (i == 0 ? arcs.back().last - partitions_ : arcs[i - 1].last);
  }
  int64_t LengthOf(const Arcs& arcs, size_t i) const { return arcs[i].last + 1 - FirstOf(arcs, i); }

  void TakeOver(const Placement& present);
  void NoteHeld(const Placement& serving);
  int64_t CostOf(const Arcs& arcs) const;
  Arcs Spaced(const ArcOrder& order, Arcs fixed, int64_t shift) const;
  void TakeCheapest(const std::vector<ArcOrder>& orders, const Arcs& fixed = {});
  Arcs ArcsIn(uint32_t zone) const;
  void SpaceAll();
  void SpaceZone(uint32_t zone);
  ArcOrder ZonesInTurn() const;

  const std::vector<Seat>& seats_;
  uint8_t n_;
  int64_t partitions_;
  ArcZones zones_;
  Arcs arcs_;  // the plan so far
  std::vector<uint32_t> joiners_;
  std::set<std::string_view> changed_zones_;
  std::vector<int64_t> old_ends_;  // by seat
  // By seat, the sorted partitions that it serves. Each also stands one lap earlier, for FirstOf.
  std::vector<std::vector<int64_t>> held_;
};

// Members keep their arcs. A joiner takes that of a seat which has left its zone.
void ArcPlanner::TakeOver(const Placement& present) {
  for (uint32_t seat = 0; seat < seats_.size(); ++seat) {
    if (!std::ranges::binary_search(present.seats, seats_[seat].id, {}, &Seat::id))
      joiners_.push_back(seat);
  }
  for (const Arc& arc : ArcsOf(present)) {
    const Seat& was = present.seats[arc.seat];
    uint32_t seat = SeatOf(was.id);
    const auto heir = std::ranges::find_if(
        joiners_, [&](uint32_t joiner) { return seats_[joiner].zone == was.zone; });
    if (seat == kGone && heir != joiners_.end()) {
      seat = *heir;
      joiners_.erase(heir);
    }
    if (seat == kGone) {
      changed_zones_.insert(was.zone);
      continue;
    }
    if (seats_[seat].zone != was.zone) changed_zones_.insert({was.zone, seats_[seat].zone});
    arcs_.push_back({arc.last, seat});
  }
  for (const uint32_t joiner : joiners_) changed_zones_.insert(seats_[joiner].zone);
}

void ArcPlanner::NoteHeld(const Placement& serving) {
  const Arcs arcs = ArcsOf(serving);
  ForEachCopy(arcs, ArcZones(serving.seats, serving.n), serving.n, [&](size_t i, uint32_t holder) {
    const uint32_t seat = SeatOf(serving.seats[holder].id);
    if (seat == kGone) return;
    for (int64_t p = FirstOf(arcs, i); p <= arcs[i].last; ++p) {
      held_[seat].insert(held_[seat].end(), {Wrapped(p), Wrapped(p) - partitions_});
    }
    // Several changes in one motion turn the circle to where the data lies.
    if (serving.has_arcs && holder == arcs[i].seat) old_ends_[seat] = arcs[i].last;
  });
  for (std::vector<int64_t>& held : held_) std::ranges::sort(held);
}

// The copies that move, plus the longest arc for each seat.
int64_t ArcPlanner::CostOf(const Arcs& arcs) const {
  int64_t moved = 0;
  int64_t longest = 0;
  ForEachCopy(arcs, zones_, n_, [&](size_t i, uint32_t seat) {
    const int64_t kept = std::ranges::upper_bound(held_[seat], arcs[i].last) -
                         std::ranges::lower_bound(held_[seat], FirstOf(arcs, i));
    moved += LengthOf(arcs, i) - kept;
    longest = std::max(longest, LengthOf(arcs, i));
  });
  return moved + std::ssize(arcs) * longest;
}

// Adds the seats to `fixed`, with their ends at even distances. Turns them by the median distance
// to their old ends, plus `shift`.
Arcs ArcPlanner::Spaced(const ArcOrder& order, Arcs fixed, int64_t shift) const {
  const auto even = [&](size_t i) {
    return static_cast<int64_t>(i) * partitions_ / std::ssize(order);
  };
  std::vector<int64_t> turns;
  for (size_t i = 0; i < order.size(); ++i) {
    if (old_ends_[order[i]] == kNoEnd) continue;
    const int64_t turn = old_ends_[order[i]] - even(i);
    const int64_t lowest = (turns.empty() ? turn : turns.front()) - partitions_ / 2;
    turns.push_back(lowest + Wrapped(turn - lowest));
  }
  std::ranges::sort(turns);
  shift += turns.empty() ? -1 : turns[turns.size() / 2];
  std::vector<bool> is_end(static_cast<size_t>(partitions_));
  for (const Arc& arc : fixed) is_end[static_cast<size_t>(arc.last)] = true;
  for (size_t i = 0; i < order.size(); ++i) {
    int64_t last = Wrapped(even(i) + shift);
    while (is_end[static_cast<size_t>(last)]) last = Wrapped(last + 1);
    is_end[static_cast<size_t>(last)] = true;
    fixed.push_back({last, order[i]});
  }
  std::ranges::sort(fixed, {}, &Arc::last);
  return fixed;
}

// Between fixed ends, it also tries shifts of up to half an arc. A large ring tries fewer of them.
void ArcPlanner::TakeCheapest(const std::vector<ArcOrder>& orders, const Arcs& fixed) {
  constexpr int64_t kShiftsTimesSeats = 512;
  const int64_t reach = fixed.empty() ? 0 : partitions_ / std::ssize(seats_) / 2;
  const int64_t stride = 1 + reach * std::ssize(seats_) / kShiftsTimesSeats;
  int64_t least = INT64_MAX;
  for (const ArcOrder& order : orders) {
    for (int64_t shift = -(reach / stride) * stride; shift <= reach; shift += stride) {
      Arcs arcs = Spaced(order, fixed, shift);
      const int64_t cost = CostOf(arcs);
      if (cost >= least) continue;
      least = cost;
      arcs_ = std::move(arcs);
    }
  }
}

Arcs ArcPlanner::ArcsIn(uint32_t zone) const {
  Arcs arcs = arcs_;
  std::erase_if(arcs, [&](const Arc& arc) { return zones_.ZoneOf(arc.seat) != zone; });
  return arcs;
}

void ArcPlanner::SpaceAll() {
  if (joiners_.empty()) TakeCheapest(zones_.Uncrowded({OrderOfArcs(arcs_)}));
  for (const uint32_t joiner : joiners_) {
    TakeCheapest(zones_.Uncrowded(zones_.WithSeat(OrderOfArcs(arcs_), joiner)));
  }
}

// With exactly n zones, each holds one copy of everything. A seat then holds the partitions back to
// the previous end of its own zone, wherever the ends of the other zones lie.
void ArcPlanner::SpaceZone(uint32_t zone) {
  Arcs others = arcs_;
  std::erase_if(others, [&](const Arc& arc) { return zones_.ZoneOf(arc.seat) == zone; });
  const size_t count = arcs_.size();
  for (const uint32_t joiner : joiners_) {
    if (zones_.ZoneOf(joiner) != zone) continue;
    TakeCheapest(zones_.WithSeat(OrderOfArcs(ArcsIn(zone)), joiner), others);
  }
  if (arcs_.size() > count) return;
  const Arcs own = ArcsIn(zone);
  bool stays = !changed_zones_.contains(seats_[own.front().seat].zone);
  for (size_t i = 0; i < own.size(); ++i) {
    // An end may have given way to one of each other zone.
    stays = stays && std::abs(LengthOf(own, i) - partitions_ / std::ssize(own)) <= n_;
  }
  if (!stays) TakeCheapest({OrderOfArcs(own)}, others);
}

// The order of `arcs_`, mended so that n zones of equal size take turns.
ArcOrder ArcPlanner::ZonesInTurn() const {
  ArcOrder order(arcs_.size());
  std::vector<size_t> next(n_, SIZE_MAX);  // by zone
  size_t zones_met = 0;
  for (const Arc& arc : arcs_) {
    size_t& place = next[zones_.ZoneOf(arc.seat)];
    if (place == SIZE_MAX) place = zones_met++;
    order[std::exchange(place, place + n_)] = arc.seat;
  }
  return order;
}

std::vector<uint32_t> ArcPlanner::Run(const Placement& present, const Placement& serving) {
  if (present.has_arcs) {
    TakeOver(present);
  } else {
    arcs_ = Spaced(zones_.Mixed(), {}, 0);
    for (const Seat& seat : seats_) changed_zones_.insert(seat.zone);
  }
  if (!changed_zones_.empty() || present.n != n_) {
    for (const Arc& arc : arcs_) old_ends_[arc.seat] = arc.last;
    NoteHeld(serving);
    if (zones_.count() == n_) {
      for (uint32_t zone = 0; zone < n_; ++zone) SpaceZone(zone);
      if (zones_.HaveEqualSizes()) TakeCheapest({ZonesInTurn()});
    } else {
      SpaceAll();
    }
  }
  std::vector<uint32_t> owners;
  for (const Arc& arc : arcs_) owners.resize(static_cast<size_t>(arc.last) + 1, arc.seat);
  owners.resize(static_cast<size_t>(partitions_), arcs_.front().seat);
  return owners;
}

}  // namespace

bool HasOneArcEach(const Placement& placement) {
  ArcOrder order = OrderOfArcs(ArcsOf(placement));
  std::ranges::sort(order);
  return !order.empty() && order.size() == placement.seats.size() &&
         std::ranges::adjacent_find(order) == order.end();
}

std::vector<uint32_t> PlaceInArcs(const PlacementRule& rule, const std::vector<Seat>& seats,
                                  const Placement& present, const Placement& serving) {
  CHECK(seats.size() <= rule.partitions);
  // A change that is taken back moves nothing.
  if (serving.has_arcs && serving.seats == seats && serving.n == rule.n) return serving.owners;
  return ArcPlanner(rule, seats).Run(present.has_arcs ? present : serving, serving);
}

}  // namespace cartwheel
