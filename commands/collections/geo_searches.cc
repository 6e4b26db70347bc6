// Commands that look for places around a point: GEORADIUS, GEORADIUSBYMEMBER and GEOSEARCH. Their
// other forms only read, or store the results.
#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/text.h"
#include "commands/collections/geo_words.h"
#include "commands/collections/sorted_set.h"
#include "commands/execution.h"
#include "commands/programs.h"
#include "values/float_text.h"
#include "values/geo_search.h"

namespace cartwheel {
namespace {

enum class Form : uint8_t {
  kRadius,      // the centre and the radius come first; STORE key may follow
  kRadiusRead,  // the same without STORE
  kSearch,      // the options come in any order
  kSearchStore,
};
enum class Sorting : uint8_t { kNone, kNearestFirst, kFarthestFirst };

// What a command asks for.
struct Search {
  Form form;
  GeoShape shape = {};
  double unit = 1;  // of the distances that are shown, in metres
  bool from_member = false;
  bool from_point = false;
  bool within_circle = false;
  bool within_box = false;
  bool shows_distance = false;
  bool shows_code = false;
  bool shows_point = false;
  Sorting sorting = Sorting::kNone;
  bool any = false;    // stop at the first `count` matches
  uint64_t count = 0;  // 0: all
  std::optional<KeyName> destination = {};
  bool stores_distance = false;

  // Whether options, not fixed positions, give the centre and the shape.
  bool is_free() const { return form == Form::kSearch || form == Form::kSearchStore; }
};

// Reads the words of a search. Each function returns false if it has replied with an error.
class SearchReader {
 public:
  SearchReader(Execution& x, Collection& places, Search* search)
      : x_(x), places_(places), search_(search) {}

  bool ReadPoint(size_t index) {
    const auto point = ParsePoint(x_.word(index), x_.word(index + 1));
    if (!point) return Fail(point.error().message);
    search_->shape.centre = *point;
    search_->from_point = true;
    return true;
  }

  bool ReadMember(size_t index) {
    search_->from_member = true;
    if (places_.Count() == 0) return true;
    const auto score = places_.GetScore(x_.word(index));
    if (!score) return Fail("ERR could not decode requested zset member");
    search_->shape.centre = PointOfScore(*score);
    return true;
  }

  bool ReadRadius(size_t index) {
    const auto radius = ParseDouble(x_.word(index));
    if (!radius) return Fail("ERR need numeric radius");
    if (*radius < 0) return Fail("ERR radius cannot be negative");
    if (!ReadUnit(index + 1)) return false;
    search_->shape.radius = *radius * search_->unit;
    search_->within_circle = true;
    return true;
  }

  // Reads the options from `index` on.
  bool ReadOptions(size_t index) {
    while (index < x_.word_count()) {
      const size_t words = ReadOption(index);
      if (words == 0) return false;
      index += words;
    }
    return true;
  }

 private:
  bool Fail(std::string_view line) {
    x_.Error(line);
    return false;
  }

  bool ReadUnit(size_t index) {
    const auto unit = ParseLengthUnit(x_.word(index));
    if (!unit) return Fail(unit.error().message);
    search_->unit = *unit;
    return true;
  }

  bool ReadBox(size_t index) {
    const auto width = ParseDouble(x_.word(index));
    if (!width) return Fail("ERR need numeric width");
    const auto height = ParseDouble(x_.word(index + 1));
    if (!height) return Fail("ERR need numeric height");
    if (*width < 0 || *height < 0) return Fail("ERR height or width cannot be negative");
    if (!ReadUnit(index + 2)) return false;
    search_->shape.is_box = true;
    search_->shape.width = *width * search_->unit;
    search_->shape.height = *height * search_->unit;
    search_->within_box = true;
    return true;
  }

  bool ReadCount(size_t index) {
    const auto count = ParseInteger(x_.word(index));
    if (!count) return Fail(kNotAnInteger);
    if (*count <= 0) return Fail("ERR COUNT must be > 0");
    search_->count = static_cast<uint64_t>(*count);
    return true;
  }

