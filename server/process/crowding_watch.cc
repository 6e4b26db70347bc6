#include "server/process/crowding_watch.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "io/log/log.h"
#include "server/statistics/readings.h"

namespace cartwheel {
namespace {

constexpr int64_t kRecentEvictionUs = 60'000'000;
constexpr int64_t kLogCrowdingEveryUs = 3'600'000'000;

struct Crowding {
  uint32_t db = 0;
  ptrdiff_t idle_nodes = 0;
};

// Whether the member holds less than half as much as this node, for its weight.
bool IsIdleBeside(const Server& server, const Member& self, uint64_t own_keys,
                  const Member& member) {
  const Vitals vitals = server.node->status().VitalsOf(member.id);
  if (!server.node->cluster().IsAlive(member.id) || !vitals.is_known || vitals.is_full ||
      vitals.catches_up) {
    return false;
  }
  const auto is_under_half = [&](uint64_t theirs, uint64_t own) {
    return 2.0 * static_cast<double>(theirs) * self.weight_thousandths <
           static_cast<double>(own) * member.weight_thousandths;
  };
  const Usage& usage = vitals.usage;
  const EngineStats own = server.engine->stats();
  if (server.options.engine == EngineKind::kMemory) {
    return is_under_half(usage.memory_bytes - std::min(usage.memory_bytes, kEmptyNodeBytes),
                         own.memory_bytes);
  }
  // On a small disk, the log and the reserve hide the difference in bytes.
  return is_under_half(usage.disk_bytes, own.disk_bytes) || is_under_half(usage.keys, own_keys);
}

// Engines count keys by database, but not bytes. So this blames the unsharded database with the
// most keys here, and only if such databases have a good part of all keys.
std::optional<Crowding> FindCrowding(const Server& server) {
  constexpr uint64_t kLeastPart = 4;
  const ClusterState& state = server.node->cluster().state();
  const Member* const self = state.Find(server.node->id());
  uint32_t largest_db = 0;
  uint16_t largest_slot = 0;
  uint64_t most_keys = 0;
  uint64_t unsharded_keys = 0;
  for (uint32_t db = 0; db < server.options.databases; ++db) {
    const std::optional<uint16_t> slot = state.settings.keys.SlotOfAll(db);
    if (!slot) continue;
    const uint64_t keys = server.engine->ValueCount(db, *slot);
    unsharded_keys += keys;
    if (keys <= most_keys) continue;
    most_keys = keys;
    largest_db = db;
    largest_slot = *slot;
  }
  if (self == nullptr || most_keys == 0) return std::nullopt;
  const uint64_t own_keys = StoredKeys(server);
  if (unsharded_keys * kLeastPart < own_keys) return std::nullopt;
  const ptrdiff_t idle = std::ranges::count_if(state.members, [&](const Member& member) {
    return member.id != self->id && !server.node->cluster().ring().Holds(largest_slot, member.id) &&
           IsIdleBeside(server, *self, own_keys, member);
  });
  if (idle == 0) return std::nullopt;
  return Crowding{largest_db, idle};
}

}  // namespace

bool CrowdingWatch::IsNearBound(const Server& server) {
  const uint64_t evicted = server.counters.evicted_keys;
  if (std::exchange(evicted_keys_, evicted) < evicted) {
    evicts_until_us_ = server.now.mono_us + kRecentEvictionUs;
  }
  if (server.engine->Full()) return true;
  const EngineStats stats = server.engine->stats();
  if (server.options.engine != EngineKind::kMemory) {
    // console/advice.js has the same limit. A disk of size 0 is one that was not measured.
    const UsageLog::Disk& disk = server.usage.disk();
    return disk.size_bytes != 0 && disk.free_bytes < stats.disk_bytes / 9;
  }
  const uint64_t bound = server.options.budgets().Process();
  // A bound below an empty node's size counts only the records.
  const uint64_t used = stats.memory_bytes + (bound < kEmptyNodeBytes ? 0 : kEmptyNodeBytes);
  // Buffers and indexes can make a node evict long before its records are near the bound.
  const bool evicts = server.now.mono_us < evicts_until_us_ && used > bound / 2;
  return bound != 0 && (evicts || used > bound / 5 * 4);
}

void CrowdingWatch::Look(Server* server) {
  Node& node = *server->node;
  const bool may_be_crowded = node.cluster().serves() && !node.cluster().ring().in_motion() &&
                              node.cluster().state().members.size() > node.cluster().ring().n() &&
                              IsNearBound(*server);
  const std::optional<Crowding> found = may_be_crowded ? FindCrowding(*server) : std::nullopt;
  Notices notices = node.status().notices();
  notices.crowding_db = found ? found->db + 1 : 0;
  node.Tell(notices);
  const int64_t now_us = server->now.mono_us;
  if (!found || now_us < quiet_until_us_) return;
  quiet_until_us_ = now_us + kLogCrowdingEveryUs;
  const bool is_cache = server->options.engine == EngineKind::kMemory &&
                        server->options.maxmemory_policy.evicts != Evicts::kNothing;
  LogEvent(
      LogLevel::kWarning,
      "database {0} is unsharded and fills this node, which must then {1}, while {2} other {3} "
      "room: more nodes do not help. Give its replicas more room, or shard it if its clients "
      "allow that: `cartwheelctl layout {0} sharded` needs it empty (see docs/layout.md)",
      found->db, is_cache ? "evict keys" : "refuse writes", found->idle_nodes,
      found->idle_nodes == 1 ? "node has" : "nodes have");
}

}  // namespace cartwheel
