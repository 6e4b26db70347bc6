// `placement equal`: every seat owns its share of equal partitions (Dynamo, section 6.2,
// strategy 3).
#include <algorithm>
#include <cstdint>
#include <numeric>
#include <utility>
#include <vector>

#include "base/check.h"
#include "cluster/ring/placement.h"
#include "cluster/ring/placement_circle.h"
#include "cluster/ring/placement_leveling.h"

namespace cartwheel {
namespace {

constexpr uint32_t kNoSeat = PlacementCircle::kNobody;

// Returns the shares by weight, in whole partitions. The largest remainders round up. Ties favour
// seats that can then keep a partition, and next newcomers. So a replacement gets the full share of
// the node that it replaces.
std::vector<uint32_t> Quotas(uint32_t partitions, const std::vector<Seat>& seats,
                             const std::vector<uint32_t>& held) {
  uint64_t total_weight = 0;
  for (const Seat& seat : seats) total_weight += seat.weight_thousandths;
  CHECK(total_weight > 0);  // DecodeState refuses a weight of 0
  std::vector<uint32_t> quotas;
  std::vector<uint64_t> remainders;
  for (const Seat& seat : seats) {
    const uint64_t weighted = uint64_t{partitions} * seat.weight_thousandths;
    quotas.push_back(static_cast<uint32_t>(weighted / total_weight));
    remainders.push_back(weighted % total_weight);
  }
  std::vector<uint32_t> order(seats.size());
  std::iota(order.begin(), order.end(), 0U);
  std::sort(order.begin(), order.end(), [&](uint32_t a, uint32_t b) {
    if (remainders[a] != remainders[b]) return remainders[a] > remainders[b];
    const bool a_keeps = held[a] > quotas[a];
    const bool b_keeps = held[b] > quotas[b];
    if (a_keeps != b_keeps) return a_keeps;
    return held[a] != held[b] ? held[a] < held[b] : a < b;
  });
  const uint32_t rest = partitions - std::accumulate(quotas.begin(), quotas.end(), 0U);
  for (uint32_t i = 0; i < rest; ++i) quotas[order[i]] += 1;
  if (partitions < seats.size()) return quotas;
  for (uint32_t& quota : quotas) {
    if (quota > 0) continue;
    *std::max_element(quotas.begin(), quotas.end()) -= 1;
    quota = 1;
  }
  return quotas;
}

// Maps each seat of `from` to its index in `to`, or to kNoSeat.
std::vector<uint32_t> Renumber(const std::vector<Seat>& from, const std::vector<Seat>& to) {
  std::vector<uint32_t> numbers;
  for (const Seat& seat : from) {
    const auto at = std::lower_bound(to.begin(), to.end(), seat.id,
                                     [](const Seat& s, NodeId id) { return s.id < id; });
    const bool stays = at != to.end() && at->id == seat.id;
    numbers.push_back(stays ? static_cast<uint32_t>(at - to.begin()) : kNoSeat);
  }
  return numbers;
}

// One change of members under way.
class Reseating {
 public:
  Reseating(const PlacementRule& rule, const std::vector<Seat>& seats, const Placement& present,
            const Placement& serving);

  std::vector<uint32_t> Run();

 private:
  std::vector<bool> TakeOver(const Placement& present, const Placement& serving);
  bool MayGive(uint32_t partition) const;
  void Give(uint32_t partition, uint32_t seat);
  // Among the seats that would crowd least, returns the one with most room relative to its quota.
  uint32_t RoomiestFor(uint32_t partition) const;

  void GiveOrphans();
  void TakeEvenly(uint32_t seat);
  void TakeRest(uint32_t seat);

  std::vector<uint32_t> HomeColumns() const;
  void GiveColumns(const std::vector<uint32_t>& columns);
  void SortColumns(const std::vector<uint32_t>& columns);

