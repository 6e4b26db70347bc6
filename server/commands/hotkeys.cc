// HOTKEYS: the keys on which this node's clients spend the most time and bytes.
#include "server/commands/hotkeys.h"

#include <fmt/format.h>
#include <sys/resource.h>

#include <algorithm>
#include <array>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "base/sort.h"
#include "base/text.h"
#include "server/commands/families.h"
#include "server/execution/call_stats.h"
#include "server/execution/command.h"
#include "server/execution/key_load.h"
#include "server/users/rules/acl_user.h"

namespace cartwheel {
namespace {

constexpr int64_t kMostHotKeys = 64;
constexpr int64_t kMostTrackingS = 1'000'000;

// Reads the arguments of START. Each function returns an error line, or an empty string.
class StartArguments {
 public:
  explicit StartArguments(const Call& call)
      : rest_(call.args().subspan(2)), is_standalone_(call.server().options.IsStandalone()) {}

  std::string Read(HotKeys::Settings* settings) {
    if (rest_.size() < 2 || !EqualsIgnoreCase(Next(), "METRICS"))
      return "ERR METRICS parameter is required";
    std::string error = ReadMetrics(settings);
    while (error.empty() && !rest_.empty()) error = ReadOption(settings);
    return error;
  }

 private:
  std::string_view Next() { return std::exchange(rest_, rest_.subspan(1)).front(); }
  // Returns 0 unless the next word is a number from 1 to `most`.
  int64_t NextUpTo(int64_t most) {
    const int64_t number = ParseInteger(Next()).value_or(0);
    return number >= 1 && number <= most ? number : 0;
  }

  // As in Redis, an unknown metric beside a known one is no error.
  std::string ReadMetrics(HotKeys::Settings* settings) {
    const int64_t count = NextUpTo(2);
    if (count == 0) return "ERR METRICS count must be > 0 and <= 2";
    if (count > std::ssize(rest_))
      return "ERR METRICS count does not match number of metric types provided";
    for (int64_t i = 0; i < count; ++i) {
      const std::string name = UpperCase(Next());
      if (name != "CPU" && name != "NET") continue;
      if (std::exchange(name == "CPU" ? settings->by_time : settings->by_bytes, true))
        return fmt::format("ERR METRICS {} defined more than once!", name);
    }
    if (settings->by_time || settings->by_bytes) return {};
    return "ERR METRICS no valid metrics passed. Supported: CPU|NET";
  }

  std::string ReadOption(HotKeys::Settings* settings) {
    if (rest_.size() < 2) return "ERR syntax error";
    const std::string_view name = Next();
    if (EqualsIgnoreCase(name, "COUNT")) {
      settings->count = static_cast<size_t>(NextUpTo(kMostHotKeys));
      return settings->count != 0 ? "" : "ERR COUNT must be between 1 and 64";
    }
    if (EqualsIgnoreCase(name, "DURATION")) {
      settings->duration_s = NextUpTo(kMostTrackingS);
      return settings->duration_s != 0 ? "" : "ERR DURATION must be between 1 and 1000000";
    }
    if (EqualsIgnoreCase(name, "SAMPLE")) {
      settings->sample_ratio = NextUpTo(INT32_MAX);
      return settings->sample_ratio != 0 ? "" : "ERR SAMPLE ratio must be positive";
    }
    return EqualsIgnoreCase(name, "SLOTS") ? ReadSlots(&settings->slots) : "ERR syntax error";
  }

  std::string ReadSlots(std::vector<bool>* slots) {
    if (is_standalone_) return "ERR SLOTS parameter cannot be used in non-cluster mode";
    if (!slots->empty()) return "ERR SLOTS parameter already specified";
    const int64_t count = NextUpTo(kSlotCount);
    if (count == 0) return "ERR SLOTS count must be between 1 and 16384";
    if (count > std::ssize(rest_)) return "ERR not enough slot numbers provided";
    slots->resize(kSlotCount);
    for (int64_t i = 0; i < count; ++i) {
      const int64_t slot = ParseInteger(Next()).value_or(-1);
      if (slot < 0 || slot >= kSlotCount) return "ERR Invalid or out of range slot";
      if ((*slots)[static_cast<size_t>(slot)]) return "ERR duplicate slot number";
      (*slots)[static_cast<size_t>(slot)] = true;
    }
    return {};
  }

