// Gateway: a node of a database's home site coordinates the operations of another site's node, as
// if its own clients had sent them. Each such *guest* gets an id here, and its answer goes back.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <utility>
#include <vector>

#include "cluster/shared/node_context.h"

namespace cartwheel::sites {

class Gateway {
 public:
  // Operations that may begin go to `ready`.
  Gateway(NodeContext* context, std::vector<ClientOp>* ready) : context_(context), ready_(ready) {}

  void OnCall(const NodeStep& step, NodeId from, const HomeCall& call);
  void OnRenewal(const NodeStep& step, NodeId from, const HomeRenewal& renewal);
  void OnPeerLost(NodeId peer);
  void OnState();
  // Ends the waits that nobody renews. Call it regularly.
  void Expire(int64_t mono_us);
  // The process is about to end, so guests must go to another node.
  void Close() { is_closed_ = true; }

  // Whether this node runs the guests of the database.
  bool Hosts(uint32_t db) const;
  // The other databases in which guests are under way.
  std::vector<uint32_t> Strays() const;
  // The guest has not run, and its sender must find another gateway.
  void SendBack(const NodeStep& step, const ClientOp& op);
  // Takes the guests' answers out of the effects, and sends them.
  void Collect(const NodeStep& step);

 private:
  using Call = std::pair<NodeId, uint64_t>;  // a sender and its request
  struct Guest {
    Call call;
    uint32_t db = 0;
    int64_t heard_us = 0;
    bool may_block = false;  // and nobody has ended its wait
  };

  // It may be on its way until that time, and while its segments are.
  struct LargeResult {
    int64_t until_us = 0;
    uint64_t ticket = 0;
  };

  void EndWait(uint64_t client, Guest* guest, WaitEnd how);
  void Finish(const NodeStep& step, uint64_t client, HomeAnswer answer, uint64_t after);

  NodeContext* context_;
  std::vector<ClientOp>* ready_;
  std::map<uint64_t, Guest> guests_;  // by their id here
  std::map<Call, uint64_t> ids_;
  std::map<Call, LargeResult> large_answers_;
  // For each sender and database: the run and the request of the latest call.
  std::map<std::pair<NodeId, uint32_t>, std::pair<uint64_t, uint64_t>> latest_;
  std::deque<std::pair<uint64_t, ClientOp>> early_;  // they wait for the sender's epoch
  uint64_t last_id_ = kFirstGuest;
  bool is_closed_ = false;
};

}  // namespace cartwheel::sites
