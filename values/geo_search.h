// Geo search: the points within a circle or a box, as ranges of their codes (values/geo.h).
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "values/geo.h"

namespace cartwheel {

// Lengths are in metres.
struct GeoShape {
  GeoPoint centre;
  bool is_box = false;
  double radius = 0;
  double width = 0;  // of a box
  double height = 0;
};

// How far a point is from the centre, or nothing if the shape does not hold it.
std::optional<double> DistanceWithin(const GeoShape& shape, const GeoPoint& point);

// Half open.
struct GeoCodes {
  uint64_t begin;
  uint64_t end;
};
// The codes of up to nine cells: the centre's cell, and the neighbours that the shape needs. They
// hold all points of the shape, and some others.
std::vector<GeoCodes> CodesAround(const GeoShape& shape);

}  // namespace cartwheel
