// Aggregations: all that this node coordinates, running or paused as cursors. It bounds their
// number and memory, and takes each FT.CURSOR to the node that has the cursor.
#pragma once

#include <deque>
#include <list>
#include <map>
#include <memory>
#include <string>
#include <utility>

#include "cluster/search/aggregation.h"
#include "cluster/search/cursor_call.h"

namespace cartwheel::searching {

class Aggregations {
 public:
  explicit Aggregations(const ClientSearch::Uses& uses) : uses_(uses), turn_(uses.turn) {}

  static bool Serves(SearchOperation::Verb verb) {
    return verb >= SearchOperation::Verb::kAggregate &&
           verb <= SearchOperation::Verb::kDeleteCursor;
  }
  void Start(uint64_t client, SearchOperation&& operation);
  // The sender repeats a call until it has the reply.
  void OnCall(NodeId from, uint64_t request, const CursorCall& call);
  void Work();

  bool is_running() const { return !running_.empty(); }
  bool IsIdle() const {
    return running_.empty() && cursors_.empty() && retired_.empty() && forwarded_.empty() &&
           sent_.empty() && answers_.empty();
  }

 private:
  // A client of this node, or with `node` the request of another.
  struct Asker {
    uint64_t id = 0;
    NodeId node = 0;
    bool operator==(const Asker&) const = default;
  };
  struct Entry {
    std::unique_ptr<Aggregation> aggregation;
    std::optional<Asker> asker;  // who waits for the present page
    uint64_t cursor = 0;
    size_t bytes = 0;                    // as `bytes_` has counted them
    int64_t idle_until_us = 0;           // 0 until its first page has ended
    std::deque<uint64_t> requests = {};  // the last ones, so that no late repeat skips a page
  };
  struct Forwarded {
    uint64_t client = 0;
    std::shared_ptr<Asking> asking;
  };
  // A cursor's last reply to another node. That asks again if the reply gets lost.
  struct Sent {
    Asker asker;
    std::string reply;
    uint64_t after = 0;
    int64_t again_us = 0;
    int64_t until_us = 0;
  };

  int64_t NowUs() const { return turn_->step.now.mono_us; }
  void Forward(uint64_t client, const CursorCall& call);
  bool AwaitForwarded(const Forwarded& forwarded);
  bool HasEnded(Entry* cursor) const;
  void Serve(const Asker& asker, const CursorCall& call);
  void Reply(const Asker& asker, uint64_t cursor, Answer&& answer);
  void Send(Sent* sent);
  void OpenCursor(const std::shared_ptr<Entry>& entry);
  // Returns whether the page has ended.
  bool Run(const std::shared_ptr<Entry>& entry);
  void Retire(Entry* entry);
  void Expire();

  const ClientSearch::Uses uses_;
  Turn* const turn_;
  std::list<std::shared_ptr<Entry>> running_;
  std::map<uint64_t, std::shared_ptr<Entry>> cursors_;
  std::deque<std::unique_ptr<Aggregation>> retired_;
  std::list<Forwarded> forwarded_;
  std::map<uint64_t, Sent> sent_;  // by cursor
  std::vector<Answer> answers_;    // for this node's clients, at the end of the turn
  size_t bytes_ = 0;               // of all entries and sent replies
  int64_t expire_us_ = 0;
};

}  // namespace cartwheel::searching
