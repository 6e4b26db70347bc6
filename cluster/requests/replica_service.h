// ReplicaService: answers what peers ask of this node as a replica: read, compare, mint, merge,
// scan, count. Stateless: each request is answered in the Step that brings it (Dynamo, section 5).
#pragma once

#include "cluster/context/node_context.h"
#include "cluster/messages/messages.h"

namespace cartwheel {

class ReplicaService {
 public:
  explicit ReplicaService(NodeContext* context) : context_(context) {}

  void OnRead(const Turn& turn, NodeId from, const ReadRequest& request);
  void OnCompare(const Turn& turn, const CompareRequest& request);
  void OnMint(const Turn& turn, NodeId from, const MintRequest& request);
  // False when it could not be merged.
  bool OnMerge(const Turn& turn, NodeId from, const MergeRequest& request);
  void OnConfirm(const Turn& turn, NodeId from, const ConfirmRequest& request);
  void OnWrites(const Turn& turn, NodeId from, const WritesRequest& request);
  void OnInquiry(const Turn& turn, NodeId from, const InquiryRequest& request);
  void OnHolds(const Turn& turn, NodeId from, const HoldsRequest& request);
  void OnLeaves(const Turn& turn, NodeId from, const LeavesRequest& request);
  void OnScan(const Turn& turn, NodeId from, const ScanRequest& request);
  void OnCount(const Turn& turn, NodeId from, const CountRequest& request);

 private:
  void OnReadKept(const Turn& turn, NodeId from, const ReadRequest& request);

  NodeContext* context_;
};

// One page of this node's own keys: about `count` that live and the dead ones between them, from a
// cursor to the end of last_slot, objects without bytes. It is shorter where many are dead. `next`
// is the cursor before which everything was listed.
struct LocalPage {
  struct Entry {
    std::string key;
    KeyType type = KeyType::kNone;  // what lives there
    Object object;                  // without bytes; of a collection nothing but its context
  };
  bool failed = false;
  uint64_t next = 0;
  std::vector<Entry> entries;
};
LocalPage ScanLocally(const StorageEngine& engine, uint32_t db, uint64_t cursor, uint16_t last_slot,
                      uint32_t count, const View& view);

// Values of the db in the partition, as stored here.
uint64_t CountLocally(const Replica& replica, const Ring& ring, uint32_t db, uint32_t partition);

}  // namespace cartwheel
