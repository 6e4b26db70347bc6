// Exchange carries questions to replicas and their matches back, also within this node. It runs the
// searches that this node is asked for, and ends those that nobody asks for any more.
#pragma once

#include <list>
#include <map>
#include <memory>
#include <string>

#include "cluster/search/local_search.h"

namespace cartwheel::searching {

// A question to one replica. The exchange repeats it while somebody holds it.
struct Asking {
  NodeId node = 0;
  uint64_t epoch = 0;
  std::string question;
  MatchesStatus status = MatchesStatus::kWorks;  // kDone is final
  bool is_silent = false;
  Matches matches = {};
  bool wants_reply = false;  // it is no Question, so `reply` takes the place of `matches`
  std::string reply = {};
  bool has_news = false;  // `status` or `is_silent` has changed; the holder resets this
  int64_t heard_us = 0;
  int64_t repeat_us = 0;

  bool is_done() const { return status == MatchesStatus::kDone; }
  bool Says(MatchesStatus what) const { return status == what && !is_silent; }
};

class Exchange {
 public:
  Exchange(Turn* turn, Catalog* catalog, strict::Databases* strict)
      : turn_(turn), catalog_(catalog), strict_(strict) {}

  std::shared_ptr<Asking> Ask(NodeId node, const Question& question);
  // Another part of that node answers these bytes (cluster/search/cursor_call.h).
  std::shared_ptr<Asking> AskForReply(NodeId node, std::string call);
  void OnRequest(NodeId from, const MatchesRequest& request);
  void OnResponse(NodeId from, const MatchesResponse& response);
  void OnPeerLost(NodeId peer);

  // Sends the questions that are due.
  void Repeat();
  void RunSearches();
  // Whether a search has not had its first turn.
  bool has_new_search() const { return has_new_search_; }
  bool IsIdle() const { return open_.empty() && jobs_.empty(); }

 private:
  struct Job {
    NodeId from = 0;
    uint64_t request = 0;
    std::unique_ptr<LocalSearch> search;  // nullptr while its large response travels
    int64_t until_us = 0;
    MatchesStatus told = MatchesStatus::kWorks;
    bool is_asked_again = false;
  };

  std::shared_ptr<Asking> Open(NodeId node, std::string question);
  // Returns nullptr if nobody waits for that response.
  std::shared_ptr<Asking> Hear(NodeId from, uint64_t request, MatchesStatus status);
  void Send(uint64_t request, Asking* asking);
  void Take(NodeId from, uint64_t request, MatchesStatus status, Matches&& matches);
  // Returns the bytes that it has sent.
  size_t Respond(const Job& job, MatchesStatus status);
  // Returns whether the job is over.
  bool Run(Job* job);

  Turn* const turn_;
  Catalog* const catalog_;
  strict::Databases* const strict_;
  std::map<uint64_t, std::weak_ptr<Asking>> open_;
  std::list<Job> jobs_;
  bool has_new_search_ = false;
};

}  // namespace cartwheel::searching
