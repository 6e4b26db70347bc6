// Random documents and queries, with their plain meaning. It shares no code with search/: a query
// is made as a text together with a predicate, and stems come from a table.
#pragma once

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <array>
#include <cmath>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <tuple>
#include <vector>

#include "base/random.h"

namespace cartwheel::search_reference {

using Strings = std::vector<std::string>;
// Small whole numbers, whose distances are exact.
using Vector = std::array<float, 3>;

struct Word {
  std::string_view written, folded, stem;  // a stop word has no stem
};
inline constexpr Word kWords[] = {
    {"Running", "running", "run"}, {"runs", "runs", "run"}, {"run", "run", "run"},
    {"CATS", "cats", "cat"},       {"cat", "cat", "cat"},   {"catalog", "catalog", "catalog"},
    {"МИР", "мир", "мир"},         {"a_1", "a_1", "a_1"},   {"ponies", "ponies", "poni"},
    {"pony", "pony", "poni"},      {"The", "the", ""}};
// As documents have them, and as queries do.
inline constexpr std::string_view kTags[][2] = {
    {"Red", "rED"}, {" dark red ", "dark\\ red"}, {"a-b", "a\\-b"}, {"Éa", "éA"}, {"x", "\"x\""}};

// The words behind FT.CREATE.
inline Strings Definition(const std::string& name, const std::string& prefix, bool on_json) {
  Strings words = {name, "ON", on_json ? "JSON" : "HASH", "PREFIX", "1", prefix, "SCHEMA"};
  const auto add = [&](const std::string& field, const Strings& type) {
    words.insert(words.end(), {on_json ? "$." + field : field, "AS", field});
    words.insert(words.end(), type.begin(), type.end());
  };
  add("t", {"TEXT"});
  add("g", {"TAG"});
  add("n", {"NUMERIC"});
  add("p", {"GEO"});
  add("v", {"VECTOR", "FLAT", "6", "TYPE", "FLOAT32", "DIM", "3", "DISTANCE_METRIC", "L2"});
  return words;
}

inline int Around(Random* random, int most) {
  return static_cast<int>(random->Below(2 * most + 1)) - most;
}
inline Vector RandomVector(Random* random) {
  Vector vector;
  for (float& number : vector) number = static_cast<float>(Around(random, 3));
  return vector;
}
inline std::string BytesOf(const Vector& vector) {
  return {reinterpret_cast<const char*>(vector.data()), sizeof(vector)};
}
inline double Distance(const Vector& a, const Vector& b) {
  double sum = 0;
  for (size_t i = 0; i < a.size(); ++i) sum += (a[i] - b[i]) * (a[i] - b[i]);
  return sum;
}

struct Document {
  std::string text;
  std::vector<Word> words;  // without stop words
  std::vector<size_t> tags;
  std::optional<int> number;
  int longitude = 0;  // on the equator
  std::optional<Vector> vector;

