#include "server/execution/call_stats.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "commands/scripting/function_library.h"
#include "server/counters/shown_words.h"
#include "server/execution/key_load.h"
#include "server/options/slot_metrics.h"

namespace cartwheel {
namespace {

constexpr int64_t kNsPerUs = 1000;
constexpr int64_t kUsPerMs = 1000;

// A command of a run has up to CommandRun::kMostCommandBytes, where an empty word counts as one
// byte. In RESP such a word has six.
constexpr uint64_t kMostRequestBytesInRun = 8 * CommandRun::kMostCommandBytes;

// No amount reaches a negative limit.
bool ReachesLimit(uint64_t amount, int64_t limit) { return amount >= static_cast<uint64_t>(limit); }

[[gnu::noinline]] void AddToLog(const Server& server, const Finished& finished, uint64_t amount,
                                uint64_t most_entries, SlowLog* log) {
  SlowCommand* const entry = log->Add(most_entries);
  if (entry == nullptr) return;
  entry->wall_s = server.now.wall_ms / 1000;
  entry->amount = static_cast<int64_t>(amount);
  entry->row = finished.command;
  entry->address = finished.session->address;
  entry->name = finished.session->name;
  if (finished.words.empty()) {
    entry->words = finished.kept->shown;
  } else {
    PackWords(finished.words, &entry->words);
  }
}

// A command may end within one tick of the clock, and must still count.
Load LoadOf(int64_t duration_us, uint64_t request_bytes, uint64_t reply_bytes) {
  return {static_cast<uint64_t>(std::max<int64_t>(duration_us, 1)), request_bytes, reply_bytes};
}

void LogAndCountKeys(Server* server, const Finished& finished) {
  const Options& options = server->options;
  CommandStats& stats = server->stats;
  const auto us = static_cast<uint64_t>(finished.duration_us);
  if (ReachesLimit(us, options.slowlog_slower_than_us))
    AddToLog(*server, finished, us, options.slowlog_max_entries, &stats.slow_log);
  if (ReachesLimit(finished.request_bytes, options.large_request_bytes)) {
    AddToLog(*server, finished, finished.request_bytes, options.large_request_entries,
             &stats.large_requests);
  }
  if (ReachesLimit(finished.reply_bytes, options.large_reply_bytes)) {
    AddToLog(*server, finished, finished.reply_bytes, options.large_reply_entries,
             &stats.large_replies);
  }
  if (!CountsKeys(*server)) return;
  const Load load = LoadOf(finished.duration_us, finished.request_bytes, finished.reply_bytes);
  if (finished.words.empty())
    return CountPackedLoad(server, finished.db, finished.kept->keys, load);
  CountLoad(server, finished.db, *finished.command, finished.words, load);
}

// In a run, a CalledFunction stands for the name of a function.
[[gnu::noinline]] void LogAndCountKeysOfRun(Server* server, Finished finished) {
  std::vector<std::string_view> sent;
  if (finished.command->name.starts_with("fcall")) {
    sent.assign(finished.words.begin(), finished.words.end());
    sent[1] = CalledFunction(sent[1]).name;
    finished.words = sent;
    finished.request_bytes = RequestBytes(sent);
  }
  LogAndCountKeys(server, finished);
}

void CountCall(Server* server, const Command& command, int64_t duration_us, bool failed) {
  ++server->counters.commands_processed;
  const Options& options = server->options;
  CommandCounters& counters = server->stats.commands[command.id];
  ++counters.calls;
  counters.us += duration_us;
  counters.failed += failed ? 1 : 0;
  counters.coarse.Add(static_cast<uint64_t>(duration_us));
  if (options.latency_tracking) counters.times.Add(static_cast<uint64_t>(duration_us * kNsPerUs));
  const int64_t ms = duration_us / kUsPerMs;
  if (options.latency_threshold_ms > 0 && ms >= options.latency_threshold_ms) {
    const bool fast = (command.flags & kFast) != 0;
    server->stats.latency.Add(fast ? "fast-command" : "command", server->now.wall_ms / 1000, ms);
  }
}

}  // namespace

void KeptWords::Keep(const Server& server, const Command& command,
                     std::span<const std::string_view> words) {
  PackWords(words, &shown);
  request_bytes = RequestBytes(words);
  if (CountsKeys(server)) PackKeys(command, words, &keys);
}

void FollowStatsSettings(Server* server) {
  const Options& options = server->options;
  CommandStats& stats = server->stats;
  if ((options.slot_metrics & (kSlotTime | kSlotBytes)) != 0) {
    stats.slots.resize(kSlotCount);
  } else {
    stats.slots = std::vector<Load>();
  }
  stats.counts_keys = !stats.slots.empty() || TrackingHotKeys(*server) != nullptr;
  const bool wants_all =
      stats.counts_keys || ReachesLimit(kMostRequestBytesInRun, options.large_request_bytes);
  stats.notable_reply_bytes = wants_all ? 0 : static_cast<uint64_t>(options.large_reply_bytes);
}

void NoteFinished(Server* server, const Finished& finished, bool failed) {
  CountCall(server, *finished.command, finished.duration_us, failed);
  LogAndCountKeys(server, finished);
}

[[gnu::flatten]] void CountReplied(Server* server, const Command& command, std::string_view reply,
                                   int64_t duration_us) {
  const bool failed = reply.starts_with('-');
  if (failed) NoteError(server, reply.substr(1, reply.size() - 3));
  CountCall(server, command, duration_us, failed);
}

[[gnu::noinline]] void NoteNotable(Server* server, const Session& session, uint32_t db,
                                   const Command& command, std::span<const std::string_view> words,
                                   int64_t duration_us, uint64_t reply_bytes) {
  const Options& options = server->options;
  const uint64_t request_bytes = RequestBytes(words);
  if ((command.flags & kRunsScript) != 0 ||
      ReachesLimit(static_cast<uint64_t>(duration_us), options.slowlog_slower_than_us) ||
      ReachesLimit(request_bytes, options.large_request_bytes) ||
      ReachesLimit(reply_bytes, options.large_reply_bytes)) [[unlikely]] {
    return LogAndCountKeysOfRun(
        server, {&command, &session, db, duration_us, request_bytes, reply_bytes, words});
  }
  if (CountsKeys(*server))
    CountLoad(server, db, command, words, LoadOf(duration_us, request_bytes, reply_bytes));
}

void NoteRejected(Server* server, const Command& command) {
  ++server->stats.commands[command.id].rejected;
}

[[gnu::noinline]] void NoteError(Server* server, std::string_view line) {
  ++server->counters.errors_replied;
  constexpr size_t kMostCodeBytes = 64;
  // This error begins with the index's name, which is no code.
  if (line.ends_with(": no such index")) line = "ERR";
  std::string code(line.substr(0, std::min(line.find(' '), kMostCodeBytes)));
  // A script chooses its own code, and that becomes the name of a field in INFO.
  const auto is_unsafe = [](unsigned char c) { return c == ':' || c == '#' || c < ' ' || c > '~'; };
  std::ranges::replace_if(code, is_unsafe, '_');
  auto& errors = server->stats.errors;
  const auto found = errors.find(code);
  if (found != errors.end()) {
    ++found->second;
    return;
  }
  // A script's error may begin with a key. Such words must leave room for codes such as NOQUORUM.
  constexpr size_t kKindsKeptForCodes = 64;
  const bool is_code = std::ranges::all_of(code, [](char c) { return c >= 'A' && c <= 'Z'; });
  if (errors.size() < CommandStats::kMostErrorKinds + (is_code ? kKindsKeptForCodes : 0))
    errors.emplace(std::move(code), 1);
}

void ResetStats(Server* server) {
  ServerCounters counters;
  // Keep these: DYN.STATUS shows them, and its counters only grow.
  counters.busy_refusals = server->counters.busy_refusals;
  counters.output_limit_closes = server->counters.output_limit_closes;
  counters.wrong_passwords = server->counters.wrong_passwords;
  counters.passwords_not_read = server->counters.passwords_not_read;
  counters.execs_over_slots = server->counters.execs_over_slots;
  counters.execs_without_isolation = server->counters.execs_without_isolation;
  counters.changes = server->counters.changes;  // the saves count from it
  server->stats.net_bytes_before_reset +=
      server->counters.input_bytes + server->counters.output_bytes;
  server->counters = counters;
  std::ranges::fill(server->stats.slots, Load());
  server->stats.commands = std::vector<CommandCounters>(CommandCount());
  server->stats.errors.clear();
}

}  // namespace cartwheel
