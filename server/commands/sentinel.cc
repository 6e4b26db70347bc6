// The SENTINEL commands that clients use to find their master. Each node answers as a Sentinel, and
// lists its peers as the other Sentinels. Any node serves any key, so a failover only names
// another.
#include <algorithm>
#include <initializer_list>
#include <string>
#include <utility>
#include <vector>

#include "server/commands/families.h"
#include "server/execution/command.h"
#include "server/execution/replies.h"
#include "server/sentinel/named_master.h"
#include "server/sentinel/sentinel_master.h"
#include "server/statistics/readings.h"

namespace cartwheel {
namespace {

// Replies with Sentinel's error unless the argument is the master's name.
bool NamesMaster(Call& call) {
  if (call.arg(2) == call.server().options.sentinel_name) return true;
  call.Error("ERR No such master with that name");
  return false;
}

void WriteInstance(
    Call& call, const Member& member, uint16_t port, std::string_view name, std::string_view flags,
    std::initializer_list<std::pair<std::string_view, int64_t>> numbers,
    std::initializer_list<std::pair<std::string_view, std::string_view>> texts = {}) {
  ReplyWriter reply = call.Reply();
  reply.Map(5 + numbers.size() + texts.size());
  const std::string port_text = std::to_string(port);
  const std::string run_id = FormatNodeId(member.id);
  for (const std::string_view word : std::initializer_list<std::string_view>{
           "name", name, "ip", member.host, "port", port_text, "runid", run_id, "flags", flags}) {
    reply.Bulk(word);
  }
  for (const auto& [field, number] : numbers) {
    reply.Bulk(field);
    reply.Bulk(std::to_string(number));
  }
  for (const auto& [field, text] : texts) {
    reply.Bulk(field);
    reply.Bulk(text);
  }
}

void WriteMaster(Call& call) {
  const Server& server = call.server();
  const Options& options = server.options;
  const Member* const master = SentinelMaster(server);
  Member self;
  self.id = server.node->id();
  self.host = options.announce_host;
  self.port = options.announce_port;
  const Member& named = master != nullptr ? *master : self;
  WriteInstance(call, named, server.PortFor(call.session(), named), options.sentinel_name,
                master != nullptr ? "master" : "s_down,master",
                {{"down-after-milliseconds", options.node_timeout_ms},
                 {"config-epoch", static_cast<int64_t>(server.node->cluster().state().epoch)},
                 {"num-slaves", std::ssize(ReplicasBeside(server, named.id))},
                 {"num-other-sentinels", std::ssize(OtherSentinels(server, call.session()))},
                 {"quorum", 1}});
}

void SentinelAddress(Call& call) {
  const Server& server = call.server();
  const bool is_named = call.arg(2) == server.options.sentinel_name;
  const Member* const master = is_named ? SentinelMaster(server) : nullptr;
  ReplyWriter reply = call.Reply();
  if (master == nullptr) return reply.NullArray();
  reply.Array(2);
  reply.Bulk(master->host);
  reply.Bulk(std::to_string(server.PortFor(call.session(), *master)));
}

void SentinelOneMaster(Call& call) {
  if (NamesMaster(call)) WriteMaster(call);
}

void SentinelMasters(Call& call) {
  call.Reply().Array(1);
  WriteMaster(call);
}

// A node that cannot serve lists none, as it names no master.
void SentinelReplicas(Call& call) {
  if (!NamesMaster(call)) return;
  const Server& server = call.server();
  const Member* const master = SentinelMaster(server);
  if (master == nullptr) return call.Reply().Array(0);
  const std::vector<const Member*> replicas = ReplicasBeside(server, master->id);
  call.Reply().Array(replicas.size());
  for (const Member* const replica : replicas) {
    const uint16_t port = server.PortFor(call.session(), *replica);
    const bool is_alive = server.node->cluster().IsAlive(replica->id);
    WriteInstance(call, *replica, port, ToString({replica->host, port}),
                  is_alive ? "slave" : "s_down,slave,disconnected",
                  {{"master-port", server.PortFor(call.session(), *master)},
                   {"slave-priority", 100},
                   {"slave-repl-offset", 0}},
                  {{"master-host", master->host}, {"master-link-status", is_alive ? "ok" : "err"}});
  }
}

// The next live member after the master. For a strict database it must be a replica that is not
// behind. Returns 0 if there is none.
NodeId SuccessorOf(const Node& node, NodeId master) {
  std::vector<NodeId> fit;
  for (const Member& member : node.cluster().state().members) fit.push_back(member.id);
  for (const StrictStatus& database : node.status().StrictDatabases()) {
    if (database.db == 0) fit = database.counting;
  }
  std::erase_if(fit, [&](NodeId id) { return id == master || !node.cluster().IsAlive(id); });
  // The difference wraps, so the members take turns.
  const auto next = std::ranges::min_element(fit, {}, [master](NodeId id) { return id - master; });
  return next != fit.end() ? *next : 0;
}

void SentinelFailover(Call& call) {
  Server& server = call.server();
  // `sentinel-auth no` opens only the commands that ask.
  if (server.NeedsAuth(call.session())) return call.Error("NOAUTH Authentication required.");
  if (!NamesMaster(call)) return;
  Node& node = *server.node;
  const Member* const master = SentinelMaster(server);
  const NodeId next = master != nullptr ? SuccessorOf(node, master->id) : 0;
  if (next == 0) return call.Error("NOGOODSLAVE No suitable replica to promote");
  if (node.cluster().state().IsStrict(0))
    return call.Start(StrictOperation{0, true, false, next}, ReplyDecided);
  if (!node.cluster().whole_state().Has(Feature::kNamedMaster))
    return call.Error("ERR naming another master needs level 5: send DYN.UPGRADE");
  NameMaster(&node, next == LeaderOfFirstDatabase(node) ? 0 : next);
  call.Reply().Ok();
}

void SentinelSentinels(Call& call) {
  if (!NamesMaster(call)) return;
  const Node& node = *call.server().node;
  const std::vector<OtherSentinel> others = OtherSentinels(call.server(), call.session());
  call.Reply().Array(others.size());
  for (const auto& [member, port] : others) {
    WriteInstance(call, *member, port, FormatNodeId(member->id),
                  node.cluster().IsAlive(member->id) ? "sentinel" : "s_down,sentinel,disconnected",
                  {});
  }
}

void SentinelQuorum(Call& call) {
  if (!NamesMaster(call)) return;
  const std::string why = HealthOf(call.server()).why_not_serving;
  why.empty() ? call.Reply().Simple("OK this node reaches its quorums")
              : call.Error("NOQUORUM " + why);
}

void SentinelMyId(Call& call) { call.Reply().Bulk(FormatNodeId(call.server().node->id())); }

constexpr uint32_t kAsksSentinel = kFast | kAnytime | kNoScript;

constexpr CommandRow kSentinelTable[] = {
    {"sentinel|ckquorum", 3, kAsksSentinel, kNoKeys, SentinelQuorum, "2.8.4",
     "Tells whether this node reaches enough members to serve.", "master-name"},
    {"sentinel|failover", 3, kAdmin | kAnytime | kNoScript | kBarrier, kNoKeys, SentinelFailover,
     "2.8.4", "Names another node as the master.", "master-name", "the old master serves on"},
    {"sentinel|get-master-addr-by-name", 3, kAsksSentinel, kNoKeys, SentinelAddress, "2.8.4",
     "The address of a live node.", "master-name", "null while the asked node cannot serve"},
    {"sentinel|master", 3, kAsksSentinel, kNoKeys, SentinelOneMaster, "2.8.4",
     "Describes a live node as the master.", "master-name"},
    {"sentinel|masters", 2, kAsksSentinel, kNoKeys, SentinelMasters, "2.8.4",
     "Lists that one master."},
    {"sentinel|myid", 2, kAsksSentinel, kNoKeys, SentinelMyId, "6.2.0", "This node's id."},
    {"sentinel|replicas", 3, kAsksSentinel, kNoKeys, SentinelReplicas, "5.0.0",
     "Lists the other members as the master's replicas.", "master-name"},
    {"sentinel|sentinels", 3, kAsksSentinel, kNoKeys, SentinelSentinels, "2.8.4",
     "Lists the other members as Sentinels.", "master-name"},
    {"sentinel|slaves", 3, kAsksSentinel, kNoKeys, SentinelReplicas, "2.8.0",
     "The old name of SENTINEL REPLICAS.", "master-name"},
};

constexpr CommandRow kSentinelCommands[] = {
    {"sentinel", -2, 0, kNoKeys, nullptr, "2.8.4",
     "Names a live node to clients of Redis Sentinel.", "",
     "every node answers; the subcommands that configure are unknown", kSentinelTable},
};

}  // namespace

CommandFamily SentinelCommands() { return {"sentinel", kSentinelCommands}; }

}  // namespace cartwheel