  const std::vector<Seat>& seats_;
  uint32_t n_;
  bool n_changed_;
  uint32_t count_;  // partitions
  uint32_t seat_count_;
  PlacementCircle circle_;
  std::vector<uint32_t> quotas_;
  std::vector<uint32_t> surplus_;  // partitions that each seat must still give
  std::vector<uint32_t> room_;     // partitions that each seat must still get
  uint32_t moves_ = 0;
};

Reseating::Reseating(const PlacementRule& rule, const std::vector<Seat>& seats,
                     const Placement& present, const Placement& serving)
    : seats_(seats),
      n_(rule.n),
      n_changed_(present.n != rule.n),
      count_(rule.partitions),
      seat_count_(static_cast<uint32_t>(seats.size())),
      circle_(rule, seats),
      surplus_(seat_count_),
      room_(seat_count_) {
  const std::vector<bool> returned = TakeOver(present, serving);
  std::vector<uint32_t> held(seat_count_);
  for (const uint32_t owner : circle_.owners()) {
    if (owner != kNoSeat) held[owner] += 1;
  }
  quotas_ = Quotas(count_, seats, held);
  for (uint32_t seat = 0; seat < seat_count_; ++seat) {
    surplus_[seat] = held[seat] - std::min(held[seat], quotas_[seat]);
    room_[seat] = quotas_[seat] - std::min(held[seat], quotas_[seat]);
  }
  // A seat without room must give up the partitions that returned to it.
  for (uint32_t p = 0; p < count_; ++p) {
    if (!returned[p] || surplus_[circle_.owner(p)] == 0) continue;
    surplus_[circle_.owner(p)] -= 1;
    circle_.Give(p, kNoSeat);
  }
}

// Gives each partition to its present owner. If that seat is gone, the partition returns to its
// owner in `serving`, or becomes an orphan. The result marks the partitions that returned.
std::vector<bool> Reseating::TakeOver(const Placement& present, const Placement& serving) {
  std::vector<bool> returned(count_);
  std::vector<uint32_t> numbers = Renumber(present.seats, seats_);
  const std::vector<uint32_t> serving_numbers = Renumber(serving.seats, seats_);
  uint32_t gone = seat_count_;
  for (uint32_t i = 0; i < numbers.size(); ++i) {
    if (numbers[i] != kNoSeat) continue;
    circle_.AddGone(present.seats[i]);
    numbers[i] = gone++;
  }
  for (uint32_t p = 0; p < present.owners.size(); ++p) {
    const uint32_t owner = numbers[present.owners[p]];
    circle_.SetBefore(p, owner);
    if (owner < seat_count_) {
      circle_.Give(p, owner);
    } else if (p < serving.owners.size() && serving_numbers[serving.owners[p]] != kNoSeat) {
      circle_.Give(p, serving_numbers[serving.owners[p]]);
      circle_.SetBefore(p, circle_.owner(p));
      returned[p] = true;
    }
  }
  return returned;
}

bool Reseating::MayGive(uint32_t partition) const {
  const uint32_t owner = circle_.owner(partition);
  return owner == kNoSeat || surplus_[owner] > 0;
}

void Reseating::Give(uint32_t partition, uint32_t seat) {
  if (const uint32_t owner = circle_.owner(partition); owner != kNoSeat) surplus_[owner] -= 1;
  room_[seat] -= 1;
  moves_ += 1;
  circle_.Give(partition, seat);
}

uint32_t Reseating::RoomiestFor(uint32_t partition) const {
  uint32_t best = kNoSeat;
  int64_t best_crowd = 0;
  for (uint32_t seat = 0; seat < seat_count_; ++seat) {
    if (room_[seat] == 0) continue;
    const int64_t crowd = circle_.Crowd(partition, seat);
    const bool better = best == kNoSeat || crowd < best_crowd ||
                        (crowd == best_crowd && uint64_t{room_[seat]} * quotas_[best] >
                                                    uint64_t{room_[best]} * quotas_[seat]);
    if (!better) continue;
    best = seat;
    best_crowd = crowd;
  }
  return best;
}

void Reseating::GiveOrphans() {
  for (uint32_t p = 0; p < count_; ++p) {
    if (circle_.owner(p) != kNoSeat) continue;
    const uint32_t seat = RoomiestFor(p);
    CHECK(seat != kNoSeat);
    Give(p, seat);
  }
}

// Cuts the circle into one equal arc for each partition that the seat needs. Takes one partition
// from each arc, not too close to the seat's others.
void Reseating::TakeEvenly(uint32_t seat) {
  const uint64_t wanted = room_[seat];
  for (uint64_t arc = 0; arc < wanted; ++arc) {
    const uint64_t end = (arc + 1) * count_ / wanted;
    uint64_t best = end;
    int64_t best_crowd = 0;
    for (uint64_t p = arc * count_ / wanted; p < end; ++p) {
      const auto at = static_cast<uint32_t>(p);
      const uint32_t owner = circle_.owner(at);
      if (owner == seat || surplus_[owner] == 0) continue;
      const int64_t crowd = circle_.Crowd(at, seat);
      if (PlacementCircle::SameNode(crowd)) continue;
      const int64_t more = crowd - circle_.Crowd(at, owner);
      // On a tie, take from the largest surplus. Otherwise it may remain where no seat can take it.
      if (best != end &&
          (more > best_crowd ||
           (more == best_crowd &&
            surplus_[owner] <= surplus_[circle_.owner(static_cast<uint32_t>(best))]))) {
        continue;
      }
      best = p;
      best_crowd = more;
    }
    if (best == end) continue;
    Give(static_cast<uint32_t>(best), seat);
  }
}

// Fills the seat's remaining room with the partitions that crowd least.
void Reseating::TakeRest(uint32_t seat) {
  std::vector<std::pair<int64_t, uint32_t>> offers;  // how much more it would crowd
  for (uint32_t p = 0; p < count_; ++p) {
    const uint32_t owner = circle_.owner(p);
    if (owner == seat || surplus_[owner] == 0) continue;
    offers.emplace_back(circle_.Crowd(p, seat) - circle_.Crowd(p, owner), p);
  }
  std::sort(offers.begin(), offers.end());
  for (const auto& [crowd, p] : offers) {
    if (room_[seat] == 0) return;
    if (surplus_[circle_.owner(p)] > 0) Give(p, seat);
  }
}

// For at most n seats. A column is the partitions that are equal modulo n. With n seats, each must
// own one column. So each seat gets the column where it holds most, and the seats share the other
// columns. Returns each column's seat.
std::vector<uint32_t> Reseating::HomeColumns() const {
  std::vector<std::vector<uint32_t>> held(seat_count_, std::vector<uint32_t>(n_));
  for (uint32_t p = 0; p < count_; ++p) {
    if (circle_.owner(p) != kNoSeat) held[circle_.owner(p)][p % n_] += 1;
  }
  std::vector<uint32_t> columns(n_, kNoSeat);
  std::vector<bool> housed(seat_count_);
  for (uint32_t i = 0; i < seat_count_; ++i) {
    uint32_t seat = kNoSeat;
    uint32_t best = 0;
    for (uint32_t s = 0; s < seat_count_; ++s) {
      if (housed[s]) continue;
      for (uint32_t column = 0; column < n_; ++column) {
        if (columns[column] != kNoSeat) continue;
        if (seat != kNoSeat && held[s][column] <= held[seat][best]) continue;
        seat = s;
        best = column;
      }
    }
    columns[best] = seat;
    housed[seat] = true;
  }
  return columns;
}

void Reseating::GiveColumns(const std::vector<uint32_t>& columns) {
  for (uint32_t p = 0; p < count_; ++p) {
    const uint32_t seat = columns[p % n_];
    if (seat == kNoSeat || circle_.owner(p) == seat) continue;
    if (room_[seat] > 0 && MayGive(p)) Give(p, seat);
  }
  // Take from a shared column at even steps first, so that its rest is spread evenly too.
  for (const uint32_t stride : {seat_count_, 1U}) {
    for (uint32_t p = 0; p < count_; ++p) {
      const bool shared = columns[p % n_] == kNoSeat && p / n_ % stride == 0;
      if (!MayGive(p) || !(shared || stride == 1)) continue;
      if (const uint32_t seat = RoomiestFor(p); seat != kNoSeat) Give(p, seat);
    }
  }
}

// Every seat holds everything, so changing owners moves no data.
void Reseating::SortColumns(const std::vector<uint32_t>& columns) {
  std::vector<std::vector<uint32_t>> strays(seat_count_);  // partitions outside the seat's column
  const auto is_stray = [&](uint32_t p) { return columns[p % n_] != circle_.owner(p); };
  for (uint32_t p = count_; p-- > 0;) {
    if (is_stray(p)) strays[circle_.owner(p)].push_back(p);
  }
  for (uint32_t p = 0; p < count_; ++p) {
    const uint32_t seat = columns[p % n_];
    const uint32_t owner = circle_.owner(p);
    if (seat == kNoSeat || owner == seat) continue;
    std::vector<uint32_t>& mine = strays[seat];
    while (!mine.empty() && circle_.owner(mine.back()) != seat) mine.pop_back();
    if (mine.empty()) continue;
    const uint32_t stray = mine.back();
    circle_.Give(p, seat);
    circle_.Give(stray, owner);
    if (is_stray(stray)) strays[owner].push_back(stray);
  }
}

std::vector<uint32_t> Reseating::Run() {
  if (seat_count_ <= n_) {
    const std::vector<uint32_t> columns = HomeColumns();
    GiveColumns(columns);
    if (moves_ > 0 || n_changed_) SortColumns(columns);
    return circle_.TakeOwners();
  }
  GiveOrphans();
  for (uint32_t seat = 0; seat < seat_count_; ++seat) {
    if (room_[seat] == 0) continue;
    TakeEvenly(seat);
    TakeRest(seat);
  }
  if (moves_ > 0) {
    // Allow 1 % more moves than necessary.
    circle_.Spread(moves_ / 100);
    LevelPlacement(&circle_);
  }
  return circle_.TakeOwners();
}

}  // namespace

std::vector<uint32_t> PlaceEqually(const PlacementRule& rule, const std::vector<Seat>& seats,
                                   const Placement& present, const Placement& serving) {
  return Reseating(rule, seats, present, serving).Run();
}

}  // namespace cartwheel
