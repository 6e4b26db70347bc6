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
#pragma once

#include <cstdint>
#include <deque>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "cluster/context/node_context.h"
#include "cluster/messages/messages.h"
#include "cluster/repair/handoff.h"
#include "storage/record.h"

namespace cartwheel {

class Reaper {
 public:
  // Contexts longer than this are pruned.
  static constexpr size_t kLongContext = 50;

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
    bool prunes = false;  // the object has a live value; not on the wire
  };
  // A member's vote on an entry, as a ReapResponse carries it.
  enum class Vote : char { kAgainst = 0, kFor = 1, kHasNothing = 2 };
  // Proposed entries, on their way through the two polls.
  struct Batch {
    uint64_t epoch = 0;
    std::vector<Entry> entries;
    int poll = 1;
    int64_t due_us = 0;  // of the second poll
  };

  void Find(const NodeStep& step);
  void Ask(const NodeStep& step, Batch batch);
  void Finish(const NodeStep& step);
  void Commit(const NodeStep& step, const Batch& batch);
  void FinishWhenAllSaidSo(const NodeStep& step);
  void Apply(const NodeStep& step, const std::vector<Entry>& entries);
  // How long this node waits before it proposes, in multiples of tombstone-min-age.
  std::optional<int64_t> Patience(uint16_t slot) const;
  bool MayGo(const Now& now, const RecordView& record, const Object& object,
             int64_t patience = 1) const;
  Vote VoteOn(const NodeStep& step, const Entry& entry) const;
  static bool Allows(Vote vote, const Entry& entry);
  static void Encode(const std::vector<Entry>& entries, std::string* out);
  static std::optional<std::vector<Entry>> Decode(std::string_view bytes);

  static constexpr size_t kBatchEntries = 1000;
  // How many batches may wait for their second poll, which comes a minute after the first.
  static constexpr size_t kMaxWaiting = 128;
  static constexpr uint32_t kSliceRecords = 1000;
  static constexpr int64_t kSliceUs = 100'000;
  static constexpr int64_t kMaxPauseUs = 60'000'000;

  NodeContext* context_;
  const Handoff* handoff_;
  // The batch under vote, and the members that have not answered.
  std::optional<Batch> asked_;
  std::set<NodeId> silent_;
  // Starts at random, so that answers to an earlier run of this node match no request.
  uint64_t request_;
  uint64_t own_after_ = 0;  // the sequence that this node's own vote rests on
  int64_t deadline_us_ = 0;
  std::deque<Batch> waiting_;  // for their second poll
  // The state of the walk: entries that it has found and not proposed, its next position, and how
  // many it has found.
  std::vector<Entry> found_;
  Position from_;
  uint64_t met_ = 0;
  int64_t next_us_ = 0;
};

}  // namespace cartwheel
