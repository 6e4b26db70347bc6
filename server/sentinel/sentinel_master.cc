#include "server/sentinel/sentinel_master.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <string>
#include <utility>

#include "base/glob.h"
#include "server/sentinel/named_master.h"
#include "server/statistics/readings.h"

namespace cartwheel {
namespace {

constexpr std::string_view kSwitchChannel = "+switch-master";

const Member* HomeOfFirstDatabase(const Node& node) {
  if (!node.cluster().ready()) return nullptr;
  return node.cluster().state().Find(MasterOfRing(node));
}

uint16_t SentinelPortOf(const Server& server, NodeId member) {
  const auto found = server.sentinel_ports.find(member);
  return found != server.sentinel_ports.end() ? found->second : uint16_t{0};
}

// Redis Sentinel's events have a sign, apart from a few about a failover.
bool IsEventChannel(std::string_view name) {
  return name.starts_with('+') || name.starts_with('-') || name.starts_with("failover-") ||
         name == "no-good-slave" || name == "selected-slave" || name == "switch-master";
}

// An event's name is short, so a usual pattern needs far fewer steps.
bool MatchesEvent(std::string_view pattern, std::string_view channel) {
  int64_t steps = 10'000;
  return GlobMatch(pattern, channel).Go(&steps) == GlobMatch::Outcome::kMatches;
}

bool IsEventPattern(std::string_view pattern) {
  return IsEventChannel(pattern) || MatchesEvent(pattern, kSwitchChannel);
}

void TellEvent(const Session& session, std::string_view channel, std::string_view text) {
  if (session.subscriptions[static_cast<size_t>(Subscription::kChannel)].contains(channel)) {
    session.outlet->Push(std::array<std::string_view, 3>{"message", channel, text});
  }
  for (const std::string& pattern :
       session.subscriptions[static_cast<size_t>(Subscription::kPattern)]) {
    if (!MatchesEvent(pattern, channel)) continue;
    session.outlet->Push(std::array<std::string_view, 4>{"pmessage", pattern, channel, text});
  }
}

void TellOfSentinel(const Server& server, std::string_view channel, const Member& member,
                    const Member& master) {
  for (const auto& [id, session] : server.sessions) {
    if (!session->sentinel) continue;
    TellEvent(*session, channel,
              fmt::format("sentinel {} {} {} @ {} {} {}", FormatNodeId(member.id), member.host,
                          SentinelPortOf(server, member.id), server.options.sentinel_name,
                          master.host, server.PortFor(*session, master)));
  }
}

// Redis's Sentinel may send clients to any node, and names its connections "sentinel-ID-cmd".
bool IsWatchedBySentinel(const Server& server) {
  return std::ranges::any_of(server.sessions, [](const auto& each) {
    return each.second->name.starts_with("sentinel-") && each.second->name.ends_with("-cmd");
  });
}

}  // namespace

NodeId LeaderOfFirstDatabase(const Node& node) {
  return node.keys().HomeInReach(node.cluster().state().settings.keys.SlotOf(0, ""));
}

NodeId MasterOfRing(const Node& node) {
  const NodeId named = node.cluster().state().IsStrict(0) ? 0 : NamedMaster(node);
  return named != 0 ? named : LeaderOfFirstDatabase(node);
}

const Member* SentinelMaster(const Server& server) {
  return HealthOf(server).why_not_serving.empty() ? HomeOfFirstDatabase(*server.node) : nullptr;
}

void WriteDataRole(const Server& server, const Session& session, ReplyWriter* reply) {
  const Member* const master = server.options.ActsAsOneRedis() ? SentinelMaster(server) : nullptr;
  if (master != nullptr && master->id != server.node->id() && !IsWatchedBySentinel(server)) {
    reply->Array(5);
    reply->Bulk("slave");
    reply->Bulk(master->host);
    reply->Integer(server.PortFor(session, *master));
    reply->Bulk("connected");
    return reply->Integer(0);
  }
  const std::vector<const Member*> replicas = LiveReplicas(server);
  reply->Array(3);
  reply->Bulk("master");
  reply->Integer(0);
  reply->Array(replicas.size());
  for (const Member* const replica : replicas) {
    reply->Array(3);
    reply->Bulk(replica->host);
    reply->Bulk(std::to_string(server.PortFor(session, *replica)));
    reply->Bulk("0");
  }
}

std::vector<OtherSentinel> OtherSentinels(const Server& server, const Session& session) {
  std::vector<OtherSentinel> others;
  for (const Member& member : server.node->cluster().state().members) {
    if (member.id == server.node->id()) continue;
    const uint16_t port =
        session.sentinel ? SentinelPortOf(server, member.id) : server.PortFor(session, member);
    if (port != 0 || !session.sentinel) others.push_back({&member, port});
  }
  return others;
}

bool IsForSentinel(const Command& command, std::span<const std::string_view> words) {
  if (command.name == "subscribe") return std::ranges::all_of(words.subspan(1), IsEventChannel);
  if (command.name == "psubscribe") return std::ranges::all_of(words.subspan(1), IsEventPattern);
  return command.group == "sentinel" || command.name == "ping" || command.name == "unsubscribe" ||
         command.name == "punsubscribe" || command.name == "client|setname" ||
         command.name == "client|setinfo";
}

void MasterWatch::Look(Server* server) {
  if (server->node->cluster().ready())
    FollowNamedMaster(&*server->node, SentinelMaster(*server) != nullptr);
  LookAtMaster(server);
  if (server->options.sentinel_port != 0) LookAtSentinels(server);
}

void MasterWatch::LookAtMaster(Server* server) {
  const Member* const master = HomeOfFirstDatabase(*server->node);
  if (master == nullptr || named_ == *master || SentinelMaster(*server) == nullptr) return;
  const std::optional<Member> old = std::exchange(named_, *master);
  if (!old) return;
  for (const auto& [id, session] : server->sessions) {
    if (session->Subscriptions() == 0) continue;
    TellEvent(*session, kSwitchChannel,
              fmt::format("{} {} {} {} {}", server->options.sentinel_name, old->host,
                          server->PortFor(*session, *old), master->host,
                          server->PortFor(*session, *master)));
  }
}

void MasterWatch::LookAtSentinels(Server* server) {
  if (!named_) return;
  const std::map<NodeId, bool> before = std::exchange(is_alive_, {});
  for (const Member& member : server->node->cluster().state().members) {
    if (member.id == server->node->id() || SentinelPortOf(*server, member.id) == 0) continue;
    const bool is_alive = is_alive_[member.id] = server->node->cluster().IsAlive(member.id);
    const auto known = before.find(member.id);
    if (known == before.end()) {
      TellOfSentinel(*server, "+sentinel", member, *named_);
    } else if (known->second != is_alive) {
      TellOfSentinel(*server, is_alive ? "-sdown" : "+sdown", member, *named_);
    }
  }
}

}  // namespace cartwheel
