// Candidates: the united hits of a covering set. It reads a key by quorum and tests it again, if
// the reply shows the key, or if the replicas differ about it and that changes the reply.
//
// Invariant: a match that is no candidate ranks behind the horizon.
#pragma once

#include <deque>
#include <optional>
#include <utility>
#include <vector>

#include "cluster/search/covering_set.h"
#include "search/document_trial.h"

namespace cartwheel::searching {

class Candidates {
 public:
  enum class State : uint8_t { kReads, kSettled, kTooFew, kTooLarge, kFailed };

  // `request` outlives this. `matches` is the replicas' count.
  Candidates(const CoveringSet& set, const SearchRequest* request, uint64_t matches);

  // Adds what the reads must wait for to `answer`. After kFailed, that has the failure.
  State Advance(Turn* turn, uint32_t db, uint8_t r, Answer* answer);
  // These need kSettled.
  uint64_t Total() const;
  std::vector<FoundDocument> TakeBest();

 private:
  struct Candidate {
    FoundDocument found;
    size_t votes = 1;  // the replicas that give it this rank
    bool is_agreed = false;
    bool is_read = false;
    bool is_refuted = false;
  };

  bool NeedsRead(size_t index) const;
  // Takes the result of `trial_`. Returns false if it has none.
  bool Conclude(Turn* turn, Candidate* candidate);
  void Sort();
  // Chooses the next keys to read. Returns false while a thread fetches this node's copies.
  bool StartReads(Turn* turn, uint32_t db, uint8_t r);

  const SearchRequest* const request_;
  uint64_t matches_;
  std::vector<Candidate> all_;  // sorted while no read is open
  // The best of the last hits of the replicas that have more. Nothing: all matches are here.
  std::optional<SearchHit> horizon_;
  std::deque<std::pair<size_t, Pending>> reads_;
  std::optional<DocumentTrial> trial_;  // of the first of `reads_`
  ReadTicket ticket_;
  bool is_sorted_ = false;
  size_t bytes_ = 0;
};

}  // namespace cartwheel::searching
