// CLUSTER and related commands show the ring in the terms of Redis Cluster, for cluster clients and
// redis-cli. A node is "master" of the slots whose first live replica it is. N - 1 other nodes hold
// copies of them, too. Any node serves any key, so nothing here moves a client.
#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "base/sort.h"
#include "base/text.h"
#include "server/commands/families.h"
#include "server/commands/slot_stats.h"
#include "server/execution/command.h"
#include "server/execution/replies.h"
#include "server/execution/ring_view.h"
#include "storage/record.h"

namespace cartwheel {
namespace {

constexpr int64_t kBusPortOffset = 10000;

bool IsPort(int64_t number) { return number > 0 && number <= 65535; }

auto AliveAt(const Node& node) {
  return [&node](NodeId id) { return node.cluster().IsAlive(id); };
}

// With fewer than W live members no write can succeed, so the state is "fail". Some clients then
// refuse to connect. With fewer than R, no read can succeed.
void ClusterInfo(Call& call) {
  const Node& node = *call.server().node;
  const ClusterState& state = node.cluster().state();
  const bool ready = node.cluster().serves();
  const auto alive = AliveAt(node);
  const auto live = std::count_if(state.members.begin(), state.members.end(),
                                  [&](const Member& member) { return alive(member.id); });
  const bool writes = ready && live >= node.cluster().ring().w();
  const bool reads = ready && live >= node.cluster().ring().r();
  const uint32_t slots = ready ? kSlotCount : 0;
  const uint32_t failed = writes && reads ? SlotsOutOfReach(node.cluster().ring(), alive) : slots;
  const size_t size = ready ? FirstReplicaRuns(node.cluster().ring()).size() : 0;
  call.Reply().Verbatim("txt",
                        fmt::format("cluster_state:{}\r\n"
                                    "cluster_slots_assigned:{}\r\n"
                                    "cluster_slots_ok:{}\r\n"
                                    "cluster_slots_pfail:0\r\n"
                                    "cluster_slots_fail:{}\r\n"
                                    "cluster_known_nodes:{}\r\n"
                                    "cluster_size:{}\r\n"
                                    "cluster_current_epoch:{}\r\n"
                                    "cluster_my_epoch:{}\r\n"
                                    "cluster_stats_messages_sent:{}\r\n"
                                    "cluster_stats_messages_received:{}\r\n"
                                    "total_cluster_links_buffer_limit_exceeded:0\r\n",
                                    writes ? "ok" : "fail", slots, slots - failed, failed,
                                    state.members.size(), size, state.epoch, state.epoch,
                                    call.server().bus.frames_out, call.server().bus.frames_in));
}

void ClusterMyId(Call& call) { call.Reply().Bulk(FormatNodeId(call.server().node->id())); }

// Clients look for the line with "myself". So a node that has left its ring lists itself, too.
std::vector<Member> ShownMembers(const Server& server) {
  std::vector<Member> members = server.node->cluster().state().members;
  if (server.node->cluster().ready()) return members;
  Member& self = members.emplace_back();
  self.id = server.node->id();
  self.host = server.options.announce_host;
  self.port = server.options.announce_port;
  self.bus_port = server.options.announce_bus_port;
  return members;
}

// Replies with one line per member. This node marks the members that it considers down.
void ClusterNodes(Call& call) {
  if (!RingKnown(call)) return;
  call.session().asked_for_map = true;
  const Node& node = *call.server().node;
  const auto runs = FirstReplicaRuns(node.cluster().ring(), AliveAt(node));
  std::string text;
  for (const Member& member : ShownMembers(call.server())) {
    const bool alive = node.cluster().IsAlive(member.id);
    text += fmt::format("{} {}:{}@{} {}master{} - 0 0 {} {}", FormatNodeId(member.id), member.host,
                        call.server().PortFor(call.session(), member), member.bus_port,
                        member.id == node.id() ? "myself," : "", alive ? "" : ",fail",
                        node.cluster().state().epoch, alive ? "connected" : "disconnected");
    const auto found = runs.find(member.id);
    if (found != runs.end()) {
      for (const SlotRun& run : found->second) {
        text += fmt::format(" {}", run.first);
        if (run.last != run.first) text += fmt::format("-{}", run.last);
      }
    }
    text += '\n';
  }
  call.Reply().Verbatim("txt", text);
}

// Clients keep one role for each node, and scan only the masters. So in `cluster` mode, where each
// node lists only its own keys, no node may appear as a replica.
std::vector<SlotRun> ShownRuns(const Server& server) {
  const Node& node = *server.node;
  if (server.options.mode != RedisMode::kCluster)
    return ReplicaRuns(node.cluster().ring(), AliveAt(node));
  std::vector<SlotRun> shown;
  for (const auto& [master, runs] : FirstReplicaRuns(node.cluster().ring(), AliveAt(node))) {
    for (const SlotRun& run : runs) shown.push_back({run.first, run.last, {master}});
  }
  Sort(&shown, {}, &SlotRun::first);
  return shown;
}

void ClusterSlots(Call& call) {
  if (!RingKnown(call)) return;
  call.session().asked_for_map = true;
  const Node& node = *call.server().node;
  const std::vector<SlotRun> runs = ShownRuns(call.server());
  ReplyWriter reply = call.Reply();
  reply.Array(runs.size());
  for (const SlotRun& run : runs) {
    reply.Array(2 + run.nodes.size());
    reply.Integer(run.first);
    reply.Integer(run.last);
    for (const NodeId id : run.nodes) {
      const Member* member = node.cluster().state().Find(id);
      reply.Array(4);
      reply.Bulk(member != nullptr ? std::string_view(member->host) : "");
      reply.Integer(member != nullptr ? call.server().PortFor(call.session(), *member) : 0);
      reply.Bulk(FormatNodeId(id));
      reply.Map(0);
    }
  }
}

void WriteShard(Call& call, ReplyWriter* reply, const Member& member, bool alive,
                const std::vector<SlotRun>& runs) {
  const uint16_t tls_port = call.server().TlsPortOf(member.id);
  reply->Map(2);
  reply->Bulk("slots");
  reply->Array(2 * runs.size());
  for (const SlotRun& run : runs) {
    reply->Integer(run.first);
    reply->Integer(run.last);
  }
  reply->Bulk("nodes");
  reply->Array(1);
  reply->Map(tls_port != 0 ? 8 : 7);
  reply->Bulk("id");
  reply->Bulk(FormatNodeId(member.id));
  reply->Bulk("port");
  reply->Integer(call.server().PortFor(call.session(), member));
  if (tls_port != 0) {
    reply->Bulk("tls-port");
    reply->Integer(tls_port);
  }
  reply->Bulk("ip");
  reply->Bulk(member.host);
  reply->Bulk("endpoint");
  reply->Bulk(member.host);
  reply->Bulk("role");
  reply->Bulk("master");
  reply->Bulk("replication-offset");
  reply->Integer(0);
  reply->Bulk("health");
  reply->Bulk(alive ? "online" : "fail");
}

// A shard is one node, with the slots whose first live replica it is. Their copies are spread over
// all other nodes. A node belongs to only one shard, so none is listed as a replica.
void ClusterShards(Call& call) {
  if (!RingKnown(call)) return;
  call.session().asked_for_map = true;
  const Node& node = *call.server().node;
  const auto runs = FirstReplicaRuns(node.cluster().ring(), AliveAt(node));
  ReplyWriter reply = call.Reply();
  reply.Array(node.cluster().state().members.size());
  for (const Member& member : node.cluster().state().members) {
    const auto found = runs.find(member.id);
    WriteShard(call, &reply, member, node.cluster().IsAlive(member.id),
               found != runs.end() ? found->second : std::vector<SlotRun>{});
  }
}

// REPLICAS and SLAVES are always empty: every node is a master of its slots.
void ClusterReplicas(Call& call) {
  if (!RingKnown(call)) return;
  const NodeId id = ParseNodeId(call.arg(2));
  if (id == 0 || call.server().node->cluster().state().Find(id) == nullptr) {
    return call.Error("ERR Unknown node " + std::string(call.arg(2).substr(0, 128)));
  }
  call.Reply().Array(0);
}

void ClusterKeySlot(Call& call) {
  if (!RingKnown(call)) return;
  call.Reply().Integer(
      call.server().node->cluster().state().settings.keys.SlotOf(call.db(), call.arg(2)));
}

// Counts only the copies on this node.
void ClusterCountKeysInSlot(Call& call) {
  const auto slot = ParseInteger(call.arg(2));
  if (!slot) return call.Error("ERR value is not an integer or out of range");
  if (*slot < 0 || *slot >= kSlotCount) return call.Error("ERR Invalid slot");
  call.Reply().Integer(static_cast<int64_t>(
      call.server().engine->ValueCount(call.db(), static_cast<uint16_t>(*slot))));
}

// A slot may hold millions of keys, with few in this db. Serve other clients after this many.
constexpr uint32_t kSliceRecords = 10'000;
constexpr int64_t kSlotPauseUs = 1000;

struct SlotKeysState : CallState {
  Position from;
  uint64_t count = 0;
  std::vector<std::string> keys;
};

void ListKeysInSlot(Call& call) {
  SlotKeysState& state = call.StateAs<SlotKeysState>();
  uint32_t looked = 0;
  bool more = false;
  const auto visit = [&](const Position& position, ScannedRecord& met) {
    if (looked++ == kSliceRecords) {
      state.from = position;
      more = true;
      return false;
    }
    const auto& record = met.Head();
    if (record && record->has_value && record->db == call.db()) {
      state.keys.emplace_back(record->key);
    }
    return state.keys.size() < state.count;
  };
  if (state.count > 0) {
    const auto scanned = call.server().engine->Scan(
        state.from, Position{state.from.slot, UINT64_MAX, UINT64_MAX}, visit);
    if (!scanned) return call.Error("ERR " + scanned.error().message);
  }
  if (more) return call.Later(kSlotPauseUs, ListKeysInSlot);
  ReplyWriter reply = call.Reply();
  reply.Array(state.keys.size());
  for (const std::string& key : state.keys) reply.Bulk(key);
}

void ClusterGetKeysInSlot(Call& call) {
  const auto slot = ParseInteger(call.arg(2));
  const auto count = ParseInteger(call.arg(3));
  if (!slot || !count) return call.Error("ERR value is not an integer or out of range");
  if (*slot < 0 || *slot >= kSlotCount || *count < 0) {
    return call.Error("ERR Invalid slot or number of keys");
  }
  auto state = std::make_unique<SlotKeysState>();
  state->from.slot = static_cast<uint16_t>(*slot);
  state->count = static_cast<uint64_t>(*count);
  call.state = std::move(state);
  ListKeysInSlot(call);
}

void ClusterLinks(Call& call) {
  const std::vector<LinkInfo> links =
      call.server().list_links ? call.server().list_links() : std::vector<LinkInfo>{};
  ReplyWriter reply = call.Reply();
  reply.Array(links.size());
  for (const LinkInfo& link : links) {
    reply.Map(6);
    reply.Bulk("direction");
    reply.Bulk(link.outgoing ? "to" : "from");
    reply.Bulk("node");
    reply.Bulk(FormatNodeId(link.peer));
    reply.Bulk("create-time");
    reply.Integer(link.created_wall_ms);
    reply.Bulk("events");
    reply.Bulk(link.send_buffer_bytes > 0 ? "rw" : "r");
    reply.Bulk("send-buffer-allocated");
    reply.Integer(static_cast<int64_t>(link.send_buffer_bytes));
    reply.Bulk("send-buffer-used");
    reply.Integer(static_cast<int64_t>(link.send_buffer_bytes));
  }
}

// MEET host port [bus-port]: the port is the one for clients.
void ClusterMeet(Call& call) {
  if (call.arg_count() > 5) return call.Error("ERR syntax error");
  const auto port = ParseInteger(call.arg(3));
  if (!port) {
    return call.Error("ERR Invalid TCP base port specified: " + std::string(Shown(call.arg(3))));
  }
  // An invalid port gives an invalid bus port.
  int64_t bus_port = IsPort(*port) ? *port + kBusPortOffset : 0;
  if (call.arg_count() == 5) {
    const auto given = ParseInteger(call.arg(4));
    if (!given) {
      return call.Error("ERR Invalid TCP bus port specified: " + std::string(Shown(call.arg(4))));
    }
    bus_port = *given;
  }
  if (!IsPort(*port) || !IsPort(bus_port) || call.arg(2).empty()) {
    return call.Error(
        fmt::format("ERR Invalid node address specified: {}:{}", Shown(call.arg(2)), *port));
  }
  call.Start(JoinOperation{Address{call.CopyOf(2), static_cast<uint16_t>(bus_port)}}, ReplyDone);
}

// FORGET node-id: removes the node from the whole ring, permanently.
void ClusterForget(Call& call) {
  if (!RingKnown(call)) return;
  const Node& node = *call.server().node;
  const NodeId id = ParseNodeId(call.arg(2));
  if (id == 0 || node.cluster().state().Find(id) == nullptr) {
    return call.Error("ERR Unknown node " + std::string(Shown(call.arg(2))));
  }
  if (id == node.id()) return call.Error("ERR I tried hard but I can't forget myself...");
  call.Start(RemoveOperation{{id}, false}, ReplyDecided);
}

constexpr CommandRow kClusterTable[] = {
    {"cluster|countkeysinslot", 3, kStale, kNoKeys, ClusterCountKeysInSlot, "3.0.0",
     "How many keys of a slot this node holds.", "slot", "covers only this node's copies"},
    {"cluster|forget", 3, kAdmin | kNoAsyncLoading | kStale, kNoKeys, ClusterForget, "3.0.0",
     "Takes a node that will not come back out of the ring.", "node-id",
     "removes the node from the whole ring for good, as DYN.REMOVE does; needs a majority; fails "
     "if a member still hears the node"},
    {"cluster|getkeysinslot", 4, kStale, kNoKeys, ClusterGetKeysInSlot, "3.0.0",
     "Keys of a slot that this node holds.", "slot count", "covers only this node's copies"},
    {"cluster|info", 2, kStale, kNoKeys, ClusterInfo, "3.0.0", "The cluster in a few numbers.", "",
     "cluster_state is fail only while fewer than W nodes are alive"},
    {"cluster|keyslot", 3, kStale, kNoKeys, ClusterKeySlot, "3.0.0", "The slot of a key.", "key"},
    {"cluster|links", 2, kStale, kNoKeys, ClusterLinks, "7.0.0",
     "This node's connections to its peers."},
    {"cluster|meet", -4, kAdmin | kNoAsyncLoading | kStale, kNoKeys, ClusterMeet, "3.0.0",
     "Joins this node, whose ring is empty, to that node's ring.", "ip port [cluster-bus-port]",
     "joins this node, whose ring must be empty, to that node's ring; takes host names, too"},
    {"cluster|myid", 2, kStale, kNoKeys, ClusterMyId, "3.0.0", "The id of this node."},
    {"cluster|myshardid", 2, kStale, kNoKeys, ClusterMyId, "7.2.0", "The id of this node's shard.",
     "", "every node is a shard of its own, which has the node's id"},
    {"cluster|nodes", 2, kStale, kNoKeys, ClusterNodes, "3.0.0",
     "A line for each node, with the slots whose first live replica it is.", "",
     "every node is a master; a slot's master is its first live replica"},
    {"cluster|replicas", 3, kAdmin | kStale, kNoKeys, ClusterReplicas, "5.0.0",
     "An empty list: every node is a master.", "node-id", "always empty: every node is a master"},
    {"cluster|shards", 2, kAnytime, kNoKeys, ClusterShards, "7.0.0",
     "Each node, with the slots whose first live replica it is.", "",
     "every node is a shard of its own; a slot belongs to the shard of its first live replica"},
    {"cluster|slaves", 3, kAdmin | kStale, kNoKeys, ClusterReplicas, "3.0.0",
     "The old name of REPLICAS.", "node-id", "always empty: every node is a master"},
    {"cluster|slot-stats", -4, kAnytime, kNoKeys, ClusterSlotStatsCommand, "8.2.0",
     "The keys, time and bytes of slots.",
     "filter:(SLOTSRANGE start-slot:integer end-slot:integer | ORDERBY metric [LIMIT "
     "limit:integer] order:[ASC | DESC])",
     "also lists other masters' slots that this node's clients have used; a time includes the wait "
     "for replicas; has no memory-bytes"},
    {"cluster|slots", 2, kAnytime, kNoKeys, ClusterSlots, "3.0.0",
     "Runs of slots, each with the nodes that hold it.", "",
     "lists a slot's replicas in the order of its preference list; nodes that are down come last; "
     "in cluster mode it lists only the first"},
};

// Cluster clients send these. But every node already serves reads and writes of every key.
void ReadonlyCommand(Call& call) {
  call.session().readonly = true;
  call.Reply().Ok();
}

void ReadwriteCommand(Call& call) {
  call.session().readonly = false;
  call.Reply().Ok();
}

void AskingCommand(Call& call) { call.Reply().Ok(); }

constexpr CommandRow kClusterCommands[] = {
    {"asking", 1, kFast, kNoKeys, AskingCommand, "3.0.0",
     "Accepted for cluster clients; any node serves any key."},
    {"cluster", -2, 0, kNoKeys, nullptr, "3.0.0", "Shows the ring in the terms of Redis Cluster.",
     "", "", kClusterTable},
    {"readonly", 1, kFast | kAnytime, kNoKeys, ReadonlyCommand, "3.0.0",
     "Accepted for cluster clients; any node serves reads."},
    {"readwrite", 1, kFast | kAnytime, kNoKeys, ReadwriteCommand, "3.0.0", "Ends READONLY.", "",
     kAnyNode},
};

}  // namespace

CommandFamily ClusterCommands() { return {"cluster", kClusterCommands}; }

}  // namespace cartwheel
