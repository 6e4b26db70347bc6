#include "server/pipeline/run_starter.h"

#include <algorithm>
#include <string>
#include <utility>

#include "base/decimal.h"
#include "io/time/clocks.h"
#include "server/execution/call_stats.h"
#include "server/execution/observers.h"

namespace cartwheel {
namespace {

// As its operations would, an MSET or DEL counts one change for each key. CountOutcome counts one.
uint64_t FurtherChanges(const CommandRun::Command& command, const ProgramOutcome& outcome) {
  if (command.keys.count == 1 || command.GoesHome() || command.only_reads || !outcome.changed)
    return 0;
  const std::string_view reply = outcome.reply;
  const auto deleted = ParseUnsigned(reply.substr(1, reply.size() - 3));
  return std::max<uint64_t>(deleted.value_or(command.keys.count), 1) - 1;
}

// How many commands the client has sent for the first ones of the run.
size_t CountSent(const CommandRun& run, size_t commands) {
  constexpr size_t kMultiAndExec = 2;
  size_t sent = commands;
  for (const CommandRun::Command& command : std::span(run.commands).first(commands)) {
    if (command.Has(CommandRun::kTransaction)) sent += command.queued + kMultiAndExec;
  }
  return sent;
}

}  // namespace

size_t RunStarter::Start(const First& first, int64_t* stamp_us) {
  if (!server_->run_here) return 0;
  const RunPlace place = server_->node->keys().PlaceOfRuns(session_->db, session_->sites);
  if (place == RunPlace::kNowhere || (place == RunPlace::kHere && !parts_.calls->empty())) return 0;
  if (place != RunPlace::kHere && PopsOrWaits(first.command)) return 0;
  RunBuilder builder(server_, session_, parts_.parser, parts_.calls, place);
  if (!builder.Build(first.command, first.words, first.admission,
                     std::min(window_, first.most_commands)))
    return 0;
  // Only a call can put its elements back.
  if (builder.has_pops() && parts_.pops->DoubtsClient()) {
    window_ = 1;
    return 0;
  }
  const ClientRun& run = server_->run;
  const size_t count = place == RunPlace::kHere ? RunHere(first.most_bytes, stamp_us)
                                                : Send(place, builder, stamp_us);
  window_ = count < run.commands.size() ? 1 : std::min(2 * window_, CommandRun::kMostCommands);
  if (count == 0) return 0;
  session_->skip_next_reply = false;
  NoteBegun(server_, session_, run, count);
  const size_t sent = CountSent(run, count);
  session_->commands += sent;
  parts_.parser->Skip(run.ends[count - 1], sent - 1);
  server_->deliver();
  // The core's `expired` comes before the events of the command that has met the key.
  if (!events_.empty()) PublishEvents(server_, session_, std::exchange(events_, {}));
  return count;
}

size_t RunStarter::RunHere(size_t most_bytes, int64_t* stamp_us) {
  const ClientRun& run = server_->run;
  std::string unheard;
  std::string* const replies =
      session_->reply_off || session_->skip_next_reply ? &unheard : parts_.output->replies();
  const size_t most_output = replies->size() + most_bytes;
  const bool is_observed = session_->tracking.on || !server_->monitors.empty();
  bool is_refused = false;
  bool has_room = true;
  const auto on_ran = [&](size_t index, ProgramOutcome* outcome) {
    const CommandRun::Command& command = run.commands[index];
    // The command has left no trace, and takes the general path.
    is_refused = outcome->reply.starts_with(kRefusalMark) ||
                 (!outcome->changed && PopsOrWaits(*command.row));
    if (is_refused) return false;
    if (outcome->reply.size() > ReadBudget::kSmall.bytes()) {
      server_->reads.Reserve(outcome->reply.size());
      server_->reads.Release(outcome->reply.size());
      has_room = server_->reads.SpareBytes() > 0;
    }
    CountOutcome(server_, *outcome);
    server_->counters.changes += FurtherChanges(command, *outcome);
    const int64_t now_us = MonotonicUs();
    const int64_t duration_us = now_us - std::exchange(*stamp_us, now_us);
    if (command.Has(CommandRun::kTransaction)) {
      FinishTransaction(server_, *session_, run, command,
                        {outcome->reply, outcome->ends, duration_us}, replies);
    } else {
      replies->append(outcome->reply);
      NoteReplied(server_, *session_, run, command, outcome->reply, duration_us);
    }
    if (is_observed || !outcome->events.empty()) Observe(command, outcome);
    // A script's messages must not overtake those events.
    if (!events_.empty() && index + 1 < run.commands.size() && run.commands[index + 1].RunsScript())
      return false;
    return has_room && replies->size() < most_output;
  };
  const Ran ran = server_->run_here(run, on_ran);
  parts_.output->HoldUntil(ran.after);
  return ran.commands - (is_refused ? 1 : 0);
}

// Tracking hears of no change while a run runs here. So it may begin after the command.
void RunStarter::Observe(const CommandRun::Command& command, ProgramOutcome* outcome) {
  for (KeyspaceEvent& event : outcome->events) events_.push_back(std::move(event));
  if (!server_->monitors.empty()) ShowMonitors(*server_, *session_, server_->run, command);
  if (!session_->tracking.on) return;
  if (const auto tracked = BeginTracking(server_, session_, server_->run, command)) {
    server_->tracking.End(session_, *tracked);
  }
}

// Settles the bounds of the run's commands. Returns how many of these reads keep one.
size_t RunStarter::BoundReads(RunPlace place, size_t reads, Call* call) {
  std::vector<CommandRun::Command>& commands = server_->run.commands;
  const ClusterState& state = server_->node->cluster().state();
  bool may_repeat = true;
  if (place != RunPlace::kInBatches && state.strict.contains(session_->db)) {
    // A strict database runs a pipeline in its order, so no read may come again behind a write.
    may_repeat = std::ranges::all_of(commands, &CommandRun::Command::only_reads);
    if (may_repeat) parts_.calls->Bind(call);
  }
  const ReplyBound bound =
      may_repeat ? parts_.calls->deferred().BoundFor(reads, &call->place()) : ReplyBound();
  if (bound == ReadBudget::kSmall) return reads;
  for (CommandRun::Command& command : commands) {
    if (command.only_reads) command.bound = bound;
  }
  return may_repeat ? reads : 0;
}

size_t RunStarter::Send(RunPlace place, const RunBuilder& builder, int64_t* stamp_us) {
  const ClientRun& run = server_->run;
  Call* const call = server_->calls.Take();
  call->Begin(server_, parts_.owner, session_, &AsCommand(*run.commands[0].row), false, *stamp_us);
  const size_t bounded =
      builder.bounded_reads() == 0 ? 0 : BoundReads(place, builder.bounded_reads(), call);
  RunInFlight* const sent = server_->runs.Take();
  const bool is_followed = run.ends.back() < parts_.parser->rest().size();
  sent->Begin(call, run, {place, is_followed, builder.first_waiting()}, *stamp_us);
  if (builder.first_waiting() != SIZE_MAX) parts_.calls->LetWait(sent);
  parts_.calls->AppendRun(call, sent, builder.reads(), builder.reads() - bounded);
  for (size_t i = 0; i < run.commands.size() && !server_->monitors.empty(); ++i)
    ShowMonitors(*server_, *session_, run, run.commands[i]);
  sent->SendWave();
  *stamp_us = MonotonicUs();
  return run.commands.size();
}

}  // namespace cartwheel
