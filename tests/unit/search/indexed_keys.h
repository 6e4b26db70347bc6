// Keys that real commands write, and an index over them. The fuzz target uses it too.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "base/hash.h"
#include "base/text.h"
#include "search/index_search.h"
#include "search/word_counts.h"
#include "tests/unit/commands/json/json_side.h"

namespace cartwheel {

struct IndexedKeys {
  using Strings = std::vector<std::string>;
  static constexpr uint32_t kPartitions = 4;
  struct Page {
    uint64_t total = 0;
    Strings keys;
    std::vector<FoundDocument> found;
    std::string error;
  };

  explicit IndexedKeys(const std::vector<std::string_view>& words)
      : index(ParseIndexDefinition(words).value()) {}
  explicit IndexedKeys(std::string_view line) : IndexedKeys(SplitAt(line, " ")) {}

  static std::vector<std::string_view> Views(const Strings& words) {
    return {words.begin(), words.end()};
  }
  static bool All(const IndexedKey&) { return true; }

  void Read(const std::string& key) {
    ReadSearchDocument(*index.definition(), sides[key].object, view, &last);
    index.Put(PositionIn(Crc16(key) % kSlotCount, 0, key), key, last);
  }
  void Run(Strings command) {
    const std::string key = std::exchange(command[1], "k");
    CHECK(!sides[key].Run(command).starts_with('-'));
    Read(key);
  }
  SearchResult<SearchRequest> Parse(const Strings& words) const {
    return ParseSearchRequest(index.definition(), Views(words));
  }

  static std::vector<uint64_t> Sums(const std::vector<PartitionCounts>& counts) {
    std::vector<uint64_t> sums(counts.size());
    for (size_t i = 0; i < counts.size(); ++i) {
      for (const auto& [partition, count] : counts[i]) sums[i] += count;
    }
    return sums;
  }
  std::vector<PartitionCounts> Count(const SearchRequest& request, uint64_t* work) {
    ScoreCounting counting(&index, request, kPartitions);
    while (!counting.Step(work)) {
    }
    return counting.TakeCounts();
  }

  // Also checks that the index and the test of single documents agree.
  Page Search(const Strings& words) {
    auto request = Parse(words);
    if (!request) return {0, {}, {}, request.error()};
    if (uint64_t work = 0; NeedsScoreBasis(*request))
      request->basis = BasisOfCounts(*request, Sums(Count(*request, &work)));
    IndexSearch search(&index, *request, request->wanted());
    uint64_t matches = 0;
    while (!search.Step(1000, [&](const IndexedKey&) { return ++matches != 0; })) {
    }
    Page page;
    std::vector<SearchHit> hits;
    for (const auto& [key, side] : sides) {
      FoundDocument found;
      if (TestSearchDocument(*request, key, side.object, view, &found) != DocumentTest::kMatch)
        continue;
      hits.push_back(found.hit);
      page.found.push_back(std::move(found));
    }
    CHECK(matches == hits.size() && search.has_more() == (hits.size() > request->wanted()));
    std::sort(hits.begin(), hits.end());
    if (search.has_more()) hits.resize(request->wanted());
    CHECK(search.TakeHits() == hits);
    page.total = CutSearchPage(*request, matches, &page.found);
    for (const FoundDocument& found : page.found) page.keys.push_back(found.hit.key);
    return page;
  }

  SearchIndex index;
  std::map<std::string, JsonSide> sides;
  View view = {1, 0};
  SearchDocument last;
};

}  // namespace cartwheel
