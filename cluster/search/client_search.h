// ClientSearch: one SearchOperation at its coordinator. Each begins with a read of the definitions.
// A change then runs as a program on their hash. A query asks a covering set, and tests its hits.
// It does so in several rounds if its LIMIT reaches far. For an aggregation, it only finds the
// definition, or runs one round.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "cluster/search/aliases.h"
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

  // How the operation treats a temporary index.
  enum class Role : uint8_t {
    kUses,         // it counts as a use, and waits while the index is ending
    kTriesExpiry,  // it does neither
    kExpires,      // it finds only an index that is ending
  };

  ClientSearch(const Uses& uses, uint64_t client, SearchOperation&& operation,
               std::optional<SearchRound> round = {}, Role role = Role::kUses);
  ClientSearch(const ClientSearch&) = delete;
  ClientSearch& operator=(const ClientSearch&) = delete;

  // Returns the answer at the end. Do not call it again then.
  std::optional<Answer> Advance();
  // Whether it was refused for the size of its documents.
  bool is_too_large() const { return is_too_large_; }

 private:
  using Verb = SearchOperation::Verb;
  using Outcome = SearchFindings::Outcome;
  enum class Stage : uint8_t {
    kNew,
    kLooksUp,
    kAwaitsEnd,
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
  void EndTooLarge();
  bool searches() const { return operation_.verb >= Verb::kInfo && !changes_alias(); }
  bool changes_alias() const { return operation_.verb >= Verb::kAddAlias; }

  void LookUp();
  void OnDefinitions(Object* object);
  void AwaitEnd();
  void List(const Key& name, const Definitions& definitions);
  void Change(const Key& name, const Definitions& definitions, const Aliases& aliases);
  void ChangeAlias(const Definitions& definitions, const Aliases& aliases);
  void Write(const std::vector<std::string>& words);
  void OnWritten(const std::string& reply);
  void Prepare(const std::string& stored);
  void PlanRound(std::optional<SearchHit> after);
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
  const std::optional<SearchRound> round_;
  const Role role_;
  const int64_t began_us_;
  int64_t looked_us_ = 0;    // the last read of the definitions
  std::optional<Key> used_;  // a temporary index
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
  // What is left of a LIMIT that needs several rounds.
  struct Rest {
    uint32_t offset = 0;
    uint32_t limit = 0;
    size_t bytes = 0;  // of the hits so far
  };
  std::optional<Rest> rest_;
  bool is_too_large_ = false;
  std::optional<CoveringSet> set_;
  std::optional<Candidates> candidates_;
};

}  // namespace cartwheel::searching
