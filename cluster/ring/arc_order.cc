#include "cluster/ring/arc_order.h"

#include <algorithm>
#include <map>
#include <numeric>
#include <string_view>
#include <utility>

namespace cartwheel {
namespace {

constexpr size_t kMostArcTries = 64;

}  // namespace

ArcZones::ArcZones(const std::vector<Seat>& seats, uint8_t n) : n_(n) {
  std::map<std::string_view, uint32_t> numbers;
  for (const Seat& seat : seats) {
    zones_.push_back(numbers.try_emplace(seat.zone, count()).first->second);
    sizes_.resize(numbers.size());
    ++sizes_[zones_.back()];
  }
}

bool ArcZones::HaveEqualSizes() const {
  return std::ranges::count(sizes_, sizes_.front()) == std::ssize(sizes_);
}

ArcOrder ArcZones::Mixed() const {
  constexpr uint64_t kHalfCircle = uint64_t{1} << 32;
  std::vector<uint64_t> placed(count());
  std::vector<std::pair<uint64_t, uint32_t>> angles;
  angles.reserve(zones_.size());
  for (const uint32_t zone : zones_) {
    angles.emplace_back((2 * placed[zone]++ + 1) * kHalfCircle / sizes_[zone], zone);
  }
  ArcOrder order(zones_.size());
  std::iota(order.begin(), order.end(), 0U);
  std::ranges::sort(order, {}, [&angles](uint32_t seat) { return angles[seat]; });
  return order;
}

// The crowding of each arc's walk.
std::vector<size_t> ArcZones::ExtraSteps(const ArcOrder& order) const {
  std::vector<uint32_t> met(count());
  for (const uint32_t seat : order) met[zones_[seat]] = 1;
  size_t missing = std::min(n_, std::accumulate(met.begin(), met.end(), size_t{0}));
  met.assign(count(), 0);
  std::vector<size_t> extra(order.size());
  for (size_t first = 0, end = 0; first < order.size(); ++first) {
    for (; missing > 0; ++end) {
      if (met[zones_[order[end < order.size() ? end : end - order.size()]]]++ == 0) --missing;
    }
    extra[first] = std::max(end - first, n_) - n_;
    if (--met[zones_[order[first]]] == 0) ++missing;
  }
  return extra;
}

// Cuts the order into at most 64 stretches, and takes the place after each one's longest walk.
std::vector<size_t> ArcZones::PlacesToTry(const ArcOrder& order) const {
  if (order.empty()) return {0};
  const std::vector<size_t> extra = ExtraSteps(order);
  std::vector<size_t> places(std::min(order.size(), kMostArcTries));
  const auto start = [&](size_t i) { return extra.data() + i * order.size() / places.size(); };
  for (size_t i = 0; i < places.size(); ++i) {
    const auto longest = static_cast<size_t>(std::max_element(start(i), start(i + 1)) - start(0));
    places[i] = (longest + 1) % order.size();
  }
  return places;
}

std::vector<ArcOrder> ArcZones::WithSeat(const ArcOrder& order, uint32_t seat) const {
  std::vector<ArcOrder> orders;
  for (const size_t place : PlacesToTry(order)) {
    ArcOrder& longer = orders.emplace_back(order);
    longer.insert(longer.begin() + static_cast<ptrdiff_t>(place), seat);
  }
  return orders;
}

std::vector<ArcOrder> ArcZones::Uncrowded(const std::vector<ArcOrder>& orders) const {
  // The planner runs on the node's loop. The next change goes on where this one has stopped.
  constexpr size_t kMostWalks = size_t{1} << 22;
  size_t walks = 0;
  size_t least = SIZE_MAX;
  std::vector<ArcOrder> best;
  const auto keep_below = [&](size_t bound, const std::vector<ArcOrder>& tries) {
    for (const ArcOrder& order : tries) {
      const std::vector<size_t> extra = ExtraSteps(order);
      const size_t crowding = std::accumulate(extra.begin(), extra.end(), size_t{0});
      walks += order.size();
      if (crowding >= bound || crowding > least) continue;
      if (crowding < std::exchange(least, crowding)) best.clear();
      if (best.size() < kMostArcTries) best.push_back(order);
    }
  };
  keep_below(SIZE_MAX, orders);
  for (size_t before = SIZE_MAX; least > 0 && least < before && walks < kMostWalks;) {
    before = least;
    // NOLINTNEXTLINE(performance-unnecessary-copy-initialization): keep_below changes `best`
    const ArcOrder order = best.front();
    for (const size_t place : PlacesToTry(order)) {
      ArcOrder others = order;
      std::erase(others, order[place]);
      keep_below(before, WithSeat(others, order[place]));
    }
  }
  return best;
}

}  // namespace cartwheel
