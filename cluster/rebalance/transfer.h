// Transfer fetches the partitions that a ring in motion gives this node (docs/internals/ring.md).
// It works like anti-entropy from nothing, source by source, in batches of slots.
// This node sends its leaf sums. The source returns all objects of the leaves that differ,
// tombstones included. So a crash of either node does not repeat finished leaves. A second source
// costs only the sums and the differences.
//
// A partition is fetched once it is compared with as many sources as Ring::SourcesOf demands. The
// transfer is complete when all objects are on the disk.
//
// Both the gainer and the source obey transfer-rate. They also yield to clients: while clients wait
// long, only a trickle moves (Dynamo, section 6.5, admission control).
#pragma once

#include <absl/container/inlined_vector.h>

#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "cluster/api/rate_limit.h"
#include "cluster/messages/messages.h"
#include "cluster/shared/node_context.h"

namespace cartwheel {

class Transfer {
 public:
  explicit Transfer(NodeContext* context)
      : context_(context),
        asking_(context->options.transfer_rate_bytes),
        giving_(context->options.transfer_rate_bytes),
        last_request_(context->random.Below(uint64_t{1} << 62)) {}

  void SetRate(uint64_t bytes_per_second);

  // `before`: the placement version that this node knew until now. Earlier comparisons still count
  // only if no version was skipped. In a skipped one, this node may have held nothing. They also
  // end if the partition's target changes. A write since then has W copies in the old target, but
  // may have missed this node. The new target may lack the nodes that have it.
  void OnPlacementChanged(const NodeStep& step, uint64_t before);
  void OnRequest(const NodeStep& step, NodeId from, const TransferRequest& request);
  void OnResponse(const NodeStep& step, NodeId from, const TransferResponse& response);
  void OnPeerLost(const NodeStep& step, NodeId peer);
  void Tick(const NodeStep& step);
  int64_t NextDeadline() const;  // in mono_us

  // Whether all partitions that this node gains are on its disk.
  bool complete() const;
  size_t partitions_left() const;
  // The sources that hold up the transfer: they are down, cannot read, or are behind.
  std::vector<NodeId> WaitsFor() const;

 private:
  using Partition = uint32_t;

  struct Gain {
    absl::InlinedVector<NodeId, 4> target;  // the partition's replicas after the motion, sorted
    absl::InlinedVector<NodeId, 4> compared;
    NodeId busy = 0;  // the source that is asked for it now
  };
  // The transfer from one source: a batch of partitions, from a position on.
  struct Flow {
    std::vector<Partition> batch;  // none: nothing is asked
    Position from;
    std::optional<Position> until;  // the question ends there, within a slot with many keys
    uint64_t request = 0;
    bool waits = false;  // for an answer
    bool counts = true;  // no answer said that the source is behind
    bool gives = true;   // the source gave its last batch; if not, other sources take its turns
    int patience = 0;    // how often the time for an answer was doubled
    int64_t asked_us = 0;
    int64_t due_us = 0;  // when to give up, or to ask
  };

  static constexpr uint32_t kBatchSlots = 64;
  static constexpr uint32_t kMostFineLeaves = 512;  // of a slot at a time
  static constexpr size_t kBatchBytes = 1 << 20;
  static constexpr size_t kBusyBytes = 16 << 10;
  static constexpr int64_t kRetryUs = 300'000;
  static constexpr int64_t kYieldUs = 20'000;
  static constexpr int64_t kSyncPollUs = 5'000;
  static constexpr int kMostPatience = 5;

  size_t Needed(Partition partition, const Gain& gain) const;
  bool IsFetched(Partition partition, const Gain& gain) const;
  void Advance(const NodeStep& step, NodeId source, Flow* flow);
  void ChooseBatch(NodeId source, Flow* flow);
  void Ask(const NodeStep& step, NodeId source, Flow* flow);
  void EndBatch(NodeId source, Flow* flow, bool compared);
  bool Store(const NodeStep& step, std::string_view objects);
  void NoteFetched();
  // The asker's sums of a slot's buckets at one depth, from bucket `first` on.
  struct SlotSums {
    uint16_t slot = 0;
    int depth = 1;
    uint64_t first = 0;
    std::vector<uint64_t> sums;
    // With depth 0 there are no sums: the asker has nothing from `slot` to this one.
    uint16_t last_slot = slot;
  };
  static bool ReadSlotSums(std::string_view bytes, std::vector<SlotSums>* slots);
  uint32_t EmptySlots(uint32_t first, uint32_t end) const;
  SlotSums SumsFrom(const Position& from) const;
  void Give(const NodeStep& step, const std::vector<SlotSums>& slots,
            const TransferRequest& request, TransferResponse* response, std::string* objects);
  size_t MostBytes(const NodeStep& step);

  NodeContext* context_;
  RateLimit asking_;
  RateLimit giving_;
  std::map<Partition, Gain> gains_;
  std::map<NodeId, Flow> flows_;  // by source
  // Starts at random, so that answers to an earlier run of this node match no request.
  uint64_t last_request_;
  std::optional<uint64_t> synced_after_;  // all is fetched once this sequence is on the disk
  int64_t next_us_ = 0;
};

}  // namespace cartwheel
