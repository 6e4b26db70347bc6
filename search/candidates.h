// CandidateRows proposes the rows that may match a query, a few at a time. By its end it has
// proposed each match that has not changed meanwhile. It may propose others, and a row twice.
#pragma once

#include <cstdint>
#include <memory>
#include <vector>

#include "search/index.h"
#include "search/query.h"

namespace cartwheel {

struct CandidateBatch {
  std::vector<const IndexRow*> rows;  // they last until the index changes
  uint64_t work = 0;
};

class CandidateRows {
 public:
  virtual ~CandidateRows() = default;
  // Adds a few rows, or none. Returns false at the end, and must not be called again.
  virtual bool Advance(CandidateBatch* batch) = 0;
};

// Both arguments must outlive the result.
std::unique_ptr<CandidateRows> CandidatesFor(const QueryNode& root, SearchIndex* index);

}  // namespace cartwheel
