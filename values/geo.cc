#include "values/geo.h"

#include <algorithm>
#include <cmath>
#include <numbers>

namespace cartwheel {
namespace {

constexpr int kCodeBits = 2 * kMostDepth;

// Puts a 0 in front of each bit.
uint64_t Spread(uint32_t bits) {
  uint64_t spread = bits;
  spread = (spread | spread << 16) & 0x0000ffff0000ffff;
  spread = (spread | spread << 8) & 0x00ff00ff00ff00ff;
  spread = (spread | spread << 4) & 0x0f0f0f0f0f0f0f0f;
  spread = (spread | spread << 2) & 0x3333333333333333;
  return (spread | spread << 1) & 0x5555555555555555;
}

// Takes every second bit, beginning with the lowest.
uint32_t Gather(uint64_t spread) {
  spread &= 0x5555555555555555;
  spread = (spread | spread >> 1) & 0x3333333333333333;
  spread = (spread | spread >> 2) & 0x0f0f0f0f0f0f0f0f;
  spread = (spread | spread >> 4) & 0x00ff00ff00ff00ff;
  spread = (spread | spread >> 8) & 0x0000ffff0000ffff;
  return static_cast<uint32_t>(spread | spread >> 16);
}

// Divides the range from -most to most into 2^depth equal parts. Returns the number's part.
uint32_t PartOf(double number, double most, int depth) {
  return static_cast<uint32_t>((number + most) / (2 * most) * static_cast<double>(1ULL << depth));
}

// Where a part begins.
double BeginOf(uint64_t part, double most, int depth) {
  return -most + static_cast<double>(part) / static_cast<double>(1ULL << depth) * (2 * most);
}

uint64_t CodeIn(const GeoCell& cell) { return Spread(cell.row) | Spread(cell.column) << 1; }

}  // namespace

bool IsOnMap(const GeoPoint& point) {
  return std::fabs(point.longitude) <= kMostLongitude && std::fabs(point.latitude) <= kMostLatitude;
}

GeoCell CellAt(const GeoPoint& point, int depth) {
  return {depth, PartOf(point.longitude, kMostLongitude, depth),
          PartOf(point.latitude, kMostLatitude, depth)};
}

GeoBounds BoundsOf(const GeoCell& cell) {
  const auto [depth, column, row] = cell;
  return {
      {BeginOf(column, kMostLongitude, depth), BeginOf(row, kMostLatitude, depth)},
      {BeginOf(column + 1ULL, kMostLongitude, depth), BeginOf(row + 1ULL, kMostLatitude, depth)}};
}

uint64_t GeoCodeOf(const GeoPoint& point) { return CodeIn(CellAt(point, kMostDepth)); }

uint64_t FirstGeoCodeOf(const GeoCell& cell) {
  return CodeIn(cell) << (kCodeBits - 2 * cell.depth);
}

GeoPoint PointOfGeoCode(uint64_t code) {
  const GeoBounds bounds = BoundsOf({kMostDepth, Gather(code >> 1), Gather(code)});
  const auto middle = [](double least, double most, double limit) {
    return std::clamp((least + most) / 2, -limit, limit);
  };
  return {middle(bounds.least.longitude, bounds.most.longitude, kMostLongitude),
          middle(bounds.least.latitude, bounds.most.latitude, kMostLatitude)};
}

double RadiansOf(double degrees) { return degrees * (std::numbers::pi / 180); }
double DegreesOf(double radians) { return radians / (std::numbers::pi / 180); }

double LatitudeDistance(double a, double b) {
  return kEarthRadius * std::fabs(RadiansOf(b) - RadiansOf(a));
}

// By the haversine formula.
double GeoDistance(const GeoPoint& a, const GeoPoint& b) {
  const double east = std::sin((RadiansOf(b.longitude) - RadiansOf(a.longitude)) / 2);
  if (east == 0) return LatitudeDistance(a.latitude, b.latitude);
  const double a_latitude = RadiansOf(a.latitude);
  const double b_latitude = RadiansOf(b.latitude);
  const double north = std::sin((b_latitude - a_latitude) / 2);
  const double share = north * north + std::cos(a_latitude) * std::cos(b_latitude) * east * east;
  return 2 * kEarthRadius * std::asin(std::sqrt(share));
}

std::string GeohashText(const GeoPoint& point) {
  constexpr char kLetters[] = "0123456789bcdefghjkmnpqrstuvwxyz";
  constexpr int kLetterBits = 5;
  // The geohash map includes the poles.
  const uint64_t code = CodeIn({kMostDepth, PartOf(point.longitude, 180, kMostDepth),
                                PartOf(point.latitude, 90, kMostDepth)});
  std::string text;
  for (int left = kCodeBits - kLetterBits; left >= 0; left -= kLetterBits) {
    text.push_back(kLetters[code >> left & 31]);
  }
  return text + "0";
}

}  // namespace cartwheel
