// Reaper drops dead versions (tombstones and expired values) for good. It also prunes long
// contexts, and adds up the parts of counters. It never lets an older version come back. Dynamo
// leaves this open. Other stores drop a tombstone by its age, and a replica that was away never
// learns of it.
//
// One of the key's replicas proposes, in two polls. Each poll needs these votes, after a sync:
//   - All N replicas hold exactly this object, or nothing. To prune, all must hold the object.
//     Each finds it dead and old by its own clock.
//   - No member of the ring keeps a hint or a left-over of the slot.
// After the first poll, no node holds an older version. Nodes refuse messages older than
// OldestDataUs. So the second poll comes after that time, and finds whatever has arrived
// meanwhile.
//
// Then the replicas drop the versions that are unchanged. They refuse them for a while, because
// other replicas may still have them (cluster/replica/reaped_versions.h). A member that is down, or
// a new epoch, delays reaping. Nothing else depends on it.
//
// A whole site may be absent, if it cannot have heard of the key (cluster/sites/fences.h).
//
// The reaper finds its records in the engine's index of due times (storage/due.h).
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "cluster/api/survey.h"
#include "cluster/messages/messages.h"
#include "cluster/repair/handoff.h"
#include "cluster/replica/due_walk.h"
#include "cluster/shared/node_context.h"

namespace cartwheel {

class Reaper {
 public:
  Reaper(NodeContext* context, const Handoff* handoff)
      : context_(context), handoff_(handoff), request_(context->random.Below(uint64_t{1} << 62)) {}

  void OnRequest(const NodeStep& step, NodeId from, const ReapRequest& request);
  void OnResponse(const NodeStep& step, NodeId from, const ReapResponse& response);
  void OnCommit(const NodeStep& step, NodeId from, const ReapCommit& commit);

  void Tick(const NodeStep& step);
  int64_t NextDeadline() const { return next_us_; }  // mono_us

 private:
  struct Entry {
    Position position;
    uint64_t hash;
    // Not on the wire.
    int64_t due_ms = 0;
    bool prunes = false;        // the object has a live value
    bool needs_absent = false;  // a site that is not asked may have a version of the key
  };
  // A member's vote on an entry, as a ReapResponse carries it.
  enum class Vote : char { kAgainst = 0, kFor = 1, kHasNothing = 2 };
  // Proposed entries, on their way through the two polls. All are of the current epoch.
  struct Batch {
    std::vector<Entry> entries;
    int poll = 1;
    int64_t due_us = 0;    // of the second poll
    bool asks_all = true;  // no site is absent from the current poll
  };
  struct Poll {
    Batch batch;
    Survey survey;
    uint64_t own_after = 0;  // the sequence that this node's own vote rests on
  };
  // A peer's poll, whose records a thread reads.
  struct Question {
    NodeId from = 0;
    uint64_t request = 0;
    std::vector<Entry> entries;
    ReadTicket ticket = {};
  };

  void FollowEpoch();
  bool MayPoll() const;
  OtherSites::Set AbsentSites() const;
  std::vector<NodeId> OtherVoters() const;
  bool NeedsNoneOf(OtherSites::Set absent, const CausalContext& context) const;
  // Returns false if the records are not read yet.
  bool AnswerPeer(const NodeStep& step, Question* question);
  void Find(const NodeStep& step);
  void Consider(const Now& now, const Due& due);
  void Ask(const NodeStep& step, Batch batch);
  // Returns whether the poll is over.
  bool FinishWhenAllSaidSo(const NodeStep& step, Poll* poll);
  // When the last of the entries died, for cluster/shared/forgetting.h. 0 below that level.
  int64_t LatestDeathIn(const Batch& batch) const;
  void Commit(const NodeStep& step, const Batch& batch);
  // A later pass proposes the entry again.
  void PutOff(const Entry& entry);
  // Entries that are found or proposed, and not yet settled.
  size_t InProcess() const;
  void Apply(const NodeStep& step, const std::vector<Entry>& entries);
  // How long this node waits before it proposes, in multiples of tombstone-min-age.
  std::optional<int64_t> Patience(uint16_t slot) const;
  bool MayGo(const Now& now, uint32_t db, const Object& object) const;
  bool IsOld(const Now& now, int64_t wall_ms) const;
  Vote VoteOn(const NodeStep& step, const Entry& entry, bool is_seen) const;
  static bool Allows(Vote vote, const Entry& entry);
  static void Encode(const std::vector<Entry>& entries, std::string* out);
  static std::optional<std::vector<Entry>> Decode(std::string_view bytes);

  static constexpr size_t kBatchEntries = 1000;
  static constexpr size_t kMostPolls = 8;  // at a time
  static constexpr size_t kMostQuestions = 256;
  // The second poll comes a minute after the first. So this allows 33,000 a second.
  static constexpr size_t kMostWaiting = 2'000'000;
  static constexpr int64_t kSliceUs = 100'000;
  static constexpr int64_t kPollingUs = 5'000;
  static constexpr int64_t kMaxPauseUs = 60'000'000;

  NodeContext* context_;
  const Handoff* handoff_;
  uint64_t epoch_ = 0;
  std::vector<DueWalk> walks_;  // one for each patience
  int64_t find_at_us_ = 0;
  bool finds_ = false;  // a search is under way
  std::vector<Entry> found_;
  // Starts at random, so that answers to an earlier run of this node match no request.
  uint64_t request_;
  std::map<uint64_t, Poll> polls_;  // by request
  std::deque<Batch> waiting_;       // for their second poll
  size_t waiting_entries_ = 0;
  std::deque<Question> questions_;
  int64_t next_us_ = 0;
};

// Shortens the long context of a string. Returns false if there is nothing to gain.
bool PruneContext(Object* object);

}  // namespace cartwheel
