#include "server/execution/observers.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>
#include <vector>

#include "base/text.h"
#include "commands/notification.h"
#include "io/time/clocks.h"
#include "server/execution/call_stats.h"
#include "server/execution/key_load.h"
#include "server/execution/keyspace_events.h"
#include "server/options/secrets.h"
#include "server/users/acl_denials.h"

namespace cartwheel {
namespace {

const Command& RowOfMulti() {
  static const Command* const kRow = FindCommand("multi");
  return *kRow;
}

const Command& RowOfExec() {
  static const Command* const kRow = FindCommand("exec");
  return *kRow;
}

CommandRun::Words WordsOfMulti(const CommandRun& run, const CommandRun::Command& transaction) {
  return {&run.words[transaction.first_word - 1], 1};
}

CommandRun::Words WordsOfExec(const CommandRun& run, const CommandRun::Command& transaction) {
  const std::string_view* end = nullptr;
  run.ForEachPart(transaction, [&end](const CommandRow&, CommandRun::Words words) {
    end = words.data() + words.size();
  });
  return {end, 1};
}

bool NeedsSync(const CommandRow& row) { return MayWrite(row) && (row.flags & kReadonly) == 0; }

uint8_t CopiesOf(const Node& node, const Session& session) {
  return session.w != 0 ? session.w : node.cluster().ring().w();
}

}  // namespace

void NoteBegun(Server* server, Session* session, const Command& command, CommandRun::Words words) {
  session->last_command = command.name;
  session->last_command_at_us = server->now.mono_us;
  if (!NeedsSync(command)) return;
  if (const Node& node = *server->node; node.cluster().serves()) {
    session->written.FollowLayouts(node.cluster().state().layouts.epoch);
    session->written.Note(node.cluster().state().settings.keys, command, session->db, words,
                          CopiesOf(node, *session));
  }
}

// A run knows its slots.
void NoteBegun(Server* server, Session* session, const ClientRun& run, size_t commands) {
  const Node& node = *server->node;
  const uint8_t w = CopiesOf(node, *session);
  session->written.FollowLayouts(node.cluster().whole_state().layouts.epoch);
  for (const CommandRun::Command& command : std::span(run.commands).first(commands)) {
    if (command.only_reads) continue;
    if (command.RunsScript()) {
      session->written.NoteSlot(command.at.slot, w);
      continue;
    }
    if (command.keys.count == 1)
      session->written.NoteKey({command.db, run.KeyOf(command)}, command.at.slot, w);
    if (command.keys.count <= 1) continue;
    run.ForEachPart(command, [&](const CommandRow& row, CommandRun::Words words) {
      if (NeedsSync(row))
        session->written.Note(node.cluster().state().settings.keys, row, command.db, words, w);
    });
  }
  const CommandRun::Command& last = run.commands[commands - 1];
  session->last_command = last.Has(CommandRun::kTransaction) ? RowOfExec().name : last.row->name;
  session->last_command_at_us = server->now.mono_us;
}

std::string MonitorLine(const Session& session, const Command& command, CommandRun::Words words) {
  if ((command.flags & (kSkipMonitor | kAdmin)) != 0) return {};
  const int64_t us = WallUs();
  std::string line =
      fmt::format("{}.{:06} [{} {}]", us / 1'000'000, us % 1'000'000, session.db, session.address);
  std::vector<std::string> shown(words.begin(), words.end());
  HideSecrets(command, shown);
  for (const std::string& word : shown) {
    line += ' ';
    AppendQuoted(word, &line);
  }
  return line;
}

void ShowMonitors(const Server& server, std::string_view line) {
  if (line.empty()) return;
  for (Outlet* const monitor : server.monitors) monitor->PushLine(line);
}

void ShowMonitors(const Server& server, const Session& session, const ClientRun& run,
                  const CommandRun::Command& command) {
  const auto show = [&](const CommandRow& row, CommandRun::Words words) {
    ShowMonitors(server, MonitorLine(session, AsCommand(row), words));
  };
  const bool is_transaction = command.Has(CommandRun::kTransaction);
  if (is_transaction) show(RowOfMulti(), WordsOfMulti(run, command));
  run.ForEachPart(command, show);
  if (is_transaction) show(RowOfExec(), WordsOfExec(run, command));
}

std::unique_ptr<TrackedCall> BeginTracking(Server* server, Session* session, const CommandRun& run,
                                           const CommandRun::Command& command) {
  std::unique_ptr<TrackedCall> all;
  const bool caching = session->tracking.caching;
  run.ForEachPart(command, [&](const CommandRow& row, CommandRun::Words words) {
    session->tracking.caching = caching;  // it holds for the whole transaction
    JoinReads(server->tracking.Begin({*session, AsCommand(row), words, false}), &all);
  });
  return all;
}

void PublishEvents(Server* server, Session* session, std::span<const KeyspaceEvent> events) {
  for (const KeyspaceEvent& event : events) {
    if (event.event_class == kNotifyRead) continue;  // Tracking::NoteAnswer has taken it
    if (event.event_class != kNotifyDenial) {
      PublishEvent(server, event);
    } else if (session != nullptr) {
      server->denials.LogScriptDenial(*session, event);
    }
  }
}

void FinishTransaction(Server* server, const Session& session, const CommandRun& run,
                       const CommandRun::Command& command, const ExecResult& result,
                       std::string* replies) {
  const size_t count = command.queued + 1U;
  const bool has_run = !result.ends.empty() || !result.text.starts_with('-');
  const auto note = [&](const Command& row, const auto& words_of, std::string_view reply,
                        int64_t duration_us) {
    CountReplied(server, row, reply, duration_us);
    if (IsNotable(*server, duration_us, reply.size()))
      NoteNotable(server, session, command.db, row, words_of(), duration_us, reply.size());
  };
  note(
      RowOfMulti(), [&] { return WordsOfMulti(run, command); }, "+OK\r\n", 0);
  replies->append("+OK\r\n");
  size_t index = 0;
  size_t begin = 0;
  run.ForEachPart(command, [&](const CommandRow& row, CommandRun::Words words) {
    replies->append("+QUEUED\r\n");
    if (!has_run) return;
    // The ends may come from another node.
    const size_t end = result.ends.size() == count
                           ? std::clamp<size_t>(result.ends[index++], begin, result.text.size())
                           : 0;
    note(
        AsCommand(row), [words] { return words; }, result.text.substr(begin, end - begin), 0);
    begin = end;
  });
  if (has_run) ReplyWriter(replies, command.resp).Array(count);
  replies->append(result.text);
  note(
      RowOfExec(), [&] { return WordsOfExec(run, command); },
      has_run ? std::string_view() : result.text, result.duration_us);
  if (CountsKeys(*server)) ShareExecTime(server, run, command, result.duration_us);
}

}  // namespace cartwheel
