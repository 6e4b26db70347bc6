// CLUSTER and related commands show the ring in the terms of Redis Cluster, for cluster clients and
// redis-cli. Any node serves any key, so nothing here moves a client.
//
// Clients add up what all masters list, count and publish. In `both` mode each node covers the
// ring, so the map has one master. In `cluster` mode each node is a master, of the slots whose
// first live replica it is.
#include <fmt/format.h>

#include <algorithm>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "base/sort.h"
#include "base/text.h"
#include "server/commands/families.h"
#include "server/commands/slot_keys.h"
#include "server/commands/slot_stats.h"
#include "server/execution/command.h"
#include "server/execution/replies.h"
#include "server/execution/ring_view.h"
#include "server/sentinel/sentinel_master.h"

namespace cartwheel {
namespace {

constexpr int64_t kBusPortOffset = 10000;

bool IsPort(int64_t number) { return number > 0 && number <= 65535; }

auto AliveAt(const Node& node) {
  return [&node](NodeId id) { return node.cluster().IsAlive(id); };
}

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

// A master with its slots and replicas, as clients see them.
struct ShownShard {
  std::vector<Member> nodes;  // the master comes first
  std::vector<SlotRun> runs;
};

std::vector<ShownShard> ShownShards(const Server& server) {
  const Node& node = *server.node;
  std::vector<Member> members = ShownMembers(server);
  if (server.options.ActsAsOneRedis()) {
    const auto master = std::ranges::find(members, MasterOfRing(node), &Member::id);
    // An elected leader may just have been removed.
    if (master != members.end()) std::rotate(members.begin(), master, master + 1);
    return {{std::move(members), {{0, kSlotCount - 1, {}}}}};
  }
  auto runs = FirstReplicaRuns(node.cluster().ring(), AliveAt(node));
  std::vector<ShownShard> shards;
  shards.reserve(members.size());
  for (const Member& member : members) shards.push_back({{member}, std::move(runs[member.id])});
  return shards;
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
  size_t size = ready ? 1 : 0;
  if (ready && !call.server().options.ActsAsOneRedis())
    size = FirstReplicaRuns(node.cluster().ring()).size();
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

void ClusterMyShardId(Call& call) {
  if (!call.server().options.ActsAsOneRedis()) return ClusterMyId(call);
  if (!RingKnown(call)) return;
  call.Reply().Bulk(FormatNodeId(call.server().node->cluster().state().ring_id));
}

// A line of CLUSTER NODES, without its end. This node marks the members that it considers down.
std::string LineOfNode(Call& call, const ShownShard& shard, const Member& member) {
  const Node& node = *call.server().node;
  const bool alive = node.cluster().IsAlive(member.id);
  const NodeId master = shard.nodes.front().id;
  const bool is_master = member.id == master;
  std::string line =
      fmt::format("{} {}:{}@{} {}{}{} {} 0 0 {} {}", FormatNodeId(member.id), member.host,
                  call.server().PortFor(call.session(), member), member.bus_port,
                  member.id == node.id() ? "myself," : "", is_master ? "master" : "slave",
                  alive ? "" : ",fail", is_master ? "-" : FormatNodeId(master),
                  node.cluster().state().epoch, alive ? "connected" : "disconnected");
  if (!is_master) return line;
  for (const SlotRun& run : shard.runs) {
    line += fmt::format(" {}", run.first);
    if (run.last != run.first) line += fmt::format("-{}", run.last);
  }
  return line;
}

void ClusterNodes(Call& call) {
  if (!RingKnown(call)) return;
  call.session().asked_for_map = true;
  std::string text;
  for (const ShownShard& shard : ShownShards(call.server())) {
    for (const Member& member : shard.nodes) text += LineOfNode(call, shard, member) + '\n';
  }
  call.Reply().Verbatim("txt", text);
}

// As in Redis, it leaves out the replicas that are down.
void ClusterSlots(Call& call) {
  if (!RingKnown(call)) return;
  call.session().asked_for_map = true;
  const auto alive = AliveAt(*call.server().node);
  std::vector<ShownShard> shards = ShownShards(call.server());
  std::vector<std::pair<SlotRun, const ShownShard*>> runs;
  for (ShownShard& shard : shards) {
    const NodeId master = shard.nodes.front().id;
    std::erase_if(shard.nodes,
                  [&](const Member& one) { return one.id != master && !alive(one.id); });
    for (const SlotRun& run : shard.runs) runs.emplace_back(run, &shard);
  }
  Sort(&runs, {}, [](const auto& run) { return run.first.first; });
  ReplyWriter reply = call.Reply();
  reply.Array(runs.size());
  for (const auto& [run, shard] : runs) {
    reply.Array(2 + shard->nodes.size());
    reply.Integer(run.first);
    reply.Integer(run.last);
    for (const Member& member : shard->nodes) {
      reply.Array(4);
      reply.Bulk(member.host);
      reply.Integer(call.server().PortFor(call.session(), member));
      reply.Bulk(FormatNodeId(member.id));
      reply.Map(0);
    }
  }
}

void WriteNodeOfShard(Call& call, ReplyWriter* reply, const Member& member, bool is_master) {
  const uint16_t tls_port = call.server().TlsPortOf(member.id);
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
  reply->Bulk(is_master ? "master" : "replica");
  reply->Bulk("replication-offset");
  reply->Integer(0);
  reply->Bulk("health");
  reply->Bulk(call.server().node->cluster().IsAlive(member.id) ? "online" : "fail");
}

void ClusterShards(Call& call) {
  if (!RingKnown(call)) return;
  call.session().asked_for_map = true;
  const Node& node = *call.server().node;
  std::vector<ShownShard> shards = ShownShards(call.server());
  std::erase_if(shards, [&node](const ShownShard& shard) {
    return node.cluster().state().Find(shard.nodes.front().id) == nullptr;
  });
  ReplyWriter reply = call.Reply();
  reply.Array(shards.size());
  for (const ShownShard& shard : shards) {
    reply.Map(2);
    reply.Bulk("slots");
    reply.Array(2 * shard.runs.size());
    for (const SlotRun& run : shard.runs) {
      reply.Integer(run.first);
      reply.Integer(run.last);
    }
    reply.Bulk("nodes");
    reply.Array(shard.nodes.size());
    for (const Member& member : shard.nodes)
      WriteNodeOfShard(call, &reply, member, member.id == shard.nodes.front().id);
  }
}

void ClusterReplicas(Call& call) {
  if (!RingKnown(call)) return;
  const NodeId id = ParseNodeId(call.arg(2));
  if (id == 0 || call.server().node->cluster().state().Find(id) == nullptr) {
    return call.Error("ERR Unknown node " + std::string(call.arg(2).substr(0, 128)));
  }
  for (const ShownShard& shard : ShownShards(call.server())) {
    if (shard.nodes.front().id != id) continue;
    call.Reply().Array(shard.nodes.size() - 1);
    for (const Member& member : std::span(shard.nodes).subspan(1))
      call.Reply().Bulk(LineOfNode(call, shard, member));
    return;
  }
  call.Error("ERR The specified node is not a master");
}

void ClusterKeySlot(Call& call) {
  if (!RingKnown(call)) return;
  call.Reply().Integer(
      call.server().node->cluster().state().settings.keys.SlotOf(call.db(), call.arg(2)));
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

constexpr std::string_view kShownShards =
    "shows one shard, whose master is Sentinel's; in cluster mode, each node is a shard without "
    "replicas, and has the slots whose first live replica it is";

constexpr CommandRow kClusterTable[] = {
    {"cluster|countkeysinslot", 3, kStale, kNoKeys, ClusterCountKeysInSlot, "3.0.0",
     "How many keys a slot has.", "slot",
     "scans the slot's replicas, as SCAN does; in scripts, covers only this node's copies"},
    {"cluster|forget", 3, kAdmin | kNoAsyncLoading | kStale, kNoKeys, ClusterForget, "3.0.0",
     "Takes a node that will not come back out of the ring.", "node-id",
     "removes the node from the whole ring for good, as DYN.REMOVE does; needs a majority; fails "
     "if a member still hears the node"},
    {"cluster|getkeysinslot", 4, kStale, kNoKeys, ClusterGetKeysInSlot, "3.0.0", "Keys of a slot.",
     "slot count"},
    {"cluster|info", 2, kStale, kNoKeys, ClusterInfo, "3.0.0", "The cluster in a few numbers.", "",
     "cluster_state is fail only while fewer than W nodes are alive"},
    {"cluster|keyslot", 3, kStale, kNoKeys, ClusterKeySlot, "3.0.0", "The slot of a key.", "key"},
    {"cluster|links", 2, kStale, kNoKeys, ClusterLinks, "7.0.0",
     "This node's connections to its peers."},
    {"cluster|meet", -4, kAdmin | kNoAsyncLoading | kStale, kNoKeys, ClusterMeet, "3.0.0",
     "Joins this node, whose ring is empty, to that node's ring.", "ip port [cluster-bus-port]",
     "joins this node, whose ring must be empty, to that node's ring; takes host names, too"},
    {"cluster|myid", 2, kStale, kNoKeys, ClusterMyId, "3.0.0", "The id of this node."},
    {"cluster|myshardid", 2, kStale, kNoKeys, ClusterMyShardId, "7.2.0",
     "The id of this node's shard.", "", kShownShards},
    {"cluster|nodes", 2, kStale, kNoKeys, ClusterNodes, "3.0.0",
     "A line for each node, with its role and slots.", "", kShownShards},
    {"cluster|replicas", 3, kAdmin | kStale, kNoKeys, ClusterReplicas, "5.0.0",
     "The lines of a master's replicas.", "node-id", kShownShards},
    {"cluster|shards", 2, kAnytime, kNoKeys, ClusterShards, "7.0.0",
     "Each master, with its slots and replicas.", "", kShownShards},
    {"cluster|slaves", 3, kAdmin | kStale, kNoKeys, ClusterReplicas, "3.0.0",
     "The old name of REPLICAS.", "node-id", kShownShards},
    {"cluster|slot-stats", -4, kAnytime, kNoKeys, ClusterSlotStatsCommand, "8.2.0",
     "The keys, time and bytes of slots.",
     "filter:(SLOTSRANGE start-slot:integer end-slot:integer | ORDERBY metric [LIMIT "
     "limit:integer] order:[ASC | DESC])",
     "a node lists the slots whose first live replica it is, and those that its clients have used; "
     "a time includes the wait for replicas; has no memory-bytes"},
    {"cluster|slots", 2, kAnytime, kNoKeys, ClusterSlots, "3.0.0",
     "Runs of slots, each with its master and replicas.", "", kShownShards},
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
