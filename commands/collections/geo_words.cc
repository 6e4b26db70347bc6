#include "commands/collections/geo_words.h"

#include <fmt/format.h>

#include <cmath>

#include "base/text.h"
#include "commands/argument_errors.h"
#include "values/float_text.h"

namespace cartwheel {

Result<GeoPoint> ParsePoint(std::string_view longitude, std::string_view latitude) {
  const auto east = ParseDouble(longitude);
  const auto north = ParseDouble(latitude);
  if (!east || !north) return ErrorLine("ERR value is not a valid float");
  const GeoPoint point{*east, *north};
  if (IsOnMap(point)) return point;
  return ErrorLine(fmt::format("ERR invalid longitude,latitude pair {:f},{:f}", *east, *north));
}

Result<double> ParseLengthUnit(std::string_view word) {
  if (EqualsIgnoreCase(word, "M")) return 1;
  if (EqualsIgnoreCase(word, "KM")) return 1000;
  if (EqualsIgnoreCase(word, "FT")) return 0.3048;
  if (EqualsIgnoreCase(word, "MI")) return 1609.34;
  return ErrorLine("ERR unsupported unit provided. please use M, KM, FT, MI");
}

GeoPoint PointOfScore(double score) {
  constexpr double kTooLarge = 0x1p63;
  // Geo commands accept any sorted set, so the score may not be a valid code.
  const bool is_code = std::fabs(score) < kTooLarge;
  return PointOfGeoCode(static_cast<uint64_t>(is_code ? static_cast<int64_t>(score) : INT64_MIN));
}

void ReplyDistance(ReplyWriter reply, double distance) {
  // Redis rounds the product, and not the exact number.
  reply.Bulk(fmt::format("{:.4f}", std::rint(distance * 1e4) / 1e4));
}

void ReplyPoint(ReplyWriter reply, const GeoPoint& point) {
  reply.Array(2);
  reply.Double(FormatFloat(point.longitude));
  reply.Double(FormatFloat(point.latitude));
}

}  // namespace cartwheel
