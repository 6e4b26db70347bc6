// PlacementCircle: the owners of all partitions, while PlaceEqually works on them. Partitions crowd
// if close neighbours share a node or a zone. Exchanging two owners can mend that, and changes no
// seat's share.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "cluster/ring/placement.h"

namespace cartwheel {

class PlacementCircle {
 public:
  static constexpr uint32_t kNobody = UINT32_MAX;

  PlacementCircle(const PlacementRule& rule, const std::vector<Seat>& seats);
  // Gives the next index to a seat that has left the placement.
  void AddGone(const Seat& seat) { AddZoneOf(seat); }

  uint32_t size() const { return static_cast<uint32_t>(owners_.size()); }
  uint32_t n() const { return n_; }
  uint32_t seat_count() const { return seat_count_; }
  uint32_t zone(uint32_t seat) const { return zones_[seat]; }
  bool HasZones() const { return has_zones_; }
  const std::vector<uint32_t>& owners() const { return owners_; }
  uint32_t owner(uint32_t partition) const { return owners_[partition]; }
  void Give(uint32_t partition, uint32_t seat) { owners_[partition] = seat; }
  std::vector<uint32_t> TakeOwners() { return std::move(owners_); }

  // The owners before the change. In a new ring all are kNobody.
  const std::vector<uint32_t>& before() const { return before_; }
  void SetBefore(uint32_t partition, uint32_t seat) { before_[partition] = seat; }
  bool IsNew() const { return before_[0] == kNobody; }
  bool Moved(uint32_t partition) const { return owners_[partition] != before_[partition]; }

  // The penalty for giving the partition to the seat. A neighbour with the same node or zone counts
  // once for each row of n partitions that contains both.
  int64_t Crowd(uint32_t partition, uint32_t seat) const;
  static bool SameNode(int64_t crowd) { return crowd >= kSameNode; }

  void Exchange(uint32_t a, uint32_t b) { std::swap(owners_[a], owners_[b]); }
  // How many more partitions move if the two exchange their owners.
  int MovesOf(uint32_t a, uint32_t b) const;
  // How many more rows of n partitions would repeat a node after an exchange. Ignores zones.
  int64_t RowsOf(uint32_t a, uint32_t b);

  // Exchanges owners while that reduces crowding. It first uses partitions that move anyway. If a
  // node is still too close to itself, it moves up to `more_moves` others.
  void Spread(uint32_t more_moves);

 private:
  static constexpr int64_t kSameNode = 1 << 16;

  void AddZoneOf(const Seat& seat);
  // How much more the two crowd after an exchange.
  int64_t CrowdOf(uint32_t a, uint32_t b);
  // Returns the best partner for an exchange, or `partition` if there is none.
  uint32_t PartnerOf(uint32_t partition, int more_moves, int64_t gain);
  void SpreadOnce(int64_t gain);

  uint32_t n_;
  uint32_t seat_count_;
  std::map<std::string, uint32_t> zone_numbers_;
  std::vector<uint32_t> zones_;  // of each seat, then of those that are gone
  bool has_zones_ = false;
  std::vector<uint32_t> owners_;
  std::vector<uint32_t> before_;
  int64_t steps_left_;  // bounds the search, because Place runs on the loop
};

}  // namespace cartwheel