  // For a hash, the key must not exist.
  Strings Command(const std::string& key, bool on_json) const {
    Strings names;
    for (const size_t tag : tags)
      names.push_back(fmt::format("{0}{1}{0}", on_json ? "\"" : "", kTags[tag][0]));
    const std::string list = fmt::format("{}", fmt::join(names, ","));
    if (on_json) {
      return {"json.set", key, "$",
              fmt::format(R"({{"t":"{}","g":[{}],"p":"{},0","n":{},"v":{}}})", text, list,
                          longitude, number ? std::to_string(*number) : "null",
                          vector ? fmt::format("[{}]", fmt::join(*vector, ",")) : "null")};
    }
    Strings command = {"hset", key, "t", text, "g", list, "p", fmt::format("{},0", longitude)};
    if (number) command.insert(command.end(), {"n", std::to_string(*number)});
    if (vector) command.insert(command.end(), {"v", BytesOf(*vector)});
    return command;
  }
};

inline Document RandomDocument(Random* random) {
  Document document;
  for (uint64_t left = random->Below(7); left > 0; --left) {
    const Word& word = kWords[random->Below(std::size(kWords))];
    document.text.append(word.written).push_back(" ,.-"[random->Below(4)]);
    if (!word.stem.empty()) document.words.push_back(word);
  }
  for (uint64_t left = random->Below(3); left > 0; --left)
    document.tags.push_back(random->Below(std::size(kTags)));
  if (random->Chance(5, 6)) document.number = Around(random, 9);
  document.longitude = Around(random, 9);
  if (random->Chance(5, 6)) document.vector = RandomVector(random);
  return document;
}

using Documents = std::map<std::string, Document>;
// Adds to the score of a document that matches.
using Credit = std::function<void(const Document&, const Documents&, double*)>;

struct Condition {
  std::string text;
  std::function<bool(const Document&)> holds;
  Credit credit = [](const Document&, const Documents&, double*) {};
};

// BM25 for the words that fit. A pattern has the idf 1.
inline Credit CreditFor(const std::function<bool(Word)>& fits, bool is_pattern = false) {
  return [=](const Document& d, const Documents& all, double* score) {
    double words = 0;
    double having = 0;
    for (const auto& [key, other] : all) {
      words += static_cast<double>(other.words.size());
      having += std::ranges::any_of(other.words, fits) ? 1 : 0;
    }
    const auto count = static_cast<double>(all.size());
    const double idf = is_pattern ? 1 : std::log(1 + (count - having + 0.5) / (having + 0.5));
    const auto times = static_cast<double>(std::ranges::count_if(d.words, fits));
    const auto length = static_cast<double>(d.words.size());
    *score += idf * (times * 2.2 / (times + 1.2 * (0.25 + 0.75 * length / (words / count))));
  };
}

inline Credit CreditOfBoth(const Condition& a, const Condition& b) {
  return [=](const Document& d, const Documents& all, double* score) {
    if (a.holds(d)) a.credit(d, all, score);
    if (b.holds(d)) b.credit(d, all, score);
  };
}

inline Condition RandomTextCondition(Random* random) {
  const Word a = kWords[random->Below(std::size(kWords) - 1)];
  const Word b = kWords[random->Below(std::size(kWords) - 1)];
  const auto any = [](std::string text, auto fits, bool is_pattern = false) {
    Condition condition;
    condition.text = std::move(text);
    condition.holds = [fits](const Document& d) { return std::ranges::any_of(d.words, fits); };
    condition.credit = CreditFor(fits, is_pattern);
    return condition;
  };
  const auto exact = [any](Word word) {
    return any("", [word](Word w) { return w.folded == word.folded; });
  };
  const std::string_view head = a.folded.substr(0, 2);
  const std::string_view tail = a.folded.substr(2);
  switch (random->Below(5)) {
    case 0:
      return any(
          fmt::format("@t:{}*", head), [=](Word w) { return w.folded.starts_with(head); }, true);
    case 1:
      return any(
          fmt::format("*{}", tail), [=](Word w) { return w.folded.ends_with(tail); }, true);
    case 2:
      return {fmt::format("@t:\"{} {}\"", a.written, b.folded),
              [=](const Document& d) {
                const auto is_pair = [&](Word x, Word y) {
                  return x.folded == a.folded && y.folded == b.folded;
                };
                return std::adjacent_find(d.words.begin(), d.words.end(), is_pair) != d.words.end();
              },
              CreditOfBoth(exact(a), exact(b))};
    default: return any(std::string(a.written), [=](Word w) { return w.stem == a.stem; });
  }
}

// `from` is the parameter $v.
inline Condition RandomCondition(Random* random, const Vector& from, int depth) {
  if (depth > 0 && random->Chance(2, 3)) {
    const Condition a = RandomCondition(random, from, depth - 1);
    if (random->Chance(1, 5)) return {"-(" + a.text + ")", std::not_fn(a.holds)};
    if (random->Chance(1, 8))
      return {"~(" + a.text + ")", [](const Document&) { return true; },
              CreditOfBoth(a, {"", a.holds})};
    const Condition b = RandomCondition(random, from, depth - 1);
    const bool both = random->Chance(1, 2);
    return {fmt::format("({}){}({})", a.text, both ? " " : "|", b.text),
            [=](const Document& d) {
              return both ? a.holds(d) && b.holds(d) : a.holds(d) || b.holds(d);
            },
            CreditOfBoth(a, b)};
  }
  const int x = Around(random, 9);
  const int width = Around(random, 5) + 5;
  const size_t a = random->Below(std::size(kTags));
  const size_t b = random->Below(std::size(kTags));
  switch (random->Below(11)) {
    case 0: return {"*", [](const Document&) { return true; }};
    case 1: return {"-@n:[-inf +inf]", [](const Document& d) { return !d.number; }};
    case 2:
      return {fmt::format("@n:[({} +inf]", x), [=](const Document& d) { return d.number > x; }};
    case 3:
      return {fmt::format("@n:[{} ({}]", x, x + width),
              [=](const Document& d) { return d.number >= x && d.number < x + width; }};
    case 4:  // a degree has 111 km
      return {fmt::format("@p:[{} 0 {} km]", x, 111 * width + 50),
              [=](const Document& d) { return std::abs(d.longitude - x) <= width; }};
    case 5:
      return {fmt::format("@v:[VECTOR_RANGE {} $v]", 2 * width), [=](const Document& d) {
                return d.vector && Distance(*d.vector, from) <= 2 * width;
              }};
    case 6:
    case 7:
      return {fmt::format("@g:{{{} | {}}}", kTags[a][1], kTags[b][1]), [=](const Document& d) {
                return std::ranges::count(d.tags, a) + std::ranges::count(d.tags, b) > 0;
              }};
    default: return RandomTextCondition(random);
  }
}

struct Query {
  Vector from;
  Condition condition;
  size_t nearest;  // 0: no KNN
  int direction;   // of SORTBY n; 0: none
  size_t offset;
  size_t limit;
  size_t dialect;
  bool is_scored = false;

