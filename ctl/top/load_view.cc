#include "ctl/top/load_view.h"

#include <fmt/format.h>

#include <algorithm>
#include <cmath>
#include <string_view>
#include <utility>

#include "base/text.h"
#include "ctl/frame/progress.h"
#include "ctl/frame/stop.h"

namespace cartwheel::ctl {
namespace {

using LoadCells = std::vector<std::string>;

struct LoadTable {
  LoadCells titles;
  std::vector<LoadCells> rows;
  size_t weight = 2;  // its share of a small screen
};

int64_t Whole(double rate) { return std::llround(rate); }

std::string CountText(double rate) {
  return rate > 0 && rate < 10 ? fmt::format("{:.1f}", rate) : std::to_string(Whole(rate));
}

std::string BytesText(double rate) { return FormatBytes(static_cast<uint64_t>(Whole(rate))); }

std::string MicrosText(double time_us) {
  if (time_us < 1e3) return fmt::format("{} us", Whole(time_us));
  return time_us < 1e6 ? fmt::format("{:.1f} ms", time_us / 1e3)
                       : fmt::format("{:.1f} s", time_us / 1e6);
}

std::string HitRateText(const NodeLoad& node) {
  const double reads = node.hits + node.misses;
  return reads > 0 ? fmt::format("{:.1f} %", 100 * node.hits / reads) : "-";
}

// A table leaves out a column that does not fit, so users' long texts must be cut first.
std::string CutText(std::string_view text, size_t most_bytes) {
  std::string safe = WithoutControls(text);
  if (safe.size() <= most_bytes) return safe;
  size_t end = most_bytes - 3;
  while (end > 0 && (static_cast<unsigned char>(safe[end]) & 0xc0) == 0x80) --end;
  return safe.substr(0, end) + "...";
}

// `room` is the width that a row's longest text may take.
std::vector<LoadTable> TablesOfLoad(const RingLoad& load, size_t room) {
  const size_t name_bytes = std::clamp<size_t>(room / 3, 24, kShownBytes);
  LoadTable keys{{"TRAFFIC/S", "TIME/S", "KEY"}, {}, 5};
  for (const KeyLoad& key : load.Keys()) {
    keys.rows.push_back(
        {BytesText(key.bytes), MicrosText(key.time_us), CutText(Quoted(key.key), room)});
  }
  LoadTable clients{{"REQ/S", "CLIENT", "NAME", "IN/S", "OUT/S", "USER", "NODE"}, {}};
  for (const ClientLoad& client : load.Clients()) {
    clients.rows.push_back({CountText(client.commands), client.address,
                            client.name.empty() ? "-" : CutText(client.name, name_bytes),
                            BytesText(client.bytes_in), BytesText(client.bytes_out),
                            CutText(client.user, name_bytes), client.node});
  }
  LoadTable commands{{"REQ/S", "COMMAND", "MEAN TIME"}, {}};
  for (const CommandLoad& command : load.Commands()) {
    commands.rows.push_back(
        {CountText(command.calls), command.name, MicrosText(command.time_us / command.calls)});
  }
  LoadTable nodes{{"REQ/S", "NODE", "IN/S", "OUT/S", "HIT RATE", "EVICTED/S"}, {}};
  for (const NodeLoad& node : load.Nodes()) {
    nodes.rows.push_back({CountText(node.commands), node.address, BytesText(node.bytes_in),
                          BytesText(node.bytes_out), HitRateText(node), CountText(node.evictions)});
  }
  LoadTable slow{{"TOOK", "AGO", "SLOW COMMAND", "CLIENT", "NODE"}, {}, 1};
  for (const SlowEntry& entry : load.SlowLog()) {
    slow.rows.push_back({MicrosText(static_cast<double>(entry.duration_us)),
                         FormatDuration(std::max<int64_t>(WallMs() - 1000 * entry.time_s, 0)),
                         CutText(entry.command, std::min(room, 2 * name_bytes)),
                         CutText(entry.client, name_bytes), entry.node});
  }
  std::vector<LoadTable> tables = {keys, clients, commands, nodes, slow};
  std::erase_if(tables, [](const LoadTable& table) { return table.rows.empty(); });
  return tables;
}

void FitTables(size_t rows, std::vector<LoadTable>* tables) {
  size_t used = 0;
  for (const LoadTable& table : *tables) used += 2 + table.rows.size();
  const auto excess = [](const LoadTable& table) {
    return static_cast<double>(table.rows.size() - 1) / static_cast<double>(table.weight);
  };
  for (; used > rows && !tables->empty(); --used) {
    LoadTable& longest = *std::ranges::max_element(*tables, {}, excess);
    if (longest.rows.size() == 1) return;
    longest.rows.pop_back();
  }
}

std::string TotalsText(const RingLoad& load, uint32_t seconds) {
  const std::vector<NodeLoad> nodes = load.Nodes();
  if (nodes.empty()) return fmt::format("The last {} s", seconds);
  NodeLoad all;
  for (const NodeLoad& node : nodes) {
    all.commands += node.commands;
    all.hits += node.hits;
    all.misses += node.misses;
    all.evictions += node.evictions;
  }
  return fmt::format("The last {} s at {}: {} requests/s, hit rate {}, {} evicted/s", seconds,
                     Counted(nodes.size(), "node"), CountText(all.commands), HitRateText(all),
                     CountText(all.evictions));
}

}  // namespace

std::vector<std::string> LinesOfLoad(const RingLoad& load, uint32_t seconds,
                                     Console::ScreenSize room) {
  constexpr size_t kFigureColumns = 26;
  std::vector<std::string> lines = {TotalsText(load, seconds)};
  std::vector<LoadTable> tables =
      TablesOfLoad(load, std::max(room.columns, 2 * kFigureColumns) - kFigureColumns);
  FitTables(std::max<size_t>(room.rows, 1) - 1, &tables);
  for (LoadTable& table : tables) {
    TextTable text(std::move(table.titles));
    for (LoadCells& row : table.rows) text.Add(std::move(row));
    lines.emplace_back();
    for (std::string& line : text.Lines(room.columns)) lines.push_back(std::move(line));
  }
  return lines;
}

void AddLoadToJson(const RingLoad& load, JsonObject* result) {
  std::vector<JsonObject> rows;
  for (const KeyLoad& key : load.Keys()) {
    JsonObject& row = rows.emplace_back().Add("key", DistinctText(key.key));
    row.Add("bytes_per_second", Whole(key.bytes)).Add("time_us_per_second", Whole(key.time_us));
  }
  result->AddList("keys", std::exchange(rows, {}));
  const auto add_traffic = [](const auto& source, JsonObject* row) {
    row->Add("commands_per_second", Whole(source.commands));
    row->Add("bytes_in_per_second", Whole(source.bytes_in));
    row->Add("bytes_out_per_second", Whole(source.bytes_out));
  };
  for (const ClientLoad& client : load.Clients()) {
    JsonObject& row = rows.emplace_back().Add("address", client.address).Add("name", client.name);
    add_traffic(client, &row.Add("user", client.user).Add("node", client.node));
  }
  result->AddList("clients", std::exchange(rows, {}));
  for (const CommandLoad& command : load.Commands()) {
    JsonObject& row = rows.emplace_back().Add("command", command.name);
    row.Add("commands_per_second", Whole(command.calls));
    row.Add("mean_us", Whole(command.time_us / command.calls));
  }
  result->AddList("commands", std::exchange(rows, {}));
  for (const NodeLoad& node : load.Nodes()) {
    JsonObject& row = rows.emplace_back().Add("address", node.address);
    add_traffic(node, &row);
    row.Add("hits_per_second", Whole(node.hits)).Add("misses_per_second", Whole(node.misses));
    row.Add("evictions_per_second", Whole(node.evictions));
  }
  result->AddList("nodes", std::exchange(rows, {}));
  for (const SlowEntry& entry : load.SlowLog()) {
    JsonObject& row = rows.emplace_back().Add("command", DistinctText(entry.command));
    row.Add("duration_us", entry.duration_us).Add("time", entry.time_s);
    row.Add("client", entry.client).Add("node", entry.node);
  }
  result->AddList("slow_log", rows);
}

}  // namespace cartwheel::ctl
