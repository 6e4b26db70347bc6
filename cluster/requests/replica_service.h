// ReplicaService answers the peers' requests to this replica: read, compare, mint and merge. It
// answers in the step that brings the request (Dynamo, section 5), unless the engine must first
// prepare a large value.
#pragma once

#include <absl/container/flat_hash_map.h>

#include <functional>
#include <span>

#include "cluster/context/node_context.h"
#include "cluster/messages/messages.h"

namespace cartwheel {

class ReplicaService {
 public:
  explicit ReplicaService(NodeContext* context) : context_(context) {}

  void OnRead(const NodeStep& step, NodeId from, const ReadRequest& request) {
    Read(step, from, request, most_at_once());
  }
  void OnCompare(const NodeStep& step, const CompareRequest& request);
  void OnMint(const NodeStep& step, NodeId from, const MintRequest& request);
  // Returns false if the object is not merged in this step.
  bool OnMerge(const NodeStep& step, NodeId from, const MergeRequest& request) {
    return Merge(step, from, request, most_at_once());
  }
  void OnConfirm(const NodeStep& step, NodeId from, const ConfirmRequest& request) {
    Confirm(step, from, request, most_at_once());
  }
  // Returns whether it has stored the writes.
  bool OnWrites(const NodeStep& step, NodeId from, const WritesRequest& request);
  void OnInquiry(const NodeStep& step, NodeId from, const InquiryRequest& request);
  void OnHolds(const NodeStep& step, NodeId from, const HoldsRequest& request);
  void OnLeaves(const NodeStep& step, NodeId from, const LeavesRequest& request);
  void OnMemoryReady(const NodeStep& step, uint64_t id);

 private:
  using Job = std::function<void(const NodeStep&)>;

  // These postpone themselves if they must load a record over `most` bytes.
  size_t most_at_once() const { return context_->options.large_value_bytes; }
  void Read(const NodeStep& step, NodeId from, const ReadRequest& request, size_t most);
  void Confirm(const NodeStep& step, NodeId from, const ConfirmRequest& request, size_t most);
  bool Merge(const NodeStep& step, NodeId from, const MergeRequest& request, size_t most);
  void SendCopy(const NodeStep& step, NodeId to, const KeyName& name, bool exchange, size_t most);
  // Runs the job when the records are prepared. If there is a request, tells `asker` to wait.
  void Postpone(const NodeStep& step, std::span<const Position> places, NodeId asker,
                uint64_t request, uint16_t slot, Job&& job);
  void OnReadKept(const NodeStep& step, NodeId from, const ReadRequest& request);

  NodeContext* context_;
  absl::flat_hash_map<uint64_t, Job> postponed_;
  uint64_t last_postponed_ = uint64_t{1} << 63;  // above the ids of operations
};

}  // namespace cartwheel
