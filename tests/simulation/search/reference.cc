#include "tests/simulation/search/reference.h"

#include <fmt/format.h>

#include <algorithm>
#include <cmath>
#include <cstring>
#include <set>
#include <utility>

#include "base/check.h"
#include "base/text.h"
#include "search/definition.h"

namespace cartwheel::sim {
namespace {

using HitPlace = std::pair<int, std::string>;

std::string VectorOfOne(int number) {
  const auto value = static_cast<float>(number);
  std::string bytes(sizeof(value), '\0');
  std::memcpy(bytes.data(), &value, sizeof(value));
  return bytes;
}

// All texts are equally long, so the order of their scores does not depend on the other documents.
constexpr int kWordsOfText = 6;
int WheelsOf(int number) { return number % kWordsOfText; }

std::string TextOfNumber(int number) {
  std::string text;
  for (int i = 0; i < kWordsOfText; ++i) text += i < WheelsOf(number) ? "wheels " : "cart ";
  return text;
}

HitPlace PlaceOfHit(const DrawnQuery& query, const std::string& key, int number) {
  if (query.order == DrawnQuery::Order::kByScore) return {-WheelsOf(number), key};
  if (query.order == DrawnQuery::Order::kByKey) return {0, key};
  return {query.order == DrawnQuery::Order::kFalling ? -number : number, key};
}

// Each key that must match has its worst place here, and each that may match has its best.
struct PossibleHits {
  std::set<HitPlace> must;
  std::set<HitPlace> may;
  std::set<std::pair<std::string, int>> numbers;

