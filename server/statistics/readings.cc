#include "server/statistics/readings.h"

#include "cluster/shared/followers.h"
#include "cluster/shared/tool_watch.h"
#include "io/time/clocks.h"

namespace cartwheel {
namespace {

// Such a node will answer MOVED, so a load balancer must drop it before.
bool LeavesCluster(const Server& server) {
  const Member* const self = server.node->cluster().state().Find(server.node->id());
  return server.options.mode == RedisMode::kCluster && self != nullptr &&
         self->status == MemberStatus::kLeaving;
}

}  // namespace

// One database must not take all nodes out of a load balancer while others serve.
bool ServesNoDatabase(const Options& options, const Health& health) {
  const int64_t databases = options.mode == RedisMode::kCluster ? 1 : options.databases;
  return databases == std::ranges::count_if(health.outages, [databases](const Outage& outage) {
           return outage.affects_readiness && outage.db < databases;
         });
}

Health HealthOf(const Server& server) {
  Health health = server.node->status().JudgeHealth();
  const bool lacks_users = server.node->cluster().ready() && !server.users.are_settled();
  const std::string_view why = server.stops ? "this node is stopping"
                               : server.loads && server.node->cluster().ready()
                                   ? "this node loads Redis's data"
                               : lacks_users ? "this node has yet to learn its ring's users"
                                             : std::string_view(server.why_apart);
  if (!why.empty()) health.why_not_serving = health.why_not_ready = why;
  const CertificateEnd& end = server.tls.end_for_clients;
  if (health.why_not_ready.empty() && end.HasPassed(server.now.wall_ms)) {
    health.why_not_ready = end.Complaint() + ": renew its file";
  }
  if (health.why_not_ready.empty() && LeavesCluster(server)) {
    health.why_not_ready = "this node is leaving its ring";
  }
  if (health.why_not_ready.empty() && ServesNoDatabase(server.options, health)) {
    health.why_not_ready = "none of this node's databases serves: `cartwheelctl status` says why";
  }
  return health;
}

uint64_t LongestImportSilenceMs(const Server& server) {
  int64_t longest_ms = 0;
  for (const Import& import : server.node->cluster().state().imports) {
    longest_ms =
        std::max(longest_ms, server.now.wall_ms - server.node->services().tools->HeardAt(import));
  }
  return static_cast<uint64_t>(longest_ms);
}

std::map<std::string, int64_t> FollowerLagsMs(const Server& server) {
  std::map<std::string, int64_t> lags = server.node->services().followers->StepTimes();
  for (auto& [name, ms] : lags) ms = std::max<int64_t>(server.now.wall_ms - ms, 0);
  return lags;
}

uint64_t StoredKeys(const Server& server) {
  uint64_t copies = 0;
  for (uint32_t db = 0; db < server.options.databases; ++db) {
    const std::optional<uint16_t> slot =
        server.node->cluster().serves() ? server.node->cluster().state().settings.keys.SlotOfAll(db)
                                        : std::nullopt;
    copies += server.engine->CountKeys(db, slot.value_or(0), slot.value_or(kSlotCount - 1)).keys;
  }
  return copies;
}

IndexTotals IndexTotalsOf(const Server& server) {
  IndexTotals totals;
  for (const LocalIndexStatus& index : server.node->status().Indexes()) {
    ++totals.count;
    totals.bytes += index.figures.bytes;
    if (index.figures.is_past_memory) {
      ++totals.past_memory;
    } else if (index.figures.built_permille < 1000) {
      ++totals.building;
    }
  }
  return totals;
}

std::vector<const Member*> ReplicasBeside(const Server& server, NodeId master) {
  std::vector<const Member*> replicas;
  if (!server.options.ActsAsOneRedis()) return replicas;
  for (const Member& member : server.node->cluster().state().members) {
    if (member.id != master) replicas.push_back(&member);
  }
  return replicas;
}

std::vector<const Member*> LiveReplicas(const Server& server) {
  std::vector<const Member*> replicas = ReplicasBeside(server, server.node->id());
  std::erase_if(replicas,
                [&](const Member* member) { return !server.node->cluster().IsAlive(member->id); });
  return replicas;
}

void TellTotals(Server* server) {
  Notices notices = server->node->status().notices();
  notices.indexes = IndexTotalsOf(*server);
  if (server->node->cluster().serves()) {
    notices.conflicts = {
        server->engine->CountConflicts(),
        std::min(server->node->status().counters().resolver_last_failure, Vitals::kMost)};
    const bool tells_console = server->node->cluster().state().Has(Feature::kToldConsole);
    notices.console = {tells_console ? server->options.http_port : uint16_t{0},
                       server->options.http_tls};
  }
  server->node->Tell(notices);
}

int64_t ShownTimeUs(const Server& server) {
  const int64_t own_us = WallUs();
  return own_us + server.node->Corrected({MonotonicUs(), own_us / 1000}).correction_ms * 1000;
}

void NoteUsage(Server* server) {
  if (!server->usage.IsDue(server->now)) return;
  Usage usage = server->usage.Measure(server->stats, server->options.dir, server->now);
  Readings readings(*server);
  usage.clients = server->sessions.size();
  usage.keys = StoredKeys(*server);
  usage.memory_bytes = readings.memory().allocated;
  usage.disk_bytes = readings.engine.disk_bytes;
  server->node->Tell(usage);
  server->usage.AddSamples(*server->node, server->now);
}

const ProcessMemory& Readings::memory() {
  if (!memory_) memory_ = MeasureMemory(server.options.engine == EngineKind::kMemory);
  return *memory_;
}

const Readings::ClientTotals& Readings::clients() {
  if (clients_) return *clients_;
  // As in Redis, a client that CLIENT PAUSE holds up counts as blocked.
  ClientTotals totals{.blocked = server.pause.waiting.size()};
  for (const auto& [id, session] : server.sessions) {
    totals.largest_input = std::max(totals.largest_input, session->input_allocated_bytes);
    totals.largest_output =
        std::max(totals.largest_output, session->output_bytes + session->kept_bytes);
    totals.blocked += session->blocked ? 1 : 0;
    totals.subscribed += session->Subscriptions() > 0 ? 1 : 0;
    totals.watching += session->transaction.watched.empty() ? 0 : 1;
    totals.bytes += session->BufferBytes();
  }
  return clients_.emplace(totals);
}

const Health& Readings::health() {
  if (!health_) health_ = HealthOf(server);
  return *health_;
}

const rusage& Readings::usage() {
  if (!usage_) getrusage(RUSAGE_SELF, &usage_.emplace());
  return *usage_;
}

}  // namespace cartwheel
