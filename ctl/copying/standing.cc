#include "ctl/copying/standing.h"

#include <fmt/format.h>

#include <algorithm>

#include "base/decimal.h"
#include "ctl/frame/info.h"
#include "ctl/frame/stop.h"

namespace cartwheel::ctl {
namespace {

// A master sends a PING every ten seconds.
constexpr uint64_t kMasterSilenceSeconds = 15;
constexpr int64_t kStandingTimeoutMs = 10'000;
constexpr int64_t kReplicaRestMs = 300;
constexpr int64_t kReplicaPatienceMs = 25'000;

}  // namespace

Standing StandingInInfo(const Endpoint& server, std::string_view info) {
  const auto number = [info](std::string_view field) {
    return ParseUnsigned(InfoField(info, field)).value_or(0);
  };
  Standing standing;
  standing.id = InfoField(info, "master_replid");
  standing.offset = number("master_repl_offset");
  standing.received = std::max(standing.offset, number("slave_read_repl_offset"));
  standing.shuts_down = !InfoField(info, "shutdown_in_milliseconds").empty();
  standing.fails_over = InfoField(info, "master_failover_state") == "waiting-for-sync";
  standing.replicas = number("connected_slaves");
  const std::string_view link = InfoField(info, "master_link_status");
  if (link.empty()) return standing;
  standing.master = fmt::format("{}:{}", InfoField(info, "master_host"), number("master_port"));
  if (link != "up" || number("master_last_io_seconds_ago") > kMasterSilenceSeconds) {
    standing.why_stale = fmt::format("{} is a replica that does not hear its master {}",
                                     server.Name(), standing.master);
  }
  return standing;
}

Result<Standing> AskStanding(Connection* server) {
  return server->Call({"INFO"}).transform(
      [server](const Reply& info) { return StandingInInfo(server->endpoint(), info.text); });
}

Result<Standing> AwaitCurrent(const Endpoint& server, Console* console) {
  const auto opened = Connection::Open(server, kStandingTimeoutMs);
  if (!opened) return std::unexpected(opened.error());
  Result<Standing> now = AskStanding(opened->get());
  if (!now || now->master.empty()) return now;
  const std::string master = now->master;
  const uint64_t first = now->offset;
  console->Say(fmt::format("Waiting until {} hears from its master {}.", server.Name(), master));
  for (const int64_t end_ms = SteadyMs() + kReplicaPatienceMs; SteadyMs() < end_ms;) {
    if (!now->why_stale.empty()) return Error(ErrorCode::kInvalid, now->why_stale);
    const uint64_t before = now->offset;
    SleepMs(kReplicaRestMs);
    now = AskStanding(opened->get());
    if (!now || (before != first && now->received == before)) return now;
  }
  return Error(ErrorCode::kInvalid,
               fmt::format("the replica {} has not caught up with its master {}: stop the writes "
                           "at the master, and do not pause the replica",
                           server.Name(), master));
}

}  // namespace cartwheel::ctl
