// The SENTINEL commands that clients use to find their master. Each node answers as a Sentinel, and
// lists its peers as the other Sentinels. Nothing here fails over: any node serves any key.
#include <initializer_list>
#include <string>
#include <utility>
#include <vector>

#include "server/commands/families.h"
#include "server/execution/command.h"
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

void WriteInstance(Call& call, const Member& member, uint16_t port, std::string_view name,
                   std::string_view flags,
                   std::initializer_list<std::pair<std::string_view, int64_t>> numbers) {
  ReplyWriter reply = call.Reply();
  reply.Map(5 + numbers.size());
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
                 {"num-slaves", 0},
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

// Clients refuse a replica whose ROLE is master. Without any, most read from the master.
void SentinelReplicas(Call& call) {
  if (NamesMaster(call)) call.Reply().Array(0);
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
    {"sentinel|get-master-addr-by-name", 3, kAsksSentinel, kNoKeys, SentinelAddress, "2.8.4",
     "The address of a live node.", "master-name", "null while the asked node cannot serve"},
    {"sentinel|master", 3, kAsksSentinel, kNoKeys, SentinelOneMaster, "2.8.4",
     "Describes a live node as the master.", "master-name"},
    {"sentinel|masters", 2, kAsksSentinel, kNoKeys, SentinelMasters, "2.8.4",
     "Lists that one master."},
    {"sentinel|myid", 2, kAsksSentinel, kNoKeys, SentinelMyId, "6.2.0", "This node's id."},
    {"sentinel|replicas", 3, kAsksSentinel, kNoKeys, SentinelReplicas, "5.0.0",
     "Lists the master's replicas.", "master-name", "always empty"},
    {"sentinel|sentinels", 3, kAsksSentinel, kNoKeys, SentinelSentinels, "2.8.4",
     "Lists the other members as Sentinels.", "master-name"},
    {"sentinel|slaves", 3, kAsksSentinel, kNoKeys, SentinelReplicas, "2.8.0",
     "The old name of SENTINEL REPLICAS.", "master-name", "always empty"},
};

constexpr CommandRow kSentinelCommands[] = {
    {"sentinel", -2, 0, kNoKeys, nullptr, "2.8.4",
     "Names a live node to clients of Redis Sentinel.", "",
     "every node answers; the subcommands that configure or fail over are unknown", kSentinelTable},
};

}  // namespace

CommandFamily SentinelCommands() { return {"sentinel", kSentinelCommands}; }

}  // namespace cartwheel
