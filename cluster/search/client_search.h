// ClientSearch: one SearchOperation at its coordinator. Each begins with a read of the definitions.
// A change then runs as a program on their hash. A query asks a covering set, and tests its hits.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "cluster/search/candidates.h"

namespace cartwheel::searching {

class ClientSearch {
 public:
  struct Uses {
    Turn* turn;
    Catalog* catalog;
    Exchange* exchange;
    const strict::Databases* strict;
  };

  ClientSearch(const Uses& uses, uint64_t client, SearchOperation&& operation);
  ClientSearch(const ClientSearch&) = delete;
  ClientSearch& operator=(const ClientSearch&) = delete;

  // Returns true once it has answered.
  bool Advance();

 private:
  using Verb = SearchOperation::Verb;
  using Outcome = SearchFindings::Outcome;
  enum class Stage : uint8_t {
    kNew,
    kLooksUp,
    kWrites,
    kRefreshes,
    kFindsHome,
    kAsks,
    kTests,
    kEnded
  };

  void Step();
  // The result of `pending_`, once it has come. A failure ends the operation.
  template <typename Result>
  Result* Await();
  void End(Outcome outcome, std::string error = {});
  void Fail(decltype(Answer::result) failure);
  bool searches() const { return operation_.verb >= Verb::kInfo; }

  void LookUp();
  void OnDefinitions(Object* object);
  void Change(const Definitions& definitions);
  void OnWritten(const std::string& reply);
  void Prepare(const std::string& stored);
  NodeId Home() const;
  void Ask();
  void AwaitMatches();
  void OnStalled(CoveringSet::State state);
  void OnCovered();
  void AwaitTests();
  void Show(uint64_t matches, std::vector<FoundDocument> best);

  const Uses uses_;
  Turn* const turn_;
  NodeContext* const context_;
  const SearchOperation operation_;
  const int64_t began_us_;
  Stage stage_ = Stage::kNew;
  Answer answer_;
  SearchFindings findings_;
  Pending pending_;
  uint64_t refreshed_ = 0;  // Catalog::Refresh

  SearchRequest request_;
  Question question_;
  uint64_t epoch_ = 0;  // of the question
  NodeId home_ = 0;
  int64_t hoped_us_ = 0;  // when enough replicas last worked on it
  int stalls_ = 0;
  std::optional<CoveringSet> set_;
  std::optional<Candidates> candidates_;
};

}  // namespace cartwheel::searching
