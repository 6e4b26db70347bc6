// The DYN. commands that tell how the ring is: HEALTH and USAGE. cartwheelctl and the console show
// their replies.
#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <utility>

#include "base/text.h"
#include "cluster/shared/tool_watch.h"
#include "server/commands/families.h"
#include "server/commands/sites.h"
#include "server/commands/strict.h"
#include "server/execution/command.h"
#include "server/statistics/readings.h"

namespace cartwheel {
namespace {

constexpr std::array<std::pair<std::string_view, uint64_t Usage::*>, 8> kUsageFields = {{
    {"commands-per-second", &Usage::commands_per_s},
    {"median-us", &Usage::median_us},
    {"p99-us", &Usage::p99_us},
    {"clients", &Usage::clients},
    {"keys", &Usage::keys},
    {"memory-bytes", &Usage::memory_bytes},
    {"disk-bytes", &Usage::disk_bytes},
    {"disk-free-bytes", &Usage::disk_free_bytes},
}};

void NamedNumber(ReplyWriter* reply, std::string_view name, uint64_t number) {
  reply->Bulk(name);
  reply->Integer(static_cast<int64_t>(number));
}

void WriteVitals(ReplyWriter* reply, const Vitals& vitals, const TogetherSet& together,
                 int64_t wall_ms) {
  if (!vitals.is_known) return reply->Map(0);
  reply->Map(18 + kUsageFields.size());
  NamedNumber(reply, "catches-up", vitals.catches_up ? 1 : 0);
  NamedNumber(reply, "hands-over", vitals.hands_over ? 1 : 0);
  NamedNumber(reply, "full", vitals.is_full ? 1 : 0);
  NamedNumber(reply, "misses", vitals.misses);
  NamedNumber(reply, "to-fetch", vitals.to_fetch);
  NamedNumber(reply, "hints", vitals.hints);
  const CertificateEnd end{vitals.notices.certificate_end_s, {}};
  NamedNumber(reply, "certificate-expiry", end.at_s);
  NamedNumber(reply, "certificate-expired", end.HasPassed(wall_ms) ? 1 : 0);
  for (const auto& [name, field] : kUsageFields) NamedNumber(reply, name, vitals.usage.*field);
  NamedNumber(reply, "has-outage", vitals.has_outage ? 1 : 0);
  NamedNumber(reply, "disk-stalls", vitals.disk_stalls ? 1 : 0);
  // The member's last pong may be older than a change of the layout.
  const int64_t db = static_cast<int64_t>(vitals.notices.cross_slot_db) - 1;
  reply->Bulk("cross-slot-db");
  reply->Integer(together.Contains(static_cast<uint32_t>(db)) ? -1 : db);
  const IndexTotals& indexes = vitals.notices.indexes;
  NamedNumber(reply, "indexes", indexes.count);
  NamedNumber(reply, "indexes-building", indexes.building);
  NamedNumber(reply, "indexes-past-memory", indexes.past_memory);
  NamedNumber(reply, "index-bytes", indexes.bytes);
  NamedNumber(reply, "keys-in-conflict", vitals.notices.conflicts.copies);
  NamedNumber(reply, "resolver-last-failure", vitals.notices.conflicts.resolver_failed_ms);
  const int64_t crowding_db = static_cast<int64_t>(vitals.notices.crowding_db) - 1;
  reply->Bulk("crowding-db");
  reply->Integer(together.Contains(static_cast<uint32_t>(crowding_db)) ? crowding_db : -1);
}

void WriteAllVitals(ReplyWriter* reply, const Node& node, int64_t wall_ms) {
  if (!node.cluster().ready()) return reply->Map(0);
  reply->Map(node.cluster().whole_state().members.size());
  for (const Member& member : node.cluster().whole_state().members) {
    reply->Bulk(FormatNodeId(member.id));
    WriteVitals(reply, node.status().VitalsOf(member.id),
                node.cluster().state().settings.keys.together, wall_ms);
  }
}

void WriteSilentImports(ReplyWriter* reply, const Server& server) {
  std::vector<std::string_view> sources;
  for (const Import& import : server.node->cluster().state().imports) {
    if (server.node->services().tools->IsSilent(import, server.now.wall_ms))
      sources.push_back(import.source);
  }
  reply->Array(sources.size());
  for (const std::string_view source : sources) reply->Bulk(source);
}

void WriteOutages(ReplyWriter* reply, const Health& health) {
  reply->Array(health.outages.size());
  for (const Outage& outage : health.outages) {
    reply->Map(2);
    NamedNumber(reply, "db", outage.db);
    reply->Bulk("reason");
    reply->Bulk(outage.reason);
  }
}

void WriteOptionDifferences(ReplyWriter* reply, const Server& server) {
  std::vector<OptionDifference> differences;
  if (server.list_option_differences) differences = server.list_option_differences();
  reply->Array(differences.size());
  for (const auto& [name, groups] : differences) {
    reply->Map(2);
    reply->Bulk("name");
    reply->Bulk(name);
    reply->Bulk("values");
    reply->Array(groups.size());
    for (const auto& [value, members] : groups) {
      reply->Map(2);
      reply->Bulk("value");
      reply->Bulk(value);
      reply->Bulk("members");
      reply->Array(members.size());
      for (const NodeId member : members) reply->Bulk(FormatNodeId(member));
    }
  }
}

void DynHealthCommand(Call& call) {
  const Node& node = *call.server().node;
  const Health health = HealthOf(call.server());
  ReplyWriter reply = call.Reply();
  reply.Map(14);
  reply.Bulk("id");
  reply.Bulk(FormatNodeId(node.id()));
  reply.Bulk("not-ready");
  reply.Bulk(health.why_not_ready);
  reply.Bulk("not-safe-to-stop");
  reply.Bulk(health.why_not_safe);
  NamedNumber(&reply, "never-safe-to-stop", health.is_never_safe ? 1 : 0);
  NamedNumber(&reply, "partitions",
              node.cluster().ready() ? node.cluster().ring().partition_count() : 0);
  NamedNumber(&reply, "partitions-short", health.partitions_short);
  NamedNumber(&reply, "partitions-below-quorum", health.partitions_below_quorum);
  reply.Bulk("silent-imports");
  WriteSilentImports(&reply, call.server());
  reply.Bulk("members");
  WriteAllVitals(&reply, node, call.server().now.wall_ms);
  reply.Bulk("strict");
  WriteStrictRows(&reply, node);
  reply.Bulk("sites");
  WriteSiteRows(&reply, call.server());
  reply.Bulk("not-serving");
  WriteOutages(&reply, health);
  reply.Bulk("options-differ");
  WriteOptionDifferences(&reply, call.server());
  reply.Bulk("followers");
  const auto lags = FollowerLagsMs(call.server());
  reply.Map(lags.size());
  for (const auto& [name, lag_ms] : lags) NamedNumber(&reply, name, lag_ms);
}

// DYN.USAGE node-id [after]
void DynUsageCommand(Call& call) {
  if (call.arg_count() > 3) return call.Error("ERR syntax error");
  const NodeId member = ParseNodeId(call.arg(1));
  if (member == 0) return call.Error(fmt::format("ERR invalid node id '{}'", Shown(call.arg(1))));
  const std::optional<int64_t> after_ms = call.arg_count() == 3 ? ParseInteger(call.arg(2)) : 0;
  if (!after_ms) return call.Error("ERR value is not an integer or out of range");
  const auto& all = call.server().usage.samples();
  const auto found = all.find(member);
  ReplyWriter reply = call.Reply();
  if (found == all.end()) return reply.Array(0);
  const auto is_wanted = [&](const UsageLog::Sample& sample) { return sample.wall_ms > *after_ms; };
  reply.Array(static_cast<size_t>(std::ranges::count_if(found->second, is_wanted)));
  for (const UsageLog::Sample& sample : found->second) {
    if (!is_wanted(sample)) continue;
    reply.Map(1 + kUsageFields.size());
    NamedNumber(&reply, "time", static_cast<uint64_t>(sample.wall_ms));
    for (const auto& [name, field] : kUsageFields) NamedNumber(&reply, name, sample.usage.*field);
  }
}

constexpr CommandRow kHealthCommands[] = {
    {"dyn.health", 1, kFast | kAnytime, kNoKeys, DynHealthCommand, "7.0.0",
     "Tells whether this node is ready and safe to stop, and how the members are."},
    {"dyn.usage", -2, kAnytime, kNoKeys, DynUsageCommand, "7.0.0",
     "Lists a member's requests, latency, memory and disk of the last hour.", "node-id [after]"},
};

}  // namespace

CommandFamily HealthCommands() { return {"dynamo", kHealthCommands}; }

}  // namespace cartwheel
