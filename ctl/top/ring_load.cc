#include "ctl/top/ring_load.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <functional>
#include <span>
#include <string_view>
#include <utility>

#include "base/decimal.h"
#include "base/sort.h"
#include "base/text.h"
#include "ctl/frame/info.h"

namespace cartwheel::ctl {
namespace {

using NamedTexts = std::map<std::string_view, std::string_view>;

// Reads such as "a=1 b=2".
NamedTexts PairsIn(std::string_view text, std::string_view separators, char sign) {
  NamedTexts pairs;
  for (const std::string_view pair : SplitAt(text, separators)) {
    const size_t at = pair.find(sign);
    if (at != std::string_view::npos) pairs.emplace(pair.substr(0, at), pair.substr(at + 1));
  }
  return pairs;
}

std::string_view TextIn(const NamedTexts& pairs, std::string_view name) {
  const auto found = pairs.find(name);
  return found != pairs.end() ? found->second : std::string_view();
}

// The counters of one thing, as two samples have them.
struct CounterPair {
  NamedTexts before;
  NamedTexts after;
  int64_t passed_ms = 0;

  // A counter that has fallen has begun anew, after a restart or CONFIG RESETSTAT.
  double Rate(std::string_view name) const {
    const uint64_t first = ParseUnsigned(TextIn(before, name)).value_or(0);
    const uint64_t last = ParseUnsigned(TextIn(after, name)).value_or(0);
    return 1000 * static_cast<double>(last >= first ? last - first : last) /
           static_cast<double>(std::max<int64_t>(passed_ms, 1));
  }
};

// How much each key of a list of HOTKEYS GET has gained since the earlier list.
std::map<std::string_view, int64_t> GainsOfKeys(const Reply& earlier, const Reply& later) {
  const auto amounts_of = [](const Reply& list) {
    std::map<std::string_view, int64_t> amounts;
    for (size_t index = 0; index + 1 < list.elements.size(); index += 2) {
      amounts[list.elements[index].text] += list.elements[index + 1].integer;
    }
    return amounts;
  };
  const auto before = amounts_of(earlier);
  auto gains = amounts_of(later);
  // A key that has entered a full list may have had as much as that list's last key.
  const bool was_full = !before.empty() && before.size() >= gains.size();
  const int64_t unlisted = was_full ? earlier.elements.back().integer : 0;
  for (auto& [key, amount] : gains) {
    const auto found = before.find(key);
    amount -= found != before.end() ? found->second : unlisted;
  }
  return gains;
}

template <typename Row, typename Figure>
std::vector<Row> Greatest(std::vector<Row> rows, Figure figure, size_t most) {
  StableSort(&rows, std::greater(), [figure](const Row& row) { return row.*figure; });
  rows.resize(std::min(rows.size(), most));
  return rows;
}

template <typename Row>
std::vector<Row> RowsIn(const std::map<std::string, Row>& named) {
  std::vector<Row> rows;
  rows.reserve(named.size());
  for (const auto& [name, row] : named) rows.push_back(row);
  return rows;
}

}  // namespace

void RingLoad::Add(const std::string& node, const NodeSample& first, const NodeSample& last) {
  for (const NodeSample* const sample : {&first, &last}) {
    for (const std::string& gap : sample->gaps) AddGap(node, gap);
  }
  for (const Reply* const reply : {&last.info, &last.clients, &last.slow_log, &last.hot_keys}) {
    has_figures_ = has_figures_ || reply->type != Reply::Type::kNull;
  }
  AddKeys(node, first, last);
  AddClients(node, first, last);
  AddInfo(node, first, last);
  AddSlowLog(node, last.slow_log);
}

void RingLoad::AddGap(const std::string& node, const std::string& gap) {
  std::vector<std::string>& nodes = gaps_[gap];
  if (nodes.empty() || nodes.back() != node) nodes.push_back(node);
}

void RingLoad::AddKeys(const std::string& node, const NodeSample& first, const NodeSample& last) {
  if (first.is_tracking() && !first.own_tracking) {
    AddGap(node, "somebody else's HOTKEYS runs, so its options limit the keys");
  }
  const Reply nothing;
  const Reply& earlier =
      first.tracking_start_ms() == last.tracking_start_ms() ? first.hot_keys : nothing;
  const int64_t passed_ms = ValueOf(last.hot_keys, "collection-duration-ms").integer -
                            ValueOf(earlier, "collection-duration-ms").integer;
  if (passed_ms <= 0) return;
  const int64_t sample_ratio = std::max<int64_t>(ValueOf(last.hot_keys, "sample-ratio").integer, 1);
  const double scale = 1000 * static_cast<double>(sample_ratio) / static_cast<double>(passed_ms);
  for (const auto& [list, figure] : {std::pair("by-net-bytes", &KeyLoad::bytes),
                                     std::pair("by-cpu-time-us", &KeyLoad::time_us)}) {
    for (const auto& [key, gain] :
         GainsOfKeys(ValueOf(earlier, list), ValueOf(last.hot_keys, list))) {
      if (gain <= 0) continue;
      KeyLoad& load = keys_[std::string(key)];
      load.key = key;
      load.*figure += static_cast<double>(gain) * scale;
    }
  }
}

void RingLoad::AddClients(const std::string& node, const NodeSample& first,
                          const NodeSample& last) {
  if (first.clients.text.empty()) return;
  NamedTexts earlier_lines;  // by their first word, which is the id
  for (const std::string_view line : SplitAt(first.clients.text, "\n")) {
    earlier_lines.emplace(line.substr(0, line.find(' ')), line);
  }
  for (const std::string_view line : SplitAt(last.clients.text, "\n")) {
    const CounterPair client{
        PairsIn(TextIn(earlier_lines, line.substr(0, line.find(' '))), " ", '='),
        PairsIn(line, " ", '='), last.taken_ms - first.taken_ms};
    const auto text = [&client](std::string_view name) {
      return std::string(TextIn(client.after, name));
    };
    const bool is_sampler = client.before.empty() && text("cmd") == "client|list";
    if (is_sampler || client.Rate("tot-cmds") <= 0) continue;
    clients_.push_back({text("name"), text("addr"), text("user"), node, client.Rate("tot-cmds"),
                        client.Rate("tot-net-in"), client.Rate("tot-net-out")});
  }
  clients_ = Greatest(std::move(clients_), &ClientLoad::commands, kMostRows);
}

void RingLoad::AddInfo(const std::string& node, const NodeSample& first, const NodeSample& last) {
  constexpr std::string_view kCommandPrefix = "cmdstat_";
  if (first.info.text.empty() || last.info.text.empty()) return;
  const CounterPair info{PairsIn(first.info.text, "\r\n", ':'),
                         PairsIn(last.info.text, "\r\n", ':'), last.taken_ms - first.taken_ms};
  nodes_.push_back({node, info.Rate("total_commands_processed"), info.Rate("total_net_input_bytes"),
                    info.Rate("total_net_output_bytes"), info.Rate("keyspace_hits"),
                    info.Rate("keyspace_misses"), info.Rate("evicted_keys")});
  for (const auto& [field, text] : info.after) {
    if (!field.starts_with(kCommandPrefix)) continue;
    const CounterPair command{PairsIn(TextIn(info.before, field), ",", '='),
                              PairsIn(text, ",", '='), info.passed_ms};
    if (command.Rate("calls") <= 0) continue;
    std::string name = UpperCase(field.substr(kCommandPrefix.size()));
    std::ranges::replace(name, '|', ' ');
    CommandLoad& load = commands_[name];
    load.name = name;
    load.calls += command.Rate("calls");
    load.time_us += command.Rate("usec");
  }
}

void RingLoad::AddSlowLog(const std::string& node, const Reply& entries) {
  for (const Reply& entry : entries.elements) {
    // The id, the time, the duration, the words, the client's address, and its name.
    const std::vector<Reply>& fields = entry.elements;
    if (fields.size() < 6) continue;
    std::string command;
    for (const Reply& word : fields[3].elements)
      command += (command.empty() ? "" : " ") + word.text;
    slow_log_.push_back({node, fields[1].integer, fields[2].integer, command,
                         fields[5].text.empty() ? fields[4].text : fields[5].text});
  }
}

std::vector<KeyLoad> RingLoad::Keys() const {
  std::vector<KeyLoad> keys =
      Greatest(Greatest(RowsIn(keys_), &KeyLoad::time_us, SIZE_MAX), &KeyLoad::bytes, SIZE_MAX);
  const auto half = keys.begin() + std::min<ptrdiff_t>(std::ssize(keys), kMostRows / 2);
  const auto others = Greatest(std::vector(half, keys.end()), &KeyLoad::time_us, kMostRows / 2);
  keys.erase(half, keys.end());
  keys.insert(keys.end(), others.begin(), others.end());
  return keys;
}

std::vector<ClientLoad> RingLoad::Clients() const { return clients_; }

std::vector<CommandLoad> RingLoad::Commands() const {
  return Greatest(RowsIn(commands_), &CommandLoad::calls, kMostRows);
}

std::vector<NodeLoad> RingLoad::Nodes() const {
  return Greatest(nodes_, &NodeLoad::commands, SIZE_MAX);
}

std::vector<SlowEntry> RingLoad::SlowLog() const {
  return Greatest(slow_log_, &SlowEntry::time_s, kMostRows);
}

std::vector<std::string> RingLoad::Gaps() const {
  constexpr size_t kMostNamed = 3;
  std::vector<std::string> lines;
  for (const auto& [gap, nodes] : gaps_) {
    const auto named = std::span(nodes).first(std::min(nodes.size(), kMostNamed));
    const size_t more = nodes.size() - named.size();
    lines.push_back(fmt::format("{} (at {}{})", gap, fmt::join(named, ", "),
                                more > 0 ? fmt::format(" and {} more", more) : ""));
  }
  return lines;
}

}  // namespace cartwheel::ctl
