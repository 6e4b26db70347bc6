// The definitions, questions and matches of search, which level 3 adds and level 4 extends.
#include <gtest/gtest.h>

#include <string>

#include "base/text.h"
#include "cluster/search/aggregation.h"
#include "cluster/search/cursor_call.h"
#include "cluster/search/idle_call.h"
#include "cluster/search/question.h"
#include "tests/unit/formats/frozen_values.h"
#include "tests/unit/formats/samples.h"

namespace cartwheel::frozen {
namespace {

template <typename Body>
void CheckBody(Samples* samples, const char* name, const Body& body) {
  samples->Check(name, body.Encode(), [](const std::string& bytes) {
    const auto decoded = Body::Decode(bytes);
    return decoded && decoded->Encode() == bytes &&
           !Body::Decode(bytes.substr(0, bytes.size() - 1));
  });
}

TEST(FormatOfRingSearch, StaysAsFrozen) {
  Samples samples(3, "ring_search");
  searching::Question question{300, "index", 301, 302, 303, true, {}, {"*", "NOCONTENT"}, {}};
  question.Add(9);
  CheckBody(&samples, "question.strict", question);
  question.is_strict = false;
  question.readable.emplace(1, "doc:*");
  CheckBody(&samples, "question.readable", question);

  searching::Matches matches;
  matches.is_behind = true;
  CheckBody(&samples, "matches.behind", matches);
  matches.is_inherited = true;
  CheckBody(&samples, "matches.inherited", matches);
  matches = {true, false, {}, {}, {0, 304, 305, 306, 307, false, "failure", "key"}};
  matches.tallies[300] = {301, 302, 303};
  matches.hits.push_back({{"rank", "key"}, "final", {{"name", "value"}}, {}});
  CheckBody(&samples, "matches.more", matches);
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
  const Copy hash =
      After({{"hset", "k", "text", "Wheel", "tag", "Red", "number", "-1.5", "v", kFloat2}});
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
  searching::Question question{300, "index", 301, 302, 303, false, {}, {"wheels | car*"}, {}};
  question.asks_for_counts = true;
  CheckBody(&samples, "question.counts", question);
  question.asks_for_counts = false;
  question.basis = {2.5, {0.75, 1}};
  CheckBody(&samples, "question.basis", question);

  searching::Matches matches;
  matches.counts = {{{1, 300}, {301, 2}}, {}, {{302, 303}}};
  CheckBody(&samples, "matches.counts", matches);
  matches.counts.clear();
  matches.hits.emplace_back().score = 1.5;
  matches.hits.back().hit = {"rank", "key"};
  CheckBody(&samples, "matches.scores", matches);

  const std::string stored =
      ParseIndexDefinition(SplitAt("index SCHEMA text TEXT WEIGHT 3", " "), IndexForm::kRanked)
          .value()
          ->stored;
  samples.Check("definition", stored, [](const std::string& bytes) {
    const auto decoded = DecodeIndexDefinition(bytes);
    return decoded && (*decoded)->ranks_text && (*decoded)->stored == bytes;
  });
  const Copy hash = After({{"hset", "k", "text", "a wheel, the cart and wheels"}});
  FoundDocument found;
  ASSERT_EQ(TestSearchDocument(question.Parse(DecodeIndexDefinition(stored).value()).value(), "k",
                               hash.object, View{kWallMs, 0}, &found),
            DocumentTest::kMatch);
  samples.Check("rank", found.hit.rank);
}

TEST(FormatOfRingSearch, RoundsAndCursorsStayAsFrozen) {
  Samples samples(4, "search_cursors");
  searching::Question question{300, "index", 301, 302, 303, false, {}, {"*"}, {}};
  question.round = {304, 305, SearchHit{"rank", "key"}};
  CheckBody(&samples, "question.after", question);
  question.round = {0, 306, std::nullopt};
  question.round->is_by_key = true;
  CheckBody(&samples, "question.by_key", question);
  question.round->lists_tags = true;
  CheckBody(&samples, "question.tags", question);

  CheckBody(&samples, "call.read", searching::CursorCall{false, true, 300, 301, 302, 303});
  CheckBody(&samples, "call.delete", searching::CursorCall{true, false, 300, 301, 302, 0});
  samples.Check("reply", searching::EncodeCursorReply({0, 0, searching::AnswerOfReply(":1\r\n")}));
  samples.Check("refusal", searching::EncodeCursorReply({0, 0, searching::RefusalOf("ERR text")}));
  // Each node must be able to tell where a cursor lives.
  samples.Check("number", BytesOfNumbers({searching::DrawCursorNumber(300, 301)}));
}

TEST(FormatOfRingSearch, TypedRoundsAndTemporaryIndexesStayAsFrozen) {
  Samples samples(5, "search");
  searching::Question question{300, "index", 301, 302, 303, false, {}, {"*"}, {}};
  question.round = {.limit = 304, .keeps_quotes = true};
  CheckBody(&samples, "question.quotes", question);

  const SharedDefinition definition =
      ParseIndexDefinition(SplitAt("index TEMPORARY 3 SCHEMA t TAG", " "), IndexForm::kTemporary)
          .value();
  const auto is_same = [&](const std::string& bytes) {
    const auto decoded = DecodeIndexDefinition(bytes);
    return decoded && (*decoded)->idle_us == 3'000'000 && (*decoded)->hash == definition->hash;
  };
  samples.Check("definition.temporary", definition->stored, is_same);
  samples.Check("definition.ending", WithForm(definition->stored, IndexForm::kEnding), is_same);
  CheckBody(&samples, "idle.call", searching::IdleCall{{300, "index"}, 301, {302, 303}});
  samples.Check("idle.reply", searching::EncodeIdleReply(304),
                [](const std::string& bytes) { return searching::DecodeIdleReply(bytes) == 304; });
  EXPECT_EQ(definition->FormAt(LevelOf(Feature::kTemporaryIndexes) - 1), IndexForm::kRanked);
}

}  // namespace
}  // namespace cartwheel::frozen
