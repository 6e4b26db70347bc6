// The questions and matches of search, which level 3 adds.
#include <gtest/gtest.h>

#include <string>

#include "cluster/search/question.h"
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

}  // namespace
}  // namespace cartwheel::frozen