  // The words behind the index's name.
  Strings Arguments() const {
    Strings words = {nearest == 0 ? condition.text
                                  : fmt::format("({})=>[KNN {} @v $v]", condition.text, nearest)};
    words.insert(words.end(), {"LIMIT", std::to_string(offset), std::to_string(limit)});
    words.insert(words.end(),
                 {"PARAMS", "2", "v", BytesOf(from), "DIALECT", std::to_string(dialect)});
    if (direction != 0) words.insert(words.end(), {"SORTBY", "n", direction > 0 ? "ASC" : "DESC"});
    if (is_scored) words.emplace_back("WITHSCORES");
    return words;
  }

  double Score(const Document& d, const Documents& all) const {
    double score = 0;
    condition.credit(d, all, &score);
    return score;
  }

  // The total, and the keys of the page.
  std::pair<uint64_t, Strings> Answer(const std::map<std::string, Document>& documents) const {
    std::vector<std::tuple<double, std::string, int>> hits;
    for (const auto& [key, d] : documents) {
      if (!condition.holds(d) || (nearest != 0 && !d.vector)) continue;
      const double score = is_scored && direction == 0 ? Score(d, documents) : 0;
      hits.emplace_back(nearest == 0 ? -score : Distance(*d.vector, from), key,
                        d.number.value_or(100 * direction) * direction);
    }
    std::sort(hits.begin(), hits.end());
    if (nearest != 0 && hits.size() > nearest) hits.resize(nearest);
    std::multimap<int, std::string> sorted;
    for (const auto& [distance, key, rank] : hits) sorted.emplace(rank, key);
    Strings page;
    size_t passed = 0;
    for (const auto& [rank, key] : sorted) {
      if (passed++ >= offset && page.size() < limit) page.push_back(key);
    }
    return {hits.size(), page};
  }
};

inline Query RandomQuery(Random* random) {
  const Vector from = RandomVector(random);
  return {from,
          RandomCondition(random, from, 3),
          random->Chance(1, 4) ? random->Below(12) : 0,
          Around(random, 1),
          random->Below(3),
          random->Below(20),
          1 + random->Below(2)};
}

}  // namespace cartwheel::search_reference
