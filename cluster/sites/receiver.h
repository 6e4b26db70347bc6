// Receiver takes the writes of other sites. It stores a message in this node's copies, passes it to
// the other replicas of its own site, and answers when W of them have each write. It answers
// nothing else: the sender repeats the message. Fallbacks get hints only where W needs them.
#pragma once

#include <absl/functional/function_ref.h>

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "base/compression.h"
#include "cluster/messages/written.h"
#include "cluster/quorum/replica_service.h"
#include "cluster/shared/node_context.h"

namespace cartwheel::sites {

class Receiver {
 public:
  Receiver(NodeContext* context, ReplicaService* service, Compressor* compressor)
      : context_(context), service_(service), compressor_(compressor) {}

  void OnWrites(const NodeStep& step, NodeId from, const SiteWrites& message);
  // Returns false if the response belongs to no message of another site.
  bool OnMergeResponse(const NodeStep& step, NodeId from, const MergeResponse& response);
  // Forgets the messages whose copies are overdue.
  void Expire(int64_t mono_us);

 private:
  // A fallback that keeps the writes of these partitions for a replica.
  struct StandIn {
    NodeId node = 0;
    NodeId hint_for = 0;
    std::vector<uint16_t> slots = {};
    bool has_stored = false;
  };
  struct Storing {
    NodeId from = 0;
    uint64_t request = 0;
    uint64_t after = 0;
    int64_t until_us = 0;
    std::vector<uint16_t> slots = {};  // one of each partition
    NodeList stored = {};
    std::vector<StandIn> stand_ins = {};  // their requests follow that of the replicas
    size_t awaited = 0;                   // replicas
    bool is_answered = false;
  };
  using Pending = std::map<uint64_t, Storing>;

  // Returns the number of peers.
  size_t PassOn(const NodeStep& step, const WritesRequest& request,
                const std::vector<uint16_t>& slots, bool has_offers);
  std::vector<StandIn> FindStandIns(const std::vector<uint16_t>& slots) const;
  Rope WritesFor(const NodeStep& step, std::string_view writes,
                 absl::FunctionRef<bool(uint16_t slot)> wants);
  uint16_t FirstSlotBeside(const Written& write) const;
  void Check(const NodeStep& step, Pending::iterator at);

  NodeContext* context_;
  ReplicaService* service_;
  Compressor* compressor_;
  Pending pending_;  // by the request to the peers
  std::string expanded_;
};

}  // namespace cartwheel::sites
