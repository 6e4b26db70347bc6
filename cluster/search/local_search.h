// LocalSearch answers one Question from this node's index, in slices. It begins only when the index
// is current, so it sees each write that this node had stored when the question came.
//
// At a strict database's home, the hits and their contents are those of one moment between two
// batches. They leave after a barrier in the same tenure.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <utility>

#include "cluster/search/catalog.h"
#include "cluster/search/question.h"
#include "search/document_trial.h"
#include "search/index_search.h"
#include "search/word_counts.h"

namespace cartwheel::searching {

class LocalSearch {
 public:
  LocalSearch(Catalog* catalog, strict::Databases* strict, uint64_t epoch, Question question)
      : catalog_(catalog), strict_(strict), epoch_(epoch), question_(std::move(question)) {}

  // Call it again after kWorks and kBuilds.
  MatchesStatus Advance(Turn* turn);
  // Before kDone, these are only the index's figures.
  Matches TakeMatches(MatchesStatus status);

 private:
  // One pass over the index.
  struct Pass {
    std::shared_ptr<const KeptIndex::Lease> lease;
    View view = {};
    std::unique_ptr<IndexSearch> search;      // nullptr once it has ended
    std::unique_ptr<ScoreCounting> counting;  // instead of a search
    std::vector<Tally> tallies;               // by partition
    Matches matches;
    std::map<std::string, FoundDocument> early;  // by key, loaded as the pass began
    std::unique_ptr<DocumentTrial> trial;        // of the hit at `loaded`
    size_t loaded = 0;  // the hits before this index have the contents that they need
    size_t warm = 0;    // the same for records in memory
    size_t bytes = 0;
  };

  bool MayServe(Turn* turn);
  bool MayWork(Turn* turn) const;
  bool IsReadable(Turn* turn, std::string_view key) const;
  // Returns whether the search has ended.
  bool Search(Turn* turn);
  MatchesStatus Count(Turn* turn);
  bool IsBehind(const NodeContext& context) const;
  void Conclude(const NodeContext& context, const KeptIndex& index);
  bool IsInMemory(NodeContext* context, const Position& position);
  // Returns nullptr if the key cannot be read.
  std::unique_ptr<DocumentTrial> Load(NodeContext* context, const KeyRef& key) const;
  void LoadEarly(Turn* turn, const std::vector<FoundDocument>& likely);
  MatchesStatus LoadContents(Turn* turn, const KeptIndex& index);

  Catalog* const catalog_;
  strict::Databases* const strict_;
  const uint64_t epoch_;  // the coordinator's
  const Question question_;
  uint64_t refreshed_ = 0;  // Catalog::Refresh
  std::optional<SearchRequest> request_;
  Pass pass_;
  int passes_ = 0;
  std::optional<HomeBallot> ballot_;
  ReadTicket ticket_;
  Pending barrier_;
};

}  // namespace cartwheel::searching
