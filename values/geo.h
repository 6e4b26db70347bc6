// Geo: points of the earth, as Redis keeps them. A point becomes a number of 52 bits, its code. The
// bits halve the remaining ranges of longitude and latitude in turn. So points that are near each
// other often have codes that are near each other, too.
#pragma once

#include <cstdint>
#include <string>

namespace cartwheel {

// In degrees.
struct GeoPoint {
  double longitude = 0;
  double latitude = 0;
};

// Codes divide a square map, which leaves out the poles.
inline constexpr double kMostLongitude = 180;
inline constexpr double kMostLatitude = 85.05112878;
bool IsOnMap(const GeoPoint& point);

// A cell of the map after `depth` halvings of each axis. Columns count from the west, and rows from
// the south.
struct GeoCell {
  int depth = 0;
  uint32_t column = 0;
  uint32_t row = 0;

  bool operator==(const GeoCell&) const = default;
};
inline constexpr int kMostDepth = 26;

// The cell of a point that is on the map.
GeoCell CellAt(const GeoPoint& point, int depth);

struct GeoBounds {
  GeoPoint least;
  GeoPoint most;
};
GeoBounds BoundsOf(const GeoCell& cell);

// The code of a point that is on the map.
uint64_t GeoCodeOf(const GeoPoint& point);
// The first code of the points in a cell. The next cell's codes follow this cell's last one.
uint64_t FirstGeoCodeOf(const GeoCell& cell);
// The middle of the smallest cell that the code names.
GeoPoint PointOfGeoCode(uint64_t code);

// In metres, on a sphere.
double GeoDistance(const GeoPoint& a, const GeoPoint& b);
// The same for two points on one meridian.
double LatitudeDistance(double a, double b);
inline constexpr double kEarthRadius = 6372797.560856;
double RadiansOf(double degrees);
double DegreesOf(double radians);

// The eleven letters that geohash.org and others use. The last one is always "0".
std::string GeohashText(const GeoPoint& point);

}  // namespace cartwheel
