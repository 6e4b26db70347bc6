#include "ctl/copying/source.h"

#include <fmt/format.h>

#include <algorithm>

#include "base/hash.h"
#include "base/hash_tag.h"
#include "base/sort.h"
#include "ctl/copying/databases.h"
#include "ctl/frame/connection.h"
#include "ctl/frame/info.h"

namespace cartwheel::ctl {
namespace {

constexpr int64_t kClusterSlots = 16384;
// Above this database, only INFO tells where keys are.
constexpr uint32_t kLastProbedDb = 255;

// Unless its redis-mode is `cluster`, any node of Cartwheel lists the keys of its whole ring.
bool HasShards(std::string_view info, Connection* server) {
  if (InfoField(info, "cluster_enabled") != "1") return false;
  if (InfoField(info, "cartwheel_version").empty()) return true;
  const auto mode = server->Call({"CONFIG", "GET", "redis-mode"});
  return mode && mode->elements.size() == 2 && mode->elements[1].text == "cluster";
}

// A range of CLUSTER SLOTS is [first, last, [host, port, id], replicas...].
Result<void> ReadSlots(std::vector<Reply> ranges, const Endpoint& asked, Source* source) {
  std::erase_if(ranges, [](const Reply& range) {
    return range.elements.size() < 3 || range.elements[2].elements.size() < 3;
  });
  Sort(&ranges, {}, [](const Reply& range) { return range.elements[0].integer; });
  std::vector<std::string> ids;
  std::string owners;
  for (const Reply& range : ranges) {
    const int64_t last = range.elements[1].integer;
    if (range.elements[0].integer != std::ssize(source->shard_of_slot) || last >= kClusterSlots ||
        last < range.elements[0].integer) {
      break;
    }
    const std::vector<Reply>& master = range.elements[2].elements;
    const auto shard = static_cast<size_t>(std::ranges::find(ids, master[2].text) - ids.begin());
    if (shard == ids.size()) {
      ids.push_back(master[2].text);
      const bool has_host = !master[0].text.empty() && master[0].text != "?";
      const auto port = static_cast<uint16_t>(master[1].integer);
      source->shards.push_back({asked.At(has_host ? master[0].text : asked.host, port), {}});
    }
    source->shard_of_slot.resize(static_cast<size_t>(last) + 1, static_cast<uint16_t>(shard));
    owners += fmt::format("{} {} ", last, master[2].text);
  }
  if (std::ssize(source->shard_of_slot) < kClusterSlots) {
    return Error(ErrorCode::kIo, fmt::format("the cluster of {} has no master for slot {}",
                                             asked.Name(), source->shard_of_slot.size()));
  }
  source->layout = std::to_string(Hash64(owners));
  return {};
}

// The atomic migrations of Redis 8.4 and of Valkey 9 leave no mark in CLUSTER NODES. Redis counts
// them in CLUSTER INFO, and Valkey lists them in CLUSTER GETSLOTMIGRATIONS.
bool MigratesAtomically(const Reply& moves) {
  const auto counts = [&moves](std::string_view field) {
    return ParseUnsigned(InfoField(moves.text, field)).value_or(0) > 0;
  };
  return counts("cluster_slot_migration_active_tasks") ||
         counts("cluster_slot_migration_active_trim_running") ||
         std::ranges::any_of(moves.elements, [](const Reply& job) {
           const std::string& state = ValueOf(job, "state").text;
           return state != "success" && state != "failed" && state != "cancelled";
         });
}

Result<void> LookAtMaster(Source::Shard* shard) {
  const auto server = Connection::Open(shard->endpoint);
  if (!server) return std::unexpected(server.error());
  const auto nodes = (*server)->Call({"CLUSTER", "NODES"});
  if (!nodes) return std::unexpected(nodes.error());
  const auto info = (*server)->Call({"INFO"});
  if (!info) return std::unexpected(info.error());
  const bool is_valkey = !InfoField(info->text, "valkey_version").empty();
  const auto moves =
      Pipeline({{"CLUSTER", is_valkey ? "GETSLOTMIGRATIONS" : "INFO"}}, server->get());
  if (!moves) return std::unexpected(moves.error());
  if (nodes->text.find("->-") != std::string::npos ||
      nodes->text.find("-<-") != std::string::npos || MigratesAtomically(moves->front())) {
    return Error(ErrorCode::kIo, shard->endpoint.Name() +
                                     " is moving slots, so a copy could miss keys; let that end");
  }
  shard->keys = KeysByDatabase(info->text);
  shard->standing = StandingInInfo(shard->endpoint, info->text);
  return {};
}

Result<Source> DiscoverAt(const Endpoint& endpoint) {
  const auto server = Connection::Open(endpoint);
  if (!server) return std::unexpected(server.error());
  const auto info = (*server)->Call({"INFO"});
  if (!info) return std::unexpected(info.error());
  if (InfoField(info->text, "loading") == "1") {
    return Error(ErrorCode::kIo, endpoint.Name() + " is still loading its data");
  }
  Source source;
  source.is_sentinel = IsSentinel(info->text);
  if (!HasShards(info->text, server->get())) {
    source.shards.push_back(
        {endpoint, KeysByDatabase(info->text), StandingInInfo(endpoint, info->text)});
    return source;
  }
  auto found = (*server)->Call({"CLUSTER", "SLOTS"}).and_then([&](const Reply& ranges) {
    return ReadSlots(ranges.elements, endpoint, &source);
  });
  for (Source::Shard& shard : source.shards) {
    if (found) found = LookAtMaster(&shard);
  }
  return found.transform([&] { return source; });
}

}  // namespace

uint16_t ClusterSlotOf(std::string_view key) {
  return static_cast<uint16_t>(Crc16(HashTag(key)) % kClusterSlots);
}

bool IsSentinel(std::string_view info) {
  // Valkey has the second name.
  return InfoField(info, "redis_mode") == "sentinel" ||
         InfoField(info, "server_mode") == "sentinel";
}

Result<std::map<uint32_t, uint64_t>> Source::Shard::FindDatabases() const {
  const auto server = Connection::Open(endpoint);
  if (!server) return std::unexpected(server.error());
  // Kvrocks accepts every SELECT, and stays in its one database.
  const bool ignores_select = (*server)->Call({"SELECT", std::to_string(INT32_MAX)}).has_value();
  std::map<uint32_t, uint64_t> found = keys;
  for (uint32_t db = 0; db <= (ignores_select ? 0 : kLastProbedDb); ++db) {
    if (found.contains(db)) continue;
    const auto selected = db == 0 ? Reply() : (*server)->Call({"SELECT", std::to_string(db)});
    if (!selected && selected.error().code == ErrorCode::kInvalid) break;
    const auto has_keys = HasKeys(RunnerOf(server->get()));
    if (!has_keys) return std::unexpected(has_keys.error());
    if (*has_keys) found[db] = 0;
  }
  return found;
}

Result<Source> Source::Discover(const Endpoint& endpoint, const Source* earlier) {
  Result<Source> source = DiscoverAt(endpoint);
  if (source || earlier == nullptr || !earlier->is_cluster()) return source;
  for (const Shard& shard : earlier->shards) {
    if (auto other = DiscoverAt(shard.endpoint)) return other;
  }
  return source;
}

uint64_t Source::CountKeys(const DatabaseChoice& choice) const {
  uint64_t count = 0;
  for (const Shard& shard : shards) {
    for (const auto& [db, keys] : shard.keys) count += choice.Takes(db) ? keys : 0;
  }
  return count;
}

}  // namespace cartwheel::ctl
