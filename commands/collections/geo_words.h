// Geo words: points and lengths as the commands on places name them. A failure's message is the
// whole error line.
#pragma once

#include <optional>
#include <span>
#include <string_view>

#include "base/status.h"
#include "protocol/reply_writer.h"
#include "values/geo.h"

namespace cartwheel {

// A longitude and a latitude on the map.
Result<GeoPoint> ParsePoint(std::string_view longitude, std::string_view latitude);

// M, KM, FT or MI, in metres.
Result<double> ParseLengthUnit(std::string_view word);

// The centre of the cell that the score encodes.
GeoPoint PointOfScore(double score);

// With four decimal places.
void ReplyDistance(ReplyWriter reply, double distance);
void ReplyPoint(ReplyWriter reply, const GeoPoint& point);

}  // namespace cartwheel
