// LeftOvers walks this node's copies of slots that the ring has since given to other nodes. If W
// replicas have the same leaf on disk, it drops the whole leaf. So it need not ask about millions
// of keys one by one. It returns the copies of the other leaves, which Handoff offers key by key
// (cluster/repair/handoff.h).
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "cluster/messages/messages.h"
#include "cluster/shared/node_context.h"
#include "storage/bucket.h"

namespace cartwheel {

class LeftOvers {
 public:
  struct Found {
    Position place;
    std::string image;  // empty if it is damaged or open
    std::optional<OpenRecord> open = {};
  };
  static constexpr size_t kSliceBytes = 4 << 20;
  // Adds copies to `found`, until it has `most`. Returns where it stopped, if before the end.
  static std::optional<Position> CollectCopies(const Replica& replica, const Position& first,
                                               const Position& last, size_t most,
                                               WalkBudget* budget, std::vector<Found>* found);

  struct Slice {
    std::vector<Found> differing;  // to be offered one by one
    size_t dropped = 0;            // records
    bool ended = false;            // the walk has ended; stays so until Restart
  };

  explicit LeftOvers(NodeContext* context)
      : context_(context), last_request_(context->random.Below(uint64_t{1} << 62)) {}

  // Handles about `most` records, or none while it waits for an answer.
  Slice Next(const NodeStep& step, size_t most);
  void Restart();
  size_t CountSlots() const;
  // Whether the walk has met any copy.
  bool met_any() const { return met_any_; }

  void OnResponse(NodeId from, const LeavesResponse& response);

 private:
  struct Leaf {
    Bucket bucket;
    uint64_t sum = 0;  // this node's sum when it asked
    NodeList same;     // the replicas with the same sum
  };

  static constexpr size_t kMostLeaves = 1024;  // in one question

  void Ask(const NodeStep& step);
  void AddLeaves(uint16_t slot);
  bool IsHeldAlike(const Leaf& leaf) const;
  // These return true if they have finished the leaf.
  bool Drop(Leaf* leaf, size_t most, Slice* slice);
  bool Collect(const Leaf& leaf, size_t most, Slice* slice);

  NodeContext* context_;
  // The first slot and leaf that the walk has not asked about.
  uint32_t next_slot_ = 0;
  uint64_t next_in_slot_ = 0;
  std::vector<Leaf> leaves_;
  size_t next_leaf_ = 0;  // the next of leaves_ to handle
  Position from_;         // within it
  // The nodes that have not answered yet, and which of leaves_ each was asked about.
  std::map<NodeId, std::vector<size_t>> asked_;
  // Starts at random, so that answers to an earlier run of this node match no request.
  uint64_t last_request_;
  int64_t due_us_ = 0;  // when the wait for answers ends
  bool met_any_ = false;
};

}  // namespace cartwheel