  void Add(const DrawnQuery& query, int64_t from_us, int64_t until_us,
           const SearchReference::Document& document) {
    std::set<HitPlace> places;
    bool may_miss = document.may_vanish;
    for (const SearchReference::Version& version : document.versions) {
      if (!document.is_in_doubt && (version.until_us < from_us || version.from_us > until_us))
        continue;
      if (version.number <= query.least || (query.tag != 0 && query.tag != version.tag) ||
          (query.order == DrawnQuery::Order::kByScore && WheelsOf(version.number) == 0)) {
        may_miss = true;
        continue;
      }
      places.insert(PlaceOfHit(query, document.key, version.number));
      numbers.emplace(document.key, version.number);
    }
    if (places.empty()) return;
    may.insert(*places.begin());
    if (!may_miss) must.insert(*places.rbegin());
  }
};

}  // namespace

SearchOperation CreationOfIndex(uint32_t db, bool on_json) {
  const std::string_view name = on_json ? "json" : "hash";
  const auto path = [on_json](std::string_view field) { return field.substr(on_json ? 0 : 2); };
  std::vector<std::string_view> words{name, "ON", name, "PREFIX", "1", name, "SCHEMA"};
  words.insert(words.end(), {path("$.n"), "AS", "n", "NUMERIC", path("$.t"), "AS", "t", "TAG"});
  words.insert(words.end(), {path("$.v"), "AS", "v", "VECTOR", "FLAT", "6", "TYPE", "FLOAT32"});
  words.insert(words.end(), {"DIM", "1", "DISTANCE_METRIC", "L2", path("$.w"), "AS", "w", "TEXT"});
  const auto definition = ParseIndexDefinition(words, IndexForm::kRanked);
  CHECK(definition.has_value());
  return {.verb = SearchOperation::Verb::kCreate,
          .db = db,
          .name = std::string(name),
          .words = {(*definition)->stored}};
}

DrawnQuery DrawnQuery::Draw(Random* random) {
  DrawnQuery query;
  query.on_json = random->Chance(1, 2);
  if (random->Chance(1, 2)) query.least = static_cast<int>(random->Below(1000));
  if (random->Chance(1, 2)) query.tag = static_cast<char>('a' + random->Below(3));
  query.order = static_cast<Order>(random->Below(5));
  if (random->Chance(3, 4)) query.limit = random->Below(4);
  if (query.limit > 0 && query.limit < 4 && random->Chance(1, 3)) query.offset = random->Below(4);
  if (query.limit == 0) query.order = Order::kByKey;
  query.is_restricted = random->Chance(1, 4);
  query.is_aggregation = random->Chance(1, 3) && query.order != Order::kByScore;
  return query;
}

SearchOperation DrawnQuery::Operation(uint32_t db) const {
  std::string text = fmt::format("@n:[({} +inf]", least);
  if (tag != 0) text += fmt::format(" @t:{{{}}}", tag);
  if (order == Order::kByScore) text += " wheel";
  if (order == Order::kNearest) text = fmt::format("({})=>[KNN {} @v $p]", text, offset + limit);
  std::vector<std::string> words{text, "LIMIT", std::to_string(offset), std::to_string(limit)};
  if (is_aggregation) words.insert(words.begin() + 1, {"LOAD", "2", "@__key", "@n"});
  if (!is_aggregation) words.insert(words.end(), {"RETURN", "1", "n"});
  words.insert(words.end(), {"DIALECT", "2"});
  if (order == Order::kNearest) {
    words.insert(words.end(), {"PARAMS", "2", "p", VectorOfOne(0)});
  } else if (order == Order::kByScore) {
    words.emplace_back("WITHSCORES");
  } else if (order != Order::kByKey) {
    words.insert(words.end(), {"SORTBY", "n", order == Order::kRising ? "ASC" : "DESC"});
    if (is_aggregation) words.insert(words.end() - 2, "2");
  }
  SearchOperation operation{.db = db, .name = on_json ? "json" : "hash", .words = std::move(words)};
  if (is_restricted) operation.readable = std::vector<std::string>{"*[0-2]", "*[34]"};
  if (is_aggregation) operation.verb = SearchOperation::Verb::kAggregate;
  return operation;
}

SearchFindings DrawnQuery::HitsOf(SearchFindings findings) const {
  if (!is_aggregation) return findings;
  const std::vector<std::string_view> lines = SplitAt(findings.reply, "\r\n");
  findings.total = ParseUnsigned(lines.at(1).substr(1)).value_or(UINT64_MAX);
  for (size_t i = 0; i < lines.size(); ++i) {
    if (lines[i] == "__key") findings.hits.push_back({std::string(lines.at(i + 2)), {}});
    if (lines[i] == "n") findings.hits.back().contents.emplace_back("n", lines.at(i + 2));
  }
  return findings;
}

std::vector<std::string> SearchReference::Document::Words() const {
  const int number = versions.back().number;
  const std::string tag(1, versions.back().tag);
  if (number == 0) return {"del", key};
  if (!is_json())
    return {"hset", key,
            "n",    std::to_string(number),
            "t",    tag,
            "v",    VectorOfOne(number),
            "w",    TextOfNumber(number),
            "x",    ""};
  return {"json.set", key, "$",
          fmt::format(R"({{"n":{0},"t":"{1}","v":[{0}],"w":"{2}"}})", number, tag,
                      TextOfNumber(number))};
}

std::optional<std::string> SearchReference::Judge(const DrawnQuery& query, int64_t from_us,
                                                  int64_t until_us,
                                                  const SearchFindings& findings) const {
  PossibleHits possible;
  for (const Document& document : documents) {
    if (document.is_json() == query.on_json && (!query.is_restricted || document.key.back() < '5'))
      possible.Add(query, from_us, until_us, document);
  }
  const size_t end = query.offset + query.limit;
  std::set<std::string> keys;
  std::optional<HitPlace> last;
  for (const auto& [key, contents, score] : findings.hits) {
    const int number = contents.size() == 1 ? std::stoi(contents[0].second) : 0;
    if (!possible.numbers.contains({key, number}))
      return fmt::format("finds {} with {}", key, number);
    const HitPlace place = PlaceOfHit(query, key, number);
    if (last >= place || !keys.insert(key).second) return "has " + key + " out of order";
    const auto up_to = std::distance(possible.may.begin(), possible.may.upper_bound(place));
    if (std::cmp_less(up_to, query.offset + keys.size())) return "skips too few before " + key;
    last = place;
  }
  if (keys.size() > query.limit) return "exceeds its limit";
  size_t skipped = 0;
  for (const HitPlace& place : possible.must) {
    const bool is_due = keys.size() < query.limit || place < last;
    if (is_due && !keys.contains(place.second) && ++skipped > query.offset)
      return "misses " + place.second;
  }
  const size_t most = query.order == DrawnQuery::Order::kNearest ? end : SIZE_MAX;
  if (findings.total >= std::min(most, possible.must.size()) &&
      findings.total <= std::min(most, possible.may.size()))
    return std::nullopt;
  return fmt::format("counts {}, not {} to {}", findings.total, possible.must.size(),
                     possible.may.size());
}

std::optional<std::string> SearchReference::JudgeScores(const DrawnQuery& query,
                                                        const SearchFindings& findings) const {
  if (query.order != DrawnQuery::Order::kByScore) return std::nullopt;
  double all = 0;
  double words = 0;
  double having = 0;
  for (const Document& document : documents) {
    if (document.is_json() != query.on_json) continue;
    if (document.may_vanish) return std::nullopt;
    const int number = document.versions.back().number;
    all += number != 0 || document.is_bare ? 1 : 0;
    words += number != 0 ? kWordsOfText : 0;
    having += WheelsOf(number) != 0 ? 1 : 0;
  }
  const double idf = query.is_restricted ? 1 : std::log(1 + (all - having + 0.5) / (having + 0.5));
  for (size_t i = 0; i < findings.hits.size(); ++i) {
    const double times = WheelsOf(std::stoi(findings.hits[i].contents[0].second));
    const double mean = query.is_restricted ? 32 : words / all;
    const double score = idf * times * 2.2 / (times + 1.2 * (0.25 + 0.75 * kWordsOfText / mean));
    if (std::abs(findings.hits[i].score - score) > 1e-9)
      return fmt::format("scores {} as {}, not {}", findings.hits[i].key, findings.hits[i].score,
                         score);
  }
  return std::nullopt;
}

}  // namespace cartwheel::sim
