// The scores of text, by BM25 (docs/internals/search-scores.md). All nodes compute the same score
// for a document, because the coordinator gives them the same ScoreBasis.
//
// To get scores, set SearchRequest::with_scores, as WITHSCORES does. The coordinator then fetches
// the basis, and each FoundDocument of the page has its `score`. Without scored words that is 0.
#pragma once

#include <absl/container/inlined_vector.h>

#include <cstdint>
#include <span>
#include <string_view>
#include <vector>

#include "base/work_meter.h"
#include "search/option_words.h"
#include "search/query.h"
#include "search/request.h"

namespace cartwheel {

// A short hash of a word's stem. Equal words have equal fingerprints.
using Fingerprint = uint16_t;

// A word or a pattern of a query, in one TEXT field. A phrase has one for each of its words.
struct ScoredTerm {
  const QueryNode* leaf = nullptr;  // the condition that it comes from
  QueryNode word;                   // the condition for one token
  // Each matching token has one of these. A pattern has none.
  absl::InlinedVector<Fingerprint, 2> fingerprints = {};
};

// Reads WITHSCORES or SCORER, if one comes next.
bool TakeScoreOption(OptionWords* words, SearchRequest* request);

// Whether the node is a condition on words, as opposed to tags or numbers.
bool IsScoredLeaf(const IndexDefinition& definition, const QueryNode& node);
// In the order of the query, without the negated ones.
std::vector<ScoredTerm> ScoredTermsOf(const SearchRequest& request);
// A field with NOSTEM has other fingerprints for the same word. The term must be no pattern.
void AddFingerprintsOfAllFields(const IndexDefinition& definition, ScoredTerm* term);
// Whether the order of the hits, or the reply, depends on a ScoreBasis.
bool NeedsScoreBasis(const SearchRequest& request);

// The partitions in which a count is not 0, in rising order, with its value there.
using PartitionCounts = std::vector<std::pair<uint32_t, uint64_t>>;

// The counts of a whole index, in this order: its documents, their words, and then for each scored
// term the documents that have it.
inline constexpr size_t kFirstTermCount = 2;
ScoreBasis BasisOfCounts(const SearchRequest& request, std::span<const uint64_t> counts);

// One for each word of the TEXT fields, in their order.
void ReadFingerprints(const IndexDefinition& definition, std::string_view cells, WorkMeter* meter,
                      std::vector<Fingerprint>* fingerprints);

class TextScorer {
 public:
  // The request must have a basis, and must outlive this.
  explicit TextScorer(const SearchRequest& request);

  // Only the terms of `leaves` count, which are in the order of the query. These add to `work`.
  double Score(std::string_view cells, size_t words, std::span<const QueryNode* const> leaves,
               WorkMeter* meter, uint64_t* work) const;
  // No document with these fingerprints has a higher score.
  double Ceiling(std::span<const Fingerprint> fingerprints, uint64_t* work) const;
  size_t CountWords(std::string_view cells, WorkMeter* meter, uint64_t* work) const;

 private:
  double Damping(size_t words) const;

  const IndexDefinition& definition_;
  const double mean_words_;
  const std::vector<ScoredTerm> terms_;
  std::vector<double> factors_;  // by term: its idf times all weights
};

}  // namespace cartwheel
