#include "values/geo_search.h"

#include <algorithm>
#include <cmath>

namespace cartwheel {
namespace {

// Half the way around the equator, as the map has it.
constexpr double kMostReach = 20037726.37;

// The smallest box on the map that holds the shape.
GeoBounds BoxAround(const GeoShape& shape) {
  const double height = shape.is_box ? shape.height / 2 : shape.radius;
  const double width = shape.is_box ? shape.width / 2 : shape.radius;
  const auto [longitude, latitude] = shape.centre;
  const double north = DegreesOf(height / kEarthRadius);
  // Degrees of longitude are shortest where the shape comes nearest to a pole.
  const double nearest = latitude < 0 ? latitude - north : latitude + north;
  const double east = DegreesOf(width / kEarthRadius / std::cos(RadiansOf(nearest)));
  return {{longitude - east, latitude - north}, {longitude + east, latitude + north}};
}

// The depth of cells that are about as wide as the shape's reach.
int DepthFor(const GeoShape& shape) {
  double reach = shape.is_box ? std::hypot(shape.width / 2, shape.height / 2) : shape.radius;
  if (reach == 0) return kMostDepth;
  int depth = -1;
  while (reach < kMostReach) {
    reach *= 2;
    ++depth;
  }
  // Cells become narrower towards the poles.
  const double latitude = std::fabs(shape.centre.latitude);
  if (latitude > 66) --depth;
  if (latitude > 80) --depth;
  return std::clamp(depth, 1, kMostDepth);
}

// The cell `east` columns and `north` rows away. The map wraps around here.
GeoCell Neighbour(const GeoCell& cell, int east, int north) {
  const uint32_t mask = (1U << cell.depth) - 1;
  return {cell.depth, (cell.column + static_cast<uint32_t>(east)) & mask,
          (cell.row + static_cast<uint32_t>(north)) & mask};
}

// Whether a cell and its neighbours hold the box.
bool Surrounds(const GeoCell& cell, const GeoBounds& box) {
  return BoundsOf(Neighbour(cell, 0, 1)).most.latitude >= box.most.latitude &&
         BoundsOf(Neighbour(cell, 0, -1)).least.latitude <= box.least.latitude &&
         BoundsOf(Neighbour(cell, 1, 0)).most.longitude >= box.most.longitude &&
         BoundsOf(Neighbour(cell, -1, 0)).least.longitude <= box.least.longitude;
}

}  // namespace

std::optional<double> DistanceWithin(const GeoShape& shape, const GeoPoint& point) {
  if (shape.is_box) {
    if (LatitudeDistance(point.latitude, shape.centre.latitude) > shape.height / 2) return {};
    const GeoPoint beside{shape.centre.longitude, point.latitude};
    if (GeoDistance(point, beside) > shape.width / 2) return {};
    return GeoDistance(shape.centre, point);
  }
  const double distance = GeoDistance(shape.centre, point);
  return distance <= shape.radius ? std::optional(distance) : std::nullopt;
}

std::vector<GeoCodes> CodesAround(const GeoShape& shape) {
  const GeoBounds box = BoxAround(shape);
  int depth = DepthFor(shape);
  GeoCell middle = CellAt(shape.centre, depth);
  if (depth > 1 && !Surrounds(middle, box)) middle = CellAt(shape.centre, --depth);
  const GeoBounds inside = BoundsOf(middle);
  // Clients see this order if they ask for no sorting.
  constexpr struct {
    int east;
    int north;
  } kSteps[] = {{0, 0}, {0, 1}, {0, -1}, {1, 0}, {-1, 0}, {1, 1}, {-1, 1}, {1, -1}, {-1, -1}};
  std::vector<GeoCodes> ranges;
  GeoCell last;
  for (const auto [east, north] : kSteps) {
    const bool is_needed =
        depth == 1 || ((north <= 0 || inside.most.latitude <= box.most.latitude) &&
                       (north >= 0 || inside.least.latitude >= box.least.latitude) &&
                       (east <= 0 || inside.most.longitude <= box.most.longitude) &&
                       (east >= 0 || inside.least.longitude >= box.least.longitude));
    const GeoCell cell = Neighbour(middle, east, north);
    // On a map of few cells some neighbours are the same.
    if (!is_needed || cell == last) continue;
    last = cell;
    const uint64_t begin = FirstGeoCodeOf(cell);
    ranges.push_back({begin, begin + (1ULL << 2 * (kMostDepth - depth))});
  }
  return ranges;
}

}  // namespace cartwheel
