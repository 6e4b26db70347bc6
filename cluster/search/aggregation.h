// Aggregation: one FT.AGGREGATE or FT.TAGVALS at its coordinator. It fetches the matches in rounds,
// feeds them to its pipeline, and writes the rows as RESP, one page at a time.
//
// Each round is a ClientSearch for the next keys in their order. So a key comes once at most,
// however many replicas have it, and whatever is written meanwhile.
#pragma once

#include <memory>
#include <optional>
#include <string>

#include "cluster/search/client_search.h"
#include "search/aggregate/pipeline.h"

namespace cartwheel::searching {

class Aggregation {
 public:
  // It begins with its first page.
  Aggregation(const ClientSearch::Uses& uses, SearchOperation&& operation);

  // Reads the definition and the words. Returns the plan from then on, unless that has failed.
  const aggregate::Plan* Prepare();
  // Begins another page. 0 rows: as many as the plan says.
  void BeginPage(uint32_t rows, bool is_resp3);
  // Returns the answer once the page is whole. Its reply names `cursor` if more rows may follow.
  std::optional<Answer> Advance(uint64_t cursor);
  // The next Advance answers with this error.
  void Refuse(std::string error);

  // Whether this node has had the index at an earlier call, and has it no more. It needs a plan.
  bool HasLostIndex();
  // Whether it has given its last page, or has failed.
  bool is_over() const { return is_over_; }
  const SearchOperation& operation() const { return operation_; }
  size_t bytes() const { return (pipeline_ ? pipeline_->bytes() : 0) + body_.size(); }
  // Frees its memory in slices. Returns true once the destructor is cheap.
  bool Shed();

 private:
  // The findings of `search_`, once they have come. A failure ends the aggregation.
  std::shared_ptr<SearchFindings> AwaitSearch();
  void StartRound();
  void EndRound(SearchFindings* findings);
  // Returns whether the page is whole.
  bool FillPage();
  void WriteRow(const aggregate::Row& row);
  std::string TakeReply(uint64_t cursor);

  const ClientSearch::Uses uses_;
  Turn* const turn_;
  SearchOperation operation_;
  SharedDefinition definition_;
  std::unique_ptr<aggregate::Pipeline> pipeline_;
  std::unique_ptr<ClientSearch> search_;
  SearchRound round_;
  bool is_over_ = false;
  SharedDefinition kept_;  // each KeptIndex has its own, also if the words are equal

  // Of the present page.
  Answer answer_;
  bool has_failed_ = false;  // `answer_` says why
  int64_t began_us_ = 0;
  uint32_t wanted_rows_ = 0;
  size_t rows_ = 0;
  std::string body_;
};

// The answer for an error line, or for an encoded reply.
SearchAnswer RefusalOf(std::string error);
SearchAnswer AnswerOfReply(std::string reply);

}  // namespace cartwheel::searching
