// Caller sends this node's operations to their database's home site, where a gateway coordinates
// them (cluster/sites/home/gateway.h). All open calls of a database go to one gateway, so they keep
// their order. A large call takes another link, so it travels alone. While the home site changes,
// operations wait here, and then go on in their order. A strict database needs none of this: each
// node of each site calls its home.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <vector>

#include "cluster/sites/link/link.h"

namespace cartwheel::sites {

class Caller {
 public:
  // Operations that have waited, and may go on, go to `ready`.
  Caller(NodeContext* context, const Links* links, std::vector<ClientOp>* ready)
      : context_(context), links_(links), ready_(ready) {}

  // Whether an operation of the database must go through Start.
  bool Takes(uint32_t db) const;
  void Start(const NodeStep& step, uint32_t db, ClientOp&& op);
  // For clients that have waited for keys. They go before all others.
  void HoldFirst(const NodeStep& step, uint32_t db, std::vector<ClientOp> operations);
  void EndWait(const NodeStep& step, const EndWaitOperation& operation);
  // The process is about to end. Ends the waits that have begun so far.
  void EndAllWaits(const NodeStep& step);

  void OnAnswer(const NodeStep& step, const HomeAnswer& answer);
  void OnPeerLost(const NodeStep& step, NodeId peer);
  void OnState();
  // Renews the calls, and ends the waits that are too long. Call it regularly.
  void Tick(const NodeStep& step);

  bool HasCalls(uint32_t db) const { return gateways_.contains(db); }
  bool HasCallsAt(NodeId gateway) const;

 private:
  enum class CallStage : uint8_t { kUnsent, kSent, kBlocked };
  struct Call {
    uint32_t db = 0;
    ClientOp op;
    int64_t since_us = 0;
    WaitEnd end = WaitEnd::kNot;
    CallStage stage = CallStage::kUnsent;
    int64_t renew_us = 0;  // when its renewals begin
    uint64_t ticket = 0;   // of its segments
  };
  using Calls = std::map<int64_t, Call>;  // by their order, which is also the request
  struct Way {
    NodeId gateway = 0;
    size_t calls = 0;
    std::deque<int64_t> unsent;
    size_t sent = 0;           // calls in that stage
    bool sends_large = false;  // the latest of them
    int64_t arrived_us = 0;    // by then, none of them is still on its way
    uint64_t ticket = 0;       // of the latest call
  };
  // The database's operations wait until this node knows the epoch, and no call is open.
  struct Pause {
    uint64_t epoch = 0;
    Calls held = {};
  };

  void Send(const NodeStep& step, Call call);
  void SendUnsent(const NodeStep& step, uint32_t db);
  void HoldUnsent(const NodeStep& step, uint32_t db);
  Call Close(Calls::iterator at);
  void Fail(const NodeStep& step, const Call& call, bool may_have_run);
  void Renew(const NodeStep& step);
  void Resume();

  NodeContext* context_;
  const Links* links_;
  std::vector<ClientOp>* ready_;
  Calls calls_;
  std::map<uint32_t, Way> gateways_;  // by database
  std::map<uint32_t, Pause> paused_;  // likewise
  std::map<uint32_t, HomeSite> homes_;
  // Starts at random, so that answers to an earlier run match no call.
  int64_t last_ = static_cast<int64_t>(context_->options.seed >> 24);
  int64_t first_ = 0;
  int64_t renew_us_ = 0;
};

}  // namespace cartwheel::sites
