// The definitions, questions and matches of search, which level 3 adds and level 4 extends.
#include <gtest/gtest.h>

#include <string>

#include "base/text.h"
#include "cluster/search/question.h"
#include "tests/unit/formats/frozen_values.h"
#include "tests/unit/formats/samples.h"

namespace cartwheel::frozen {
namespace {

TEST(FormatOfRingSearch, StaysAsFrozen) {
  Samples samples(3, "ring_search");
  const auto check = [&samples]<typename Body>(const char* name, const Body& body) {
    samples.Check(name, body.Encode(), [](const std::string& bytes) {
      const auto decoded = Body::Decode(bytes);
      return decoded && decoded->Encode() == bytes &&
             !Body::Decode(bytes.substr(0, bytes.size() - 1));
    });
  };
  searching::Question question{300, "index", 301, 302, 303, true, {}, {"*", "NOCONTENT"}, {}};
  question.Add(9);
  check("question.strict", question);
  question.is_strict = false;
  question.readable.emplace(1, "doc:*");
  check("question.readable", question);

  searching::Matches matches;
  matches.is_behind = true;
  check("matches.behind", matches);
  matches.is_inherited = true;
  check("matches.inherited", matches);
  matches = {true, false, {}, {}, {0, 304, 305, 306, 307, false, "failure", "key"}};
  matches.tallies[300] = {301, 302, 303};
  matches.hits.push_back({{"rank", "key"}, "final", {{"name", "value"}}, {}});
  check("matches.more", matches);
  samples.Check("place_of_definition", std::string(kIndexesKey) + " " + FieldOfIndex(12, "index"));
}

// Nodes compare the hashes of their definitions, and the ranks of their hits.
TEST(FormatOfRingSearch, DefinitionsAndRanksStayAsFrozen) {
  Samples samples(3, "search_ranks");
  constexpr std::string_view kWords =
      "index SCHEMA text TEXT SORTABLE tag TAG number NUMERIC missing NUMERIC "
      "v VECTOR FLAT 6 TYPE FLOAT32 DIM 1 DISTANCE_METRIC L2";
  const SharedDefinition definition = ParseIndexDefinition(SplitAt(kWords, " ")).value();
  samples.Check("definition", definition->stored, [](const std::string& bytes) {
    const auto decoded = DecodeIndexDefinition(bytes);
    return decoded && (*decoded)->FindField("v") == size_t{4};
  });
  samples.Check("definition.hash", BytesOfNumbers({definition->hash}));

  constexpr std::string_view kFloat2("\0\0\0\x40", 4);
  constexpr std::string_view kFloat0("\0\0\0\0", 4);
  const Copy hash = After(
      {{"hset", "k", "text", "Wheel", "tag", "Red", "number", "-1.5", "v", kFloat2}}, {.level = 3});
  const auto check = [&](const std::string& name, const CommandWords& words) {
    FoundDocument found;
    ASSERT_EQ(TestSearchDocument(ParseSearchRequest(definition, words).value(), "k", hash.object,
                                 View{kWallMs, 0}, &found),
              DocumentTest::kMatch);
    samples.Check(name, found.hit.rank + found.final_rank);
  };
  for (const char* field : {"text", "tag", "number", "missing"}) {
    check(std::string(field) + ".ascending", {"*", "SORTBY", field});
    check(std::string(field) + ".descending", {"*", "SORTBY", field, "DESC"});
  }
  check("nearest",
        {"*=>[KNN 1 @v $p]", "SORTBY", "tag", "PARAMS", "2", "p", kFloat0, "DIALECT", "2"});
}

TEST(FormatOfRingSearch, ScoresStayAsFrozen) {
  Samples samples(4, "search_scores");
  const auto check = [&samples]<typename Body>(const char* name, const Body& body) {
    samples.Check(name, body.Encode(), [](const std::string& bytes) {
      const auto decoded = Body::Decode(bytes);
      return decoded && decoded->Encode() == bytes &&
             !Body::Decode(bytes.substr(0, bytes.size() - 1));
    });
  };
  searching::Question question{300, "index", 301, 302, 303, false, {}, {"wheels | car*"}, {}};
  question.asks_for_counts = true;
  check("question.counts", question);
  question.asks_for_counts = false;
  question.basis = {2.5, {0.75, 1}};
  check("question.basis", question);

  searching::Matches matches;
  matches.counts = {{{1, 300}, {301, 2}}, {}, {{302, 303}}};
  check("matches.counts", matches);
  matches.counts.clear();
  matches.hits.emplace_back().score = 1.5;
  matches.hits.back().hit = {"rank", "key"};
  check("matches.scores", matches);

  const std::string stored = WithRankedText(
      ParseIndexDefinition(SplitAt("index SCHEMA text TEXT WEIGHT 3", " ")).value()->stored);
  samples.Check("definition", stored, [](const std::string& bytes) {
    const auto decoded = DecodeIndexDefinition(bytes);
    return decoded && (*decoded)->ranks_text && (*decoded)->stored == bytes;
  });
  const Copy hash = After({{"hset", "k", "text", "a wheel, the cart and wheels"}}, {.level = 4});
  FoundDocument found;
  ASSERT_EQ(TestSearchDocument(question.Parse(DecodeIndexDefinition(stored).value()).value(), "k",
                               hash.object, View{kWallMs, 0}, &found),
            DocumentTest::kMatch);
  samples.Check("rank", found.hit.rank);
}

}  // namespace
}  // namespace cartwheel::frozen