  // The flag that an option without a value sets, or nullptr for other words.
  bool* FindFlag(std::string_view word) const {
    if (EqualsIgnoreCase(word, "WITHDIST")) return &search_->shows_distance;
    if (EqualsIgnoreCase(word, "WITHHASH")) return &search_->shows_code;
    if (EqualsIgnoreCase(word, "WITHCOORD")) return &search_->shows_point;
    if (EqualsIgnoreCase(word, "ANY")) return &search_->any;
    const bool stores = search_->form == Form::kSearchStore;
    return stores && EqualsIgnoreCase(word, "STOREDIST") ? &search_->stores_distance : nullptr;
  }

  // Returns the option's number of words. On an error, replies and returns 0.
  size_t ReadOption(size_t index) {
    const std::string_view word = x_.word(index);
    const size_t left = x_.word_count() - index - 1;
    const auto is = [&](std::string_view name, size_t values) {
      return left >= values && EqualsIgnoreCase(word, name);
    };
    Search& search = *search_;
    if (bool* const flag = FindFlag(word)) {
      *flag = true;
      return 1;
    }
    if (is("ASC", 0) || is("DESC", 0)) {
      search.sorting = is("ASC", 0) ? Sorting::kNearestFirst : Sorting::kFarthestFirst;
      return 1;
    }
    if (is("COUNT", 1)) return ReadCount(index + 1) ? 2 : 0;
    if (search.form == Form::kRadius && (is("STORE", 1) || is("STOREDIST", 1))) {
      search.destination = x_.Key(index + 1);
      search.stores_distance = EqualsIgnoreCase(word, "STOREDIST");
      return 2;
    }
    if (search.is_free()) {
      if (!search.from_point && is("FROMMEMBER", 1)) return ReadMember(index + 1) ? 2 : 0;
      if (!search.from_member && is("FROMLONLAT", 2)) return ReadPoint(index + 1) ? 3 : 0;
      if (!search.within_box && is("BYRADIUS", 2)) return ReadRadius(index + 1) ? 3 : 0;
      if (!search.within_circle && is("BYBOX", 3)) return ReadBox(index + 1) ? 4 : 0;
    }
    x_.Error("ERR syntax error");
    return 0;
  }

