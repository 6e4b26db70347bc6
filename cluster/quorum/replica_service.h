// ReplicaService answers the peers' requests to this replica: read, compare, mint and merge. It
// answers in the step that brings the request (Dynamo, section 5). If the records are not in
// memory, that step runs again later (cluster/shared/waits.h).
#pragma once

#include <absl/functional/function_ref.h>

#include <span>
#include <string>

#include "cluster/messages/messages.h"
#include "cluster/shared/node_context.h"

namespace cartwheel {

class ReplicaService {
 public:
  explicit ReplicaService(NodeContext* context) : context_(context) {}

  void OnRead(const NodeStep& step, NodeId from, const ReadRequest& request);
  void OnCompare(const NodeStep& step, NodeId from, const CompareRequest& request);
  void OnMint(const NodeStep& step, NodeId from, const MintRequest& request);
  // Returns false if the object is not merged in this step.
  bool OnMerge(const NodeStep& step, NodeId from, const MergeRequest& request);
  void OnConfirm(const NodeStep& step, NodeId from, const ConfirmRequest& request);
  // Returns whether it has stored the writes.
  bool OnWrites(const NodeStep& step, NodeId from, const WritesRequest& request);
  // The same without an answer.
  struct Stored {
    bool waits = false;                  // the step's message comes again later
    std::optional<uint64_t> after = {};  // the sequence of the writes; nothing: none is stored
    PutFindings findings = {};           // of plain SETs
    std::string_view holders = {};       // Grants::HoldersOf
  };
  // A voter's say, once the writes are in memory. The places include theirs.
  struct Judge {
    std::span<const Position> places;
    // If it admits writes with renewals (storage/renewal.h), it has left them whole in `restored`.
    absl::FunctionRef<bool(bool has_renewals)> admits;
    const std::string* restored;
  };
  Stored Store(const NodeStep& step, NodeId from, const WritesRequest& request,
               const Judge* judge = nullptr);
  // Read repair. In an exchange, a node without a copy sends an empty object.
  void SendCopy(const NodeStep& step, NodeId to, const KeyRef& key, bool exchange);
  void OnHolds(const NodeStep& step, NodeId from, const HoldsRequest& request);
  void OnLeaves(const NodeStep& step, NodeId from, const LeavesRequest& request);

 private:
  struct Write;
  // Waits::Ready for a value of that size. If the request waits, tells its sender to wait longer.
  template <typename Request>
  bool HasValues(const NodeStep& step, NodeId from, const Request& request,
                 std::span<const Position> places, size_t bytes);
  // The same for Pulls::Ready.
  template <typename Request>
  bool HasPulled(const NodeStep& step, NodeId from, const Request& request, const KeyRef& key,
                 std::string_view object);
  void OnReadKept(const NodeStep& step, NodeId from, const ReadRequest& request);

  bool Decode(const NodeStep& step, Write* write, std::vector<Stretch>* cold_pages);
  std::optional<uint64_t> Merge(const NodeStep& step, std::span<Write> writes,
                                PutFindings* findings);

  NodeContext* context_;
  Cell cell_;  // of the write in hand
};

}  // namespace cartwheel
