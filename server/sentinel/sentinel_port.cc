#include "server/sentinel/sentinel_port.h"

#include <fmt/format.h>

#include <algorithm>

#include "base/text.h"
#include "cluster/api/release.h"
#include "commands/redis_version.h"
#include "server/sentinel/sentinel_master.h"
#include "server/statistics/readings.h"

namespace cartwheel {
namespace {

constexpr std::string_view kAtSentinelPort[] = {
    "auth",        "client",         "client|getname", "client|help",  "client|id",
    "client|info", "client|setinfo", "client|setname", "hello",        "info",
    "ping",        "psubscribe",     "publish",        "punsubscribe", "quit",
    "reset",       "role",           "subscribe",      "unsubscribe"};

bool NamesSection(std::span<const std::string_view> names, std::string_view section) {
  return names.empty() || std::ranges::any_of(names, [section](std::string_view name) {
           return EqualsIgnoreCase(name, section) || EqualsIgnoreCase(name, "default") ||
                  EqualsIgnoreCase(name, "all") || EqualsIgnoreCase(name, "everything");
         });
}

std::string ProcessOfSentinel(const Server& server) {
  const int64_t uptime = (server.now.mono_us - server.started.mono_us) / 1'000'000;
  return fmt::format(
      "# Server\r\nredis_version:{}\r\ncartwheel_version:{}\r\nredis_mode:sentinel\r\n"
      "run_id:{}\r\ntcp_port:{}\r\nuptime_in_seconds:{}\r\nuptime_in_days:{}\r\n",
      kRedisVersion, VersionText(kThisRelease), server.run_id, server.options.sentinel_port, uptime,
      uptime / 86400);
}

std::string ClientsOfSentinel(const Server& server) {
  const auto is_here = [](const auto& entry) { return entry.second->sentinel; };
  return fmt::format("# Clients\r\nconnected_clients:{}\r\n",
                     std::ranges::count_if(server.sessions, is_here));
}

std::string MasterOfSentinel(const Server& server, const Session& session) {
  const Options& options = server.options;
  const Member* const master = SentinelMaster(server);
  const uint16_t own_port = session.tls ? options.announce_tls_port : options.announce_port;
  return fmt::format(
      "# Sentinel\r\nsentinel_masters:1\r\nsentinel_tilt:0\r\nsentinel_running_scripts:0\r\n"
      "sentinel_scripts_queue_length:0\r\nsentinel_simulate_failure_flags:0\r\n"
      "master0:name={},status={},address={}:{},slaves={},sentinels={}\r\n",
      options.sentinel_name, master != nullptr ? "ok" : "sdown",
      master != nullptr ? master->host : options.announce_host,
      master != nullptr ? server.PortFor(session, *master) : own_port,
      ReplicasBeside(server, master != nullptr ? master->id : server.node->id()).size(),
      OtherSentinels(server, session).size() + 1);
}

}  // namespace

bool SentinelKnows(const Command& command) {
  return command.group == "sentinel" ||
         std::ranges::find(kAtSentinelPort, command.name) != std::end(kAtSentinelPort);
}

std::string WhySentinelRefuses(const Server& server, const Session& session,
                               const Command& command) {
  if (server.options.sentinel_auth && server.NeedsAuth(session) && (command.flags & kNoAuth) == 0) {
    return "NOAUTH Authentication required.";
  }
  const bool only_listens = session.resp == Resp::k2 && session.Subscriptions() > 0;
  if (only_listens && (command.flags & kWhileSubscribed) == 0) {
    return fmt::format(
        "ERR Can't execute '{}': only (P|S)SUBSCRIBE / (P|S)UNSUBSCRIBE / PING / QUIT / RESET are "
        "allowed in this context",
        command.name);
  }
  if (command.name == "publish")
    return "ERR Only HELLO messages are accepted by Sentinel instances.";
  return {};
}

std::string SentinelInfo(const Server& server, const Session& session,
                         std::span<const std::string_view> sections) {
  std::string text;
  const auto add = [&text](const std::string& section) {
    text.append(text.empty() ? "" : "\r\n").append(section);
  };
  if (NamesSection(sections, "server")) add(ProcessOfSentinel(server));
  if (NamesSection(sections, "clients")) add(ClientsOfSentinel(server));
  if (NamesSection(sections, "sentinel")) add(MasterOfSentinel(server, session));
  return text;
}

void WriteSentinelRole(const Options& options, ReplyWriter* reply) {
  reply->Array(2);
  reply->Bulk("sentinel");
  reply->Array(1);
  reply->Bulk(options.sentinel_name);
}

}  // namespace cartwheel
