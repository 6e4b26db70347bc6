// IndexExpiry: one attempt to end a temporary index that seems idle (docs/internals/search.md).
// It asks the members, marks the definition, deletes the documents, and drops the index. After any
// failure it gives up, and a later attempt goes on from the mark.
#pragma once

#include <deque>
#include <list>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "cluster/search/client_search.h"
#include "cluster/search/idle_call.h"

namespace cartwheel::searching {

// This node's answer to the call. It is 0 if the node lacks that index.
int64_t IdleUsOf(const IdleCall& call, const NodeContext& context, Catalog* catalog,
                 int64_t mono_us);

class IndexExpiry {
 public:
  IndexExpiry(const ClientSearch::Uses& uses, const KeptIndex& index);

  // Returns true at the end. Do not call it again then.
  bool Advance();
  const Key& name() const { return name_; }

 private:
  enum class Stage : uint8_t { kTries, kAsks, kMarks, kFinds, kDeletes, kDrops, kEnded };

  void Step();
  void Search(Stage stage, SearchOperation::Verb verb, ClientSearch::Role role);
  // Returns nullptr until the search has succeeded. A failure ends the attempt.
  std::shared_ptr<SearchFindings> AwaitSearch();
  void AskMembers();
  void AwaitMembers();
  void NoteEnd(int64_t wall_ms);
  void AwaitMark();
  void FindPage();
  void TakePage(SearchFindings* page);
  void Delete();
  // Returns nullptr if the document stays.
  Pending DeleteIfOld(const Key& key, const Object& document);

  const ClientSearch::Uses uses_;
  Turn* const turn_;
  const Key name_;
  const SharedDefinition definition_;
  Stage stage_ = Stage::kEnded;
  std::optional<ClientSearch> search_;

  IdleCall call_;
  std::vector<std::shared_ptr<Asking>> askings_;
  int64_t asked_us_ = 0;
  Pending mark_;
  int64_t ended_ms_ = 0;  // a document that was written since then stays

  SearchRound round_;
  bool is_last_page_ = false;
  std::vector<std::string> keys_;                  // of the page, whose deletions have not begun
  std::deque<std::pair<Key, Pending>> reads_;      // under way, each before its deletion
  std::deque<std::pair<Key, Pending>> deletions_;  // under way
};

// IndexExpiries: the attempts of a node. Only the first live member of the ring makes any.
class IndexExpiries {
 public:
  explicit IndexExpiries(const ClientSearch::Uses& uses) : uses_(uses) {}

  void Work();
  bool IsIdle() const { return running_.empty(); }

 private:
  void StartDue();

  const ClientSearch::Uses uses_;
  std::list<IndexExpiry> running_;
  int64_t look_us_ = 0;
};

}  // namespace cartwheel::searching
