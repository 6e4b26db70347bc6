#include "server/commands/slot_stats.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <string_view>
#include <utility>
#include <vector>

#include "base/sort.h"
#include "base/text.h"
#include "server/execution/replies.h"
#include "server/execution/ring_view.h"
#include "server/options/slot_metrics.h"

namespace cartwheel {
namespace {

struct SlotColumn {
  std::string_view name;
  uint8_t needs;  // SlotMetric
};
constexpr std::array<SlotColumn, 4> kSlotColumns = {{{"key-count", 0},
                                                     {"cpu-usec", kSlotTime},
                                                     {"network-bytes-in", kSlotBytes},
                                                     {"network-bytes-out", kSlotBytes}}};

struct SlotRow {
  uint16_t slot = 0;
  std::array<uint64_t, kSlotColumns.size()> values{};
};

bool IsCounted(const Call& call, const SlotColumn& column) {
  return (call.server().options.slot_metrics & column.needs) == column.needs;
}

// Only a slot's first live replica counts its keys, and each node counts the load of its own
// clients. So the replies of all nodes add up to the ring's numbers.
std::vector<SlotRow> SlotRows(const Call& call, int64_t first, int64_t last) {
  const Server& server = call.server();
  const Node& node = *server.node;
  auto runs = FirstReplicaRuns(node.cluster().ring(),
                               [&node](NodeId id) { return node.cluster().IsAlive(id); });
  std::vector<bool> is_own(kSlotCount);
  for (const SlotRun& run : runs[node.id()])
    std::fill(is_own.begin() + run.first, is_own.begin() + run.last + 1, true);
  std::vector<SlotRow> rows;
  for (int64_t number = first; number <= last; ++number) {
    const auto slot = static_cast<uint16_t>(number);
    const Load load = server.stats.slots.empty() ? Load() : server.stats.slots[slot];
    if (!is_own[slot] && load.bytes() == 0) continue;
    const uint64_t keys = is_own[slot] ? server.engine->ValueCount(call.db(), slot) : 0;
    rows.push_back({slot, {keys, load.us, load.in_bytes, load.out_bytes}});
  }
  return rows;
}

void ReplySlotRows(Call& call, const std::vector<SlotRow>& rows) {
  const auto is_counted = [&call](const SlotColumn& column) { return IsCounted(call, column); };
  const auto columns = static_cast<size_t>(std::ranges::count_if(kSlotColumns, is_counted));
  ReplyWriter reply = call.Reply();
  reply.Array(rows.size());
  for (const SlotRow& row : rows) {
    reply.Array(2);
    reply.Integer(row.slot);
    reply.Map(columns);
    for (size_t i = 0; i < kSlotColumns.size(); ++i) {
      if (!is_counted(kSlotColumns[i])) continue;
      reply.Bulk(kSlotColumns[i].name);
      reply.Integer(static_cast<int64_t>(row.values[i]));
    }
  }
}

void ReplySlotRange(Call& call) {
  const int64_t first = ParseInteger(call.arg(3)).value_or(-1);
  const int64_t last = ParseInteger(call.arg(4)).value_or(-1);
  if (std::min(first, last) < 0 || std::max(first, last) >= kSlotCount)
    return call.Error("ERR Invalid or out of range slot");
  if (first > last) {
    return call.Error(
        fmt::format("ERR Start slot number {} is greater than end slot number {}", first, last));
  }
  ReplySlotRows(call, SlotRows(call, first, last));
}

void ReplyOrderedSlots(Call& call) {
  const auto column =
      static_cast<size_t>(std::ranges::find_if(kSlotColumns,
                                               [&](const SlotColumn& one) {
                                                 return EqualsIgnoreCase(one.name, call.arg(3));
                                               }) -
                          kSlotColumns.begin());
  if (column == kSlotColumns.size() || !IsCounted(call, kSlotColumns[column]))
    return call.Error("ERR Unrecognized sort metric for ORDERBY.");
  int64_t limit = kSlotCount;
  bool ascends = false;
  int limits = 0;
  int orders = 0;
  for (size_t i = 4; i < call.arg_count(); ++i) {
    if (EqualsIgnoreCase(call.arg(i), "LIMIT") && i + 1 < call.arg_count()) {
      limit = ParseInteger(call.arg(++i)).value_or(0);
      if (limit < 1 || limit > kSlotCount)
        return call.Error("ERR Limit has to lie in between 1 and 16384 (maximum number of slots).");
      ++limits;
    } else {
      ascends = EqualsIgnoreCase(call.arg(i), "ASC");
      if (!ascends && !EqualsIgnoreCase(call.arg(i), "DESC")) return call.Error("ERR syntax error");
      ++orders;
    }
    if (limits > 1 || orders > 1)
      return call.Error("ERR Multiple filters of the same type are disallowed.");
  }
  std::vector<SlotRow> rows = SlotRows(call, 0, kSlotCount - 1);
  Sort(&rows, {}, [column, ascends](const SlotRow& row) {
    return std::pair(ascends ? row.values[column] : ~row.values[column], row.slot);
  });
  rows.resize(std::min(rows.size(), static_cast<size_t>(limit)));
  ReplySlotRows(call, rows);
}

}  // namespace

void ClusterSlotStatsCommand(Call& call) {
  if (!RingKnown(call)) return;
  if (EqualsIgnoreCase(call.arg(2), "ORDERBY")) return ReplyOrderedSlots(call);
  if (call.arg_count() != 5 || !EqualsIgnoreCase(call.arg(2), "SLOTSRANGE"))
    return ReplyWrongWords(call);
  ReplySlotRange(call);
}

}  // namespace cartwheel
