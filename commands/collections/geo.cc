// Commands on places: sorted sets whose scores are codes of points (values/geo.h).
#include <string>
#include <vector>

#include "base/text.h"
#include "commands/collections/geo_words.h"
#include "commands/collections/sorted_set.h"
#include "commands/execution.h"
#include "commands/programs.h"

namespace cartwheel {
namespace {

// key [NX | XX] [CH] longitude latitude member ...
void GeoAdd(Execution& x) {
  AddOptions options;
  size_t first = 2;
  for (; first < x.word_count(); ++first) {
    if (EqualsIgnoreCase(x.word(first), "NX")) {
      options.if_absent = true;
    } else if (EqualsIgnoreCase(x.word(first), "XX")) {
      options.if_present = true;
    } else if (EqualsIgnoreCase(x.word(first), "CH")) {
      options.count_changed = true;
    } else {
      break;
    }
  }
  const size_t left = x.word_count() - first;
  if (left == 0 || left % 3 != 0 || (options.if_absent && options.if_present)) {
    return x.Error("ERR syntax error");
  }
  std::vector<NewScore> elements;
  for (size_t index = first; index < x.word_count(); index += 3) {
    const auto point = ParsePoint(x.word(index), x.word(index + 1));
    if (!point) return x.Error(point.error().message);
    elements.push_back({x.word(index + 2), static_cast<double>(GeoCodeOf(*point))});
  }
  AddElements(x, options, elements);
}

void GeoPos(Execution& x) {
  Collection& places = SortedSetOf(x);
  x.reply().Array(x.word_count() - 2);
  for (const std::string_view name : x.words().subspan(2)) {
    const auto score = places.GetScore(name);
    if (score) {
      ReplyPoint(x.reply(), PointOfScore(*score));
    } else {
      x.reply().NullArray();
    }
  }
}

void GeoHash(Execution& x) {
  Collection& places = SortedSetOf(x);
  x.reply().Array(x.word_count() - 2);
  for (const std::string_view name : x.words().subspan(2)) {
    const auto score = places.GetScore(name);
    if (score) {
      x.reply().Bulk(GeohashText(PointOfScore(*score)));
    } else {
      x.reply().Null();
    }
  }
}

// key member member [unit]
void GeoDist(Execution& x) {
  if (x.word_count() > 5) return x.Error("ERR syntax error");
  const auto unit = ParseLengthUnit(x.word_count() == 5 ? x.word(4) : "M");
  if (!unit) return x.Error(unit.error().message);
  Collection& places = SortedSetOf(x);
  const auto from = places.GetScore(x.word(2));
  const auto to = places.GetScore(x.word(3));
  if (!from || !to) return x.reply().Null();
  ReplyDistance(x.reply(), GeoDistance(PointOfScore(*from), PointOfScore(*to)) / *unit);
}

constexpr CommandRow kGeoPrograms[] = {
    {"geoadd", -5, kValueWrite, OneKey(kKeyReadWrite | kKeyUpdate), GeoAdd, "3.2.0",
     "Adds members with their coordinates to a sorted set.",
     "key condition:[NX | XX] change:[CH] data:(longitude:double latitude:double member) ..."},
    {"geodist", -4, kReadonly, OneKey(kReadsKey), GeoDist, "3.2.0",
     "How far two members are apart.", "key member1 member2 unit:[M | KM | FT | MI]"},
    {"geohash", -2, kReadonly, OneKey(kReadsKey), GeoHash, "3.2.0",
     "The coordinates of members as geohashes.", "key [member] ..."},
    {"geopos", -2, kReadonly, OneKey(kReadsKey), GeoPos, "3.2.0",
     "The longitude and latitude of members.", "key [member] ..."},
};

}  // namespace

CommandFamily GeoPrograms() { return {"geo", kGeoPrograms}; }

}  // namespace cartwheel
