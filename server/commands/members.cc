// The DYN. commands that change the ring: JOIN, LEAVE, REMOVE, REPLACE, SETTINGS and UPGRADE. PLAN
// previews the data that such a change would move.
#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/text.h"
#include "cluster/ring/plan.h"
#include "server/commands/families.h"
#include "server/execution/command.h"
#include "server/execution/replies.h"
#include "server/statistics/moved_bytes.h"

namespace cartwheel {
namespace {

// Returns the node id in that argument. If it is invalid, replies with an error and returns 0.
NodeId NodeAt(Call& call, size_t index) {
  const NodeId node = ParseNodeId(call.arg(index));
  if (node == 0) call.Error(fmt::format("ERR invalid node id '{}'", Shown(call.arg(index))));
  return node;
}

// Returns the placement in that argument. If it is invalid, replies with an error.
std::optional<PlacementStrategy> PlacementAt(Call& call, size_t index) {
  for (const PlacementStrategy strategy : {PlacementStrategy::kEqual, PlacementStrategy::kArcs}) {
    if (EqualsIgnoreCase(call.arg(index), PlacementName(strategy))) return strategy;
  }
  call.Error("ERR PLACEMENT must be equal or arcs");
  return std::nullopt;
}

void StartJoin(Call& call, Address peer, NodeId replaced) {
  if (call.server().bus_is_closed) {
    return call.Error(
        "ERR " + RingNeedsBus(call.server().options, "this node keeps its bus closed").message);
  }
  call.Start(JoinOperation{std::move(peer), replaced}, ReplyDone);
}

// DYN.JOIN host:busport
void DynJoinCommand(Call& call) {
  auto peer = ParseAddress(call.arg(1));
  if (!peer) return call.Error("ERR invalid address, expected host:busport");
  StartJoin(call, *std::move(peer), 0);
}

// DYN.REPLACE node-id host:busport
void DynReplaceCommand(Call& call) {
  const NodeId replaced = NodeAt(call, 1);
  if (replaced == 0) return;
  auto peer = ParseAddress(call.arg(2));
  if (!peer) return call.Error("ERR invalid address, expected host:busport");
  StartJoin(call, *std::move(peer), replaced);
}

void DynLeaveCommand(Call& call) { call.Start(LeaveOperation{}, ReplyDecided); }

// DYN.REMOVE node-id [node-id ...] [FORCE]
void DynRemoveCommand(Call& call) {
  RemoveOperation remove;
  size_t ids = call.arg_count();
  if (ids > 2 && EqualsIgnoreCase(call.arg(ids - 1), "FORCE")) {
    remove.force = true;
    --ids;
  }
  for (size_t index = 1; index < ids; ++index) {
    const NodeId node = NodeAt(call, index);
    if (node == 0) return;
    remove.nodes.push_back(node);
  }
  call.Start(std::move(remove), ReplyDecided);
}

// Shows N, R and W as set, and as in force. They differ if the ring has fewer than N nodes.
void ReplySettings(Call& call) {
  const ClusterSettings& settings = call.server().node->cluster().state().settings;
  const Ring& ring = call.server().node->cluster().ring();
  const std::pair<std::string_view, uint8_t> numbers[] = {
      {"n", settings.n},        {"r", settings.r},        {"w", settings.w},
      {"n-in-force", ring.n()}, {"r-in-force", ring.r()}, {"w-in-force", ring.w()},
  };
  ReplyWriter reply = call.Reply();
  reply.Map(std::size(numbers) + 2);
  for (const auto& [name, number] : numbers) {
    reply.Bulk(name);
    reply.Integer(number);
  }
  reply.Bulk("placement");
  reply.Bulk(PlacementName(settings.placement));
  reply.Bulk("read-lease");
  reply.Integer(call.server().node->cluster().state().read_lease_ms.value_or(0));
}

// DYN.SETTINGS [N n] [R r] [W w] [PLACEMENT equal | arcs] [READ-LEASE ms | OFF]
void DynSettingsCommand(Call& call) {
  if (!RingKnown(call)) return;
  if (call.arg_count() == 1) return ReplySettings(call);
  if (call.arg_count() % 2 == 0) return call.Error("ERR syntax error");
  QuorumSettings wanted;
  for (size_t index = 1; index < call.arg_count(); index += 2) {
    const std::string word = UpperCase(call.arg(index));
    if (word == "PLACEMENT" && !wanted.placement) {
      wanted.placement = PlacementAt(call, index + 1);
      if (!wanted.placement) return;
      continue;
    }
    if (word == "READ-LEASE" && !wanted.read_lease_ms) {
      wanted.read_lease_ms = ParseReadLease(call.arg(index + 1));
      if (!wanted.read_lease_ms)
        return call.Error(fmt::format("ERR READ-LEASE {}", kReadLeaseRule));
      continue;
    }
    uint8_t* const setting = word == "N"   ? &wanted.n
                             : word == "R" ? &wanted.r
                             : word == "W" ? &wanted.w
                                           : nullptr;
    if (setting == nullptr || *setting != 0) return call.Error("ERR syntax error");
    const auto number = ParseInteger(call.arg(index + 1));
    if (!number) return call.Error("ERR value is not an integer or out of range");
    if (*number < 1 || *number > kMaxReplicas) {
      return call.Error(fmt::format("ERR {} must be between 1 and {}", word, kMaxReplicas));
    }
    *setting = static_cast<uint8_t>(*number);
  }
  const uint8_t n = wanted.n != 0 ? wanted.n : call.server().node->cluster().state().settings.n;
  for (const auto& [word, value] : {std::pair('R', wanted.r), std::pair('W', wanted.w)}) {
    if (value > n) return call.Error(fmt::format("ERR {} must be between 1 and N={}", word, n));
  }
  call.Start(SettingsOperation{wanted}, ReplyDecided);
}

void DynUpgradeCommand(Call& call) { call.Start(UpgradeOperation{}, ReplyDone); }

void ReplyPlan(Call& call, const Result<Plan>& plan) {
  if (!plan) return call.Error("ERR " + plan.error().message);
  const MovedBytes bytes = EstimateMovedBytes(call.server(), *plan);
  ReplyWriter reply = call.Reply();
  reply.Map(6);
  reply.Bulk("partitions-moved");
  reply.Integer(plan->partitions_moved);
  reply.Bulk("bytes-moved");
  reply.Integer(static_cast<int64_t>(bytes.all));
  reply.Bulk("nodes");
  reply.Map(plan->shares.size());
  for (const Plan::Share& share : plan->shares) {
    reply.Bulk(share.node == 0 ? "(new)" : FormatNodeId(share.node));
    reply.Map(2);
    reply.Bulk("before");
    reply.Integer(share.before);
    reply.Bulk("after");
    reply.Integer(share.after);
  }
  reply.Bulk("zones-violated");
  reply.Integer(plan->zones_violated);
  reply.Bulk("partitions-unseen");
  reply.Integer(bytes.unseen);
  reply.Bulk("own-bytes-moved");
  reply.Integer(static_cast<int64_t>(bytes.own));
}

// DYN.PLAN JOIN weight zone | LEAVE id | REMOVE id | PLACEMENT equal | PLACEMENT arcs
void DynPlanCommand(Call& call) {
  if (!RingKnown(call)) return;
  const ClusterState& state = call.server().node->cluster().state();
  if (EqualsIgnoreCase(call.arg(1), "JOIN") && call.arg_count() == 4) {
    // Parse the arguments as the joining node would parse its options.
    Options joiner;
    for (const auto& [name, index] : {std::pair("weight", 2), std::pair("zone", 3)}) {
      const auto taken = SetOption(&joiner, name, call.arg(static_cast<size_t>(index)));
      if (!taken) return call.Error("ERR " + taken.error().message);
    }
    return ReplyPlan(call, PlanJoin(state, joiner.zone, joiner.weight_thousandths));
  }
  if (EqualsIgnoreCase(call.arg(1), "PLACEMENT") && call.arg_count() == 3) {
    if (const auto strategy = PlacementAt(call, 2))
      ReplyPlan(call, PlanPlacement(state, *strategy));
    return;
  }
  const bool leave = EqualsIgnoreCase(call.arg(1), "LEAVE");
  if (call.arg_count() != 3 || !(leave || EqualsIgnoreCase(call.arg(1), "REMOVE"))) {
    return call.Error("ERR syntax error");
  }
  const NodeId node = NodeAt(call, 2);
  if (node == 0) return;
  ReplyPlan(call, leave ? PlanLeave(state, node) : PlanRemove(state, node));
}

// The ring decides these later, and the next command of a pipeline must see the result.
constexpr uint32_t kOperator = kAdmin | kNoScript | kStale | kBarrier;

constexpr CommandRow kMemberCommands[] = {
    {"dyn.join", 2, kOperator | kLoading, kNoKeys, DynJoinCommand, "7.0.0",
     "Joins this node to the ring of a peer.", "host:busport"},
    {"dyn.leave", 1, kOperator, kNoKeys, DynLeaveCommand, "7.0.0",
     "Transfers this node's data. The node then leaves the ring and exits."},
    {"dyn.plan", -3, kOperator, kNoKeys, DynPlanCommand, "7.0.0",
     "Shows how much data a change of the members or the placement would move.",
     "JOIN weight zone | LEAVE node-id | REMOVE node-id | PLACEMENT placement"},
    {"dyn.remove", -2, kOperator, kNoKeys, DynRemoveCommand, "7.0.0",
     "Takes members that will not come back out of the ring.", "node-id ... [FORCE]"},
    {"dyn.replace", 3, kOperator | kLoading, kNoKeys, DynReplaceCommand, "7.0.0",
     "Joins this node to the ring of a peer in the place of a member.", "node-id host:busport"},
    {"dyn.settings", -1, kOperator, kNoKeys, DynSettingsCommand, "7.0.0",
     "Shows N, R, W, the placement and the read lease of the ring, or changes them.",
     "[N n] [R r] [W w] [PLACEMENT placement] [READ-LEASE lease]"},
    {"dyn.upgrade", 1, kOperator, kNoKeys, DynUpgradeCommand, "7.0.0",
     "Raises the ring's feature level now, or names the members that hold it back."},
};

}  // namespace

CommandFamily MemberCommands() { return {"dynamo", kMemberCommands}; }

}  // namespace cartwheel
