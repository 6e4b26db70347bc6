// RunInFlight: the commands of a run that have gone to their replicas (docs/internals/runs.md). One
// Call holds their place in the connection's queue. Their replies come in any order, and leave
// together. A command whose answer is no plain reply gets a Call of its own. The loop's thread
// only.
#pragma once

#include <absl/functional/function_ref.h>

#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "cluster/api/client_op.h"
#include "cluster/api/run.h"

namespace cartwheel {

class Call;
struct Command;
struct Server;
class RunPool;

class RunInFlight {
 public:
  using Words = std::span<const std::string_view>;

  RunInFlight(RunPool* pool, uint64_t id) : pool_(pool), id_(id) {}

  // The rows of the run are those of the command table. Returns SentRun::id.
  uint64_t Begin(Server* server, Call* place, const CommandRun& run, int64_t now_us);
  size_t size() const { return items_.size(); }
  size_t word_bytes() const { return words_.size(); }
  void ForEachCommand(absl::FunctionRef<void(const Command&, Words)> visit) const;

  // Each of these may finish the run. The caller must not use it afterwards.
  void Deliver(const Replies::Reply& reply, std::string_view text, int64_t now_us);
  void Deliver(Answer&& answer);
  // The call of one of its commands has finished.
  void TakeReplyOf(Call* call);
  // Some commands take long, so the replies before them no longer wait.
  void StopWaiting();
  // The client is gone.
  void Abandon();

 private:
  struct Item {
    const Command* command = nullptr;
    uint32_t words_begin = 0;
    size_t reply_begin = 0;
    size_t reply_bytes = 0;
    bool has_reply = false;
    Call* call = nullptr;  // its own, until that has finished
  };

  std::vector<std::string_view> WordsOf(const Item& item) const;
  bool EndsIfAbandoned();
  void GiveCall(Item* item, Answer&& answer);
  void SetReply(size_t index, std::string_view text, uint64_t after);
  void PassOn();

  RunPool* const pool_;
  const uint64_t id_;
  Server* server_ = nullptr;
  Call* place_ = nullptr;  // nullptr if the run is free or abandoned
  int64_t begun_us_ = 0;
  std::vector<Item> items_;
  std::string words_;      // { count:varint { word:bytes } }
  std::string replies_;    // that wait for earlier ones
  size_t unanswered_ = 0;  // by the core
  size_t without_reply_ = 0;
  size_t passed_ = 0;  // replies that are with `place_`
  bool is_watched_ = false;
  bool has_waited_ = false;
};

// Reuses the runs in flight, and routes the core's answers to them.
class RunPool {
 public:
  static bool IsOfRun(uint64_t id) { return id >> kTagShift == 1; }
  static size_t IndexInRun(uint64_t id) { return id % CommandRun::kMostCommands; }

  RunInFlight* Take();
  void Return(RunInFlight* run) { free_.push_back(run); }
  void Deliver(const Replies& replies);
  void Deliver(Answer&& answer) { RunOf(answer.id).Deliver(std::move(answer)); }
  // Calls StopWaiting a moment later. The run may be another one by then, which does no harm.
  void Watch(Server* server, RunInFlight* run);

 private:
  static constexpr int kTagShift = 61;  // above the ids of calls, and below CallPool::Expect's

  RunInFlight& RunOf(uint64_t id) const {
    return *runs_[(id - (uint64_t{1} << kTagShift)) / CommandRun::kMostCommands];
  }

  std::vector<std::unique_ptr<RunInFlight>> runs_;
  std::vector<RunInFlight*> free_;
  std::vector<RunInFlight*> watched_;
};

}  // namespace cartwheel