  std::span<const std::string_view> rest_;
  bool is_standalone_;
};

HotKeys::Reading ReadProcess(const Server& server) {
  rusage usage{};
  getrusage(RUSAGE_SELF, &usage);
  const auto us_of = [](const timeval& time) { return time.tv_sec * 1'000'000 + time.tv_usec; };
  return {.wall_ms = server.now.wall_ms,
          .mono_us = server.now.mono_us,
          .user_us = us_of(usage.ru_utime),
          .system_us = us_of(usage.ru_stime),
          .net_bytes = server.stats.net_bytes_before_reset + server.counters.input_bytes +
                       server.counters.output_bytes};
}

bool TracksHotKeys(const Server& server) { return TrackingHotKeys(server) != nullptr; }

void StopHotKeys(Server* server) {
  server->timers.Cancel(server->hot_keys->timer);
  server->hot_keys->Stop(ReadProcess(*server));
  FollowStatsSettings(server);
}

void HotKeysStart(Call& call) {
  Server* const server = &call.server();
  if (TracksHotKeys(*server)) return call.Error("ERR hotkey tracking session already in progress");
  HotKeys::Settings settings;
  if (const std::string error = StartArguments(call).Read(&settings); !error.empty())
    return call.Error(error);
  StartHotKeys(server, std::move(settings));
  call.Reply().Ok();
}

void HotKeysStop(Call& call) {
  if (!TracksHotKeys(call.server())) return call.Reply().Null();
  StopHotKeys(&call.server());
  call.Reply().Ok();
}

void HotKeysReset(Call& call) {
  if (TracksHotKeys(call.server()))
    return call.Error("ERR hotkey tracking session in progress, stop tracking first");
  call.server().hot_keys.reset();
  call.Reply().Ok();
}

// A cut name is readable only if every key with that beginning is.
bool MayReadHotKey(const User& user, const TopKeys::Entry& key) {
  static constexpr std::array<std::string_view, 2> kWords = {"hotkeys", "get"};
  const Command& command = *FindCommand(kWords);
  return user.has_all_rights() ||
         std::ranges::any_of(user.selectors(), [&](const Selector& selector) {
           if (key.cut_bytes == 0) return selector.AllowsRead(command, key.db, key.name);
           std::vector<std::string> patterns;
           selector.AddReadPatterns(command, kWords, key.db, &patterns);
           return std::ranges::any_of(patterns, [&key](const std::string& pattern) {
             return CoversPrefix(pattern, key.name);
           });
         });
}

// As in Redis, the keys of one name in all databases count together.
void WriteHotKeys(const User& user, const TopKeys& top, size_t most, ReplyWriter* reply) {
  std::map<std::string, uint64_t> weights;
  for (const TopKeys::Entry& key : top.Entries()) {
    if (!MayReadHotKey(user, key)) continue;
    std::string name(key.name);
    if (key.cut_bytes != 0) name += fmt::format("... ({} more bytes)", key.cut_bytes);
    weights[std::move(name)] += key.weight;
  }
  std::vector<std::pair<int64_t, std::string_view>> ranked;
  ranked.reserve(weights.size());
  for (const auto& [name, weight] : weights)
    ranked.emplace_back(-static_cast<int64_t>(weight), name);
  Sort(&ranked);
  ranked.resize(std::min(ranked.size(), most));
  reply->Array(2 * ranked.size());
  for (const auto& [negated, name] : ranked) {
    reply->Bulk(name);
    reply->Integer(-negated);
  }
}

void WriteSelectedSlots(const std::vector<bool>& slots, ReplyWriter* reply) {
  std::vector<std::pair<int64_t, int64_t>> ranges;
  for (int64_t slot = 0; slot < kSlotCount; ++slot) {
    if (!slots.empty() && !slots[static_cast<size_t>(slot)]) continue;
    if (ranges.empty() || ranges.back().second != slot - 1) ranges.emplace_back(slot, slot);
    ranges.back().second = slot;
  }
  reply->Array(ranges.size());
  for (const auto& [first, last] : ranges) {
    reply->Array(first == last ? 1 : 2);
    reply->Integer(first);
    if (first != last) reply->Integer(last);
  }
}

// The fields between the slots and the keys, in Redis's order.
std::vector<std::pair<std::string_view, int64_t>> TotalsOf(const HotKeys& hot,
                                                           const HotKeys::Reading& end) {
  const HotKeys::Settings& settings = hot.settings();
  const HotKeys::Reading& began = hot.began();
  const bool samples = hot.selects_slots() && settings.sample_ratio > 1;
  std::vector<std::pair<std::string_view, int64_t>> totals;
  const auto add = [&totals](bool is_shown, std::string_view name, auto value) {
    if (is_shown) totals.emplace_back(name, static_cast<int64_t>(value));
  };
  add(samples, "sampled-commands-selected-slots-us", hot.sampled().us);
  add(hot.selects_slots(), "all-commands-selected-slots-us", hot.selected().us);
  add(true, "all-commands-all-slots-us", hot.all().us);
  add(samples, "net-bytes-sampled-commands-selected-slots", hot.sampled().bytes());
  add(hot.selects_slots(), "net-bytes-all-commands-selected-slots", hot.selected().bytes());
  add(true, "net-bytes-all-commands-all-slots", hot.all().bytes());
  add(true, "collection-start-time-unix-ms", began.wall_ms);
  add(true, "collection-duration-ms", (end.mono_us - began.mono_us) / 1000);
  add(settings.by_time, "total-cpu-time-user-ms", (end.user_us - began.user_us) / 1000);
  add(settings.by_time, "total-cpu-time-sys-ms", (end.system_us - began.system_us) / 1000);
  add(settings.by_bytes, "total-net-bytes", end.net_bytes - began.net_bytes);
  return totals;
}

void HotKeysGet(Call& call) {
  WriteHotKeysReport(call.server(), *call.session().user, call.Reply());
}

constexpr uint32_t kHotKeysFlags = kAdmin | kNoScript;

constexpr CommandRow kHotKeysTable[] = {
    {"hotkeys|get", 2, kHotKeysFlags, kNoKeys, HotKeysGet, "8.6.0",
     "The hottest keys since START, and the totals of that time.", "",
     "counts the commands of this node's clients; a time includes the wait for replicas; shows "
     "only "
     "keys that the user may read"},
    {"hotkeys|reset", 2, kHotKeysFlags, kNoKeys, HotKeysReset, "8.6.0",
     "Drops the results, after STOP."},
    {"hotkeys|start", -2, kHotKeysFlags, kNoKeys, HotKeysStart, "8.6.0",
     "Begins to count the time and the bytes of each key.",
     "metrics:(METRICS count [CPU] [NET]) [COUNT k:integer] [DURATION seconds] "
     "[SAMPLE ratio:integer] [SLOTS count slot ...]",
     "SLOTS takes any slot, because any node serves any key"},
    {"hotkeys|stop", 2, kHotKeysFlags, kNoKeys, HotKeysStop, "8.6.0",
     "Ends the counting, and keeps its results."},
};

constexpr CommandRow kHotKeysCommands[] = {
    {"hotkeys", -2, 0, kNoKeys, nullptr, "8.6.0", "Finds the keys that make the load.", "", "",
     kHotKeysTable},
};

}  // namespace

void StartHotKeys(Server* server, HotKeys::Settings settings) {
  if (TracksHotKeys(*server)) return;
  const int64_t duration_us = settings.duration_s * 1'000'000;
  server->hot_keys =
      std::make_unique<HotKeys>(std::move(settings), ReadProcess(*server), server->random.Next());
  if (duration_us != 0) {
    server->hot_keys->timer =
        server->timers.Add(server->now.mono_us + duration_us, [server] { StopHotKeys(server); });
  }
  FollowStatsSettings(server);
}

void WriteHotKeysReport(const Server& server, const User& user, ReplyWriter reply) {
  if (server.hot_keys == nullptr) return reply.Null();
  const HotKeys& hot = *server.hot_keys;
  const HotKeys::Settings& settings = hot.settings();
  const auto totals = TotalsOf(hot, hot.ended().value_or(ReadProcess(server)));
  reply.Array(1);
  reply.Map(3 + totals.size() + (settings.by_time ? 1 : 0) + (settings.by_bytes ? 1 : 0));
  reply.Bulk("tracking-active");
  reply.Integer(hot.ended() ? 0 : 1);
  reply.Bulk("sample-ratio");
  reply.Integer(settings.sample_ratio);
  reply.Bulk("selected-slots");
  WriteSelectedSlots(settings.slots, &reply);
  for (const auto& [name, value] : totals) {
    reply.Bulk(name);
    reply.Integer(value);
  }
  if (const auto& top = hot.by_time()) {
    reply.Bulk("by-cpu-time-us");
    WriteHotKeys(user, *top, settings.count, &reply);
  }
  if (const auto& top = hot.by_bytes()) {
    reply.Bulk("by-net-bytes");
    WriteHotKeys(user, *top, settings.count, &reply);
  }
}

CommandFamily HotKeysCommands() { return {"server", kHotKeysCommands}; }

}  // namespace cartwheel