  Execution& x_;
  Collection& places_;
  Search* const search_;
};

// The error line for conflicting options, or an empty string.
std::string ConflictIn(const Search& search, std::string_view command) {
  const bool shows = search.shows_distance || search.shows_code || search.shows_point;
  if (search.destination && shows) {
    return fmt::format("ERR {} is not compatible with WITHDIST, WITHHASH and WITHCOORD options",
                       search.is_free() ? "GEOSEARCHSTORE" : "STORE option in GEORADIUS");
  }
  if (search.is_free() && !search.from_member && !search.from_point) {
    return fmt::format("ERR exactly one of FROMMEMBER or FROMLONLAT can be specified for {}",
                       command);
  }
  if (search.is_free() && !search.within_circle && !search.within_box) {
    return fmt::format("ERR exactly one of BYRADIUS and BYBOX can be specified for {}", command);
  }
  return search.any && search.count == 0 ? "ERR the ANY argument requires COUNT argument" : "";
}

struct Place {
  std::string name;
  double score;
  GeoPoint point;
  double distance;  // in metres
};

// Finds at most `most` places. 0 means no limit.
std::vector<Place> FindPlaces(Collection* places, const GeoShape& shape, uint64_t most) {
  std::vector<Place> found;
  for (const auto [begin, end] : CodesAround(shape)) {
    for (auto at = places->AtScore(static_cast<double>(begin)); !at.AtEnd(); at.Next()) {
      const double score = at.score();
      if (score >= static_cast<double>(end)) break;
      const GeoPoint point = PointOfScore(score);
      const auto distance = DistanceWithin(shape, point);
      if (!distance) continue;
      found.push_back({std::string(at.name()), score, point, *distance});
      if (found.size() == most) return found;
    }
  }
  return found;
}

void SortPlaces(Sorting sorting, std::vector<Place>* places) {
  if (sorting == Sorting::kNone) return;
  std::stable_sort(places->begin(), places->end(), [sorting](const Place& a, const Place& b) {
    return sorting == Sorting::kNearestFirst ? a.distance < b.distance : a.distance > b.distance;
  });
}

void ReplyPlaces(Execution& x, const Search& search, const std::vector<Place>& places) {
  ReplyWriter reply = x.reply();
  reply.Array(places.size());
  const size_t shown = search.shows_distance + search.shows_code + search.shows_point;
  for (const Place& place : places) {
    if (shown > 0) reply.Array(shown + 1);
    reply.Bulk(place.name);
    if (search.shows_distance) ReplyDistance(reply, place.distance / search.unit);
    if (search.shows_code) reply.Integer(static_cast<int64_t>(place.score));
    if (search.shows_point) ReplyPoint(reply, place.point);
  }
}

void StorePlaces(Execution& x, const Search& search, std::vector<Place>* places) {
  std::vector<ScoredName> elements;
  for (Place& place : *places) {
    elements.push_back({std::move(place.name),
                        search.stores_distance ? place.distance / search.unit : place.score});
  }
  StoreElements(x, *search.destination, elements,
                search.is_free() ? "geosearchstore" : "georadiusstore");
}

// Runs the search after all words are read.
void Find(Execution& x, Collection* places, Search search) {
  const std::string error = ConflictIn(search, x.name());
  if (!error.empty()) return x.Error(error);
  std::vector<Place> found;
  if (places->Count() > 0) {
    found = FindPlaces(places, search.shape, search.any ? search.count : 0);
  }
  // COUNT without ANY selects the nearest places.
  if (search.count > 0 && !search.any && search.sorting == Sorting::kNone) {
    search.sorting = Sorting::kNearestFirst;
  }
  SortPlaces(search.sorting, &found);
  if (search.count > 0 && found.size() > search.count) found.resize(search.count);
  if (search.destination) return StorePlaces(x, search, &found);
  ReplyPlaces(x, search, found);
}

// key longitude latitude radius unit [option ...]
void FindAroundPoint(Execution& x, Form form) {
  Search search{form};
  Collection& places = x.Read(x.Key(1), ElementKind::kSortedSet);
  SearchReader reader(x, places, &search);
  if (reader.ReadPoint(2) && reader.ReadRadius(4) && reader.ReadOptions(6)) {
    Find(x, &places, search);
  }
}

// key member radius unit [option ...]
void FindAroundMember(Execution& x, Form form) {
  Search search{form};
  Collection& places = x.Read(x.Key(1), ElementKind::kSortedSet);
  SearchReader reader(x, places, &search);
  // Without a key Redis does not look at the radius.
  const bool has_shape = places.Count() == 0 || (reader.ReadMember(2) && reader.ReadRadius(3));
  if (has_shape && reader.ReadOptions(5)) Find(x, &places, search);
}

// [destination] key option ...
void FindByOptions(Execution& x, Form form) {
  Search search{form};
  const size_t key = form == Form::kSearchStore ? 2 : 1;
  if (form == Form::kSearchStore) search.destination = x.Key(1);
  Collection& places = x.Read(x.Key(key), ElementKind::kSortedSet);
  if (SearchReader(x, places, &search).ReadOptions(key + 1)) Find(x, &places, search);
}

void GeoRadius(Execution& x) { FindAroundPoint(x, Form::kRadius); }
void GeoRadiusRo(Execution& x) { FindAroundPoint(x, Form::kRadiusRead); }
void GeoRadiusByMember(Execution& x) { FindAroundMember(x, Form::kRadius); }
void GeoRadiusByMemberRo(Execution& x) { FindAroundMember(x, Form::kRadiusRead); }
void GeoSearch(Execution& x) { FindByOptions(x, Form::kSearch); }
void GeoSearchStore(Execution& x) { FindByOptions(x, Form::kSearchStore); }

constexpr uint32_t kFoundKey = kKeyOverwrite | kKeyUpdate;
constexpr uint32_t kMayStore = kValueWrite | kMovableKeys;

// STORE's key stands anywhere among the options.
constexpr KeyRanges KeyAndStores(int options) {
  return {OneKey(kReadsKey), KeyAfter("STORE", options, kFoundKey),
          KeyAfter("STOREDIST", options, kFoundKey)};
}

constexpr CommandRow kGeoSearchPrograms[] = {
    {"georadius", -6, kMayStore, KeyAndStores(6), GeoRadius, "3.2.0",
     "Finds or stores the members within a circle around a point.",
     "key longitude:double latitude:double radius:double unit:(M | KM | FT | MI) [WITHCOORD] "
     "[WITHDIST] [WITHHASH] count-block:[COUNT count [ANY]] order:[ASC | DESC] store:[STORE "
     "storekey=key:key#1 | STOREDIST storedistkey=key:key#2]"},
    {"georadius_ro", -6, kReadonly, OneKey(kReadsKey), GeoRadiusRo, "3.2.10",
     "The members within a circle around a point.",
     "key longitude:double latitude:double radius:double unit:(M | KM | FT | MI) [WITHCOORD] "
     "[WITHDIST] [WITHHASH] count-block:[COUNT count [ANY]] order:[ASC | DESC]"},
    {"georadiusbymember", -5, kMayStore, KeyAndStores(5), GeoRadiusByMember, "3.2.0",
     "Finds or stores the members within a circle around a member.",
     "key member radius:double unit:(M | KM | FT | MI) [WITHCOORD] [WITHDIST] [WITHHASH] "
     "count-block:[COUNT count [ANY]] order:[ASC | DESC] store:[STORE storekey=key:key#1 | "
     "STOREDIST storedistkey=key:key#2]"},
    {"georadiusbymember_ro", -5, kReadonly, OneKey(kReadsKey), GeoRadiusByMemberRo, "3.2.10",
     "The members within a circle around a member.",
     "key member radius:double unit:(M | KM | FT | MI) [WITHCOORD] [WITHDIST] [WITHHASH] "
     "count-block:[COUNT count [ANY]] order:[ASC | DESC]"},
    {"geosearch", -7, kReadonly, OneKey(kReadsKey), GeoSearch, "6.2.0",
     "The members within a circle or a box.",
     "key from:(FROMMEMBER member | FROMLONLAT fromlonlat:(longitude:double latitude:double)) "
     "by:(circle:((BYRADIUS radius:double) unit:(M | KM | FT | MI)) | "
     "box:((BYBOX width:double) height:double unit:(M | KM | FT | MI))) "
     "order:[ASC | DESC] count-block:[COUNT count [ANY]] [WITHCOORD] [WITHDIST] [WITHHASH]"},
    {"geosearchstore", -8, kValueWrite, KeyRanges(OneKey(kFoundKey), KeyRange{2, 2, 1, kReadsKey}),
     GeoSearchStore, "6.2.0", "Stores the members within a circle or a box.",
     "destination source from:(FROMMEMBER member | FROMLONLAT fromlonlat:(longitude:double "
     "latitude:double)) "
     "by:(circle:((BYRADIUS radius:double) unit:(M | KM | FT | MI)) | "
     "box:((BYBOX width:double) height:double unit:(M | KM | FT | MI))) "
     "order:[ASC | DESC] count-block:[COUNT count [ANY]] [STOREDIST]"},
};

}  // namespace

CommandFamily GeoSearchPrograms() { return {"geo", kGeoSearchPrograms}; }

}  // namespace cartwheel
