#include "server/pipeline/run_starter.h"

#include <algorithm>

#include "base/decimal.h"
#include "commands/key_options.h"
#include "io/time/clocks.h"
#include "protocol/skim.h"
#include "server/execution/call_stats.h"
#include "server/execution/programs.h"
#include "server/execution/ring_scripts.h"
#include "server/users/rules/acl_user.h"

namespace cartwheel {
namespace {

using RunWay = CommandRun::Way;

// The way of a command that its connection's order does not send to the home.
RunWay OwnWayOf(const Command& command, std::span<const std::string_view> words, int64_t wall_ms) {
  if (command.handler == RunProgram)
    return (command.flags & kWrite) != 0 ? RunWay::kProgram : RunWay::kRead;
  if ((command.flags & kRunsScript) != 0) return RunWay::kProgram;
  if ((command.flags & kWrite) == 0) return RunWay::kGet;
  return command.name != "set" || ExpiryOfPlainSet(words, wall_ms) ? RunWay::kPut
                                                                   : RunWay::kProgram;
}

const Command& RowOf(const CommandRun::Command& command) {
  return *static_cast<const Command*>(command.row);
}

// As its operations would, an MSET or DEL counts one change for each key. NoteOutcome counts one.
uint64_t FurtherChanges(const CommandRun::Command& command, const ProgramOutcome& outcome) {
  if (command.keys.count == 1 || command.way != RunWay::kPut || !outcome.changed) return 0;
  const std::string_view reply = outcome.reply;
  const auto deleted = ParseUnsigned(reply.substr(1, reply.size() - 3));
  return std::max<uint64_t>(deleted.value_or(command.keys.count), 1) - 1;
}

}  // namespace

size_t RunStarter::Start(const First& first, int64_t* stamp_us) {
  if (!MayBeInRun(first.command) || !MayRun()) return 0;
  const RunPlace place = server_->node->PlaceOfRuns(session_->db);
  if (place == RunPlace::kNowhere || (place == RunPlace::kHere && !parts_.calls->empty())) return 0;
  size_t bytes = 0;
  for (const std::string_view word : first.words) bytes += word.size() + 1;
  if (bytes > MostCommandBytes()) return 0;
  CommandRun& run = server_->run;
  run.Clear();
  server_->run_ends.assign(1, 0);
  run.words.assign(first.words.begin(), first.words.end());
  run.r = session_->r;
  run.w = session_->w;
  run.rights = session_->user->script_rights();
  if (!Add(place, first.command, 0, first.verdict)) return 0;
  if (!parts_.parser->rest().empty() && MayHaveFollowers())
    AddFollowers(place, std::min(window_, first.most_commands));
  const size_t count =
      place == RunPlace::kHere ? RunHere(first.most_bytes, stamp_us) : Send(stamp_us);
  window_ = count < run.commands.size() ? 1 : std::min(2 * window_, CommandRun::kMostCommands);
  if (count == 0) return 0;
  NoteBegun(count);
  parts_.parser->Skip(server_->run_ends[count - 1], count - 1);
  server_->deliver();
  return count;
}

// All these need a Call for each command.
bool RunStarter::MayRun() const {
  const Session& session = *session_;
  return server_->run_here && !session.tracking.on && !session.reply_off &&
         !session.skip_next_reply && !session.no_touch && session.import.empty() &&
         session.sites <= 1 && server_->monitors.empty() && !KeyspaceEventsWanted(*server_);
}

// Whether the Pipeline would admit any command on keys, if it has admitted one.
bool RunStarter::MayHaveFollowers() const {
  const Node& node = *server_->node;
  const bool is_free = server_->users.are_settled() && session_->user->has_all_rights();
  const bool may_move =
      server_->options.moved && session_->asked_for_map && node.state().members.size() > 1;
  return is_free && !may_move && !server_->lingers && server_->pause.until_us == 0 &&
         node.state().imports.empty() && node.state().Has(Feature::kRedis74Commands);
}

// No limit on sizes can refuse such a command.
size_t RunStarter::MostCommandBytes() const {
  const Options& options = server_->options;
  constexpr uint64_t kHeadBytes = 1024;
  const uint64_t of_object =
      options.object_max_bytes - std::min(options.object_max_bytes, kHeadBytes);
  return std::min<uint64_t>(
      {CommandRun::kMostCommandBytes, of_object, parts_.parser->most_plain_bytes()});
}

void RunStarter::AddFollowers(RunPlace place, size_t most) {
  CommandRun& run = server_->run;
  if (place == RunPlace::kAtReplicas)
    most = std::min({most, server_->calls.Room(), parts_.calls->RoomFor(RowOf(run.commands[0]))});
  const std::string_view input = parts_.parser->rest().substr(0, MostCommandBytes());
  for (size_t end = 0; run.commands.size() < most;) {
    const size_t first_word = run.words.size();
    const size_t bytes = SkimCommand(input.substr(end), &run.words);
    if (bytes == 0) return;
    const Command* const command = FindFollower(std::span(run.words).subspan(first_word));
    if (command == nullptr || !Add(place, *command, first_word, std::nullopt)) return;
    server_->run_ends.push_back(end += bytes);
  }
}

const Command* RunStarter::FindFollower(Words words) const {
  const CommandRun& run = server_->run;
  const CommandNames& names = server_->options.command_names;
  if (!names.empty() && names.RealName(words[0]).value_or("").data() != words[0].data())
    return nullptr;
  const Command* command = &RowOf(run.commands.back());
  if (command->container != nullptr || words[0] != run.words[run.commands.back().first_word])
    command = FindCommand(words);
  return command != nullptr && MayBeInRun(*command) && ArityFits(*command, words.size()) ? command
                                                                                         : nullptr;
}

// The command's words are the run's last ones. A follower has no verdict yet.
bool RunStarter::Add(RunPlace place, const Command& command, size_t first_word,
                     std::optional<KeyOrder::Verdict> verdict) {
  CommandRun& run = server_->run;
  const Words words = std::span(run.words).subspan(first_word);
  CommandRun::Command next{.row = &command,
                           .at = {},
                           .db = session_->db,
                           .first_word = static_cast<uint32_t>(first_word),
                           .words = static_cast<uint32_t>(words.size()),
                           .keys = KeysOf(command, words),
                           .resp = session_->resp,
                           .way = OwnWayOf(command, words, server_->now.wall_ms)};
  if (next.keys.count == 0) return false;
  const std::string_view key = words[next.keys.first];
  const bool is_same_key = !run.commands.empty() && run.KeyOf(run.commands.back()) == key;
  next.at = is_same_key ? run.commands.back().at : server_->node->Place({next.db, key});
  if (place == RunPlace::kHere) {
    if (!MayRunHere(command, words)) return false;
  } else {
    if (next.keys.count != 1 || !MayTravelInRun(command)) return false;
    if (!verdict && server_->node->IsCold(next.at)) return false;
    if (!verdict)
      verdict = parts_.calls->Judge(
          {.command = command, .db = next.db, .words = words, .is_followed = true});
    if (!MayTravel(command, *verdict, &next)) return false;
  }
  run.commands.push_back(next);
  return true;
}

// The ring must store a script's text, and a function's name must be looked up.
bool RunStarter::MayRunHere(const Command& command, Words words) const {
  return (command.flags & kRunsScript) == 0 ||
         (command.name.starts_with("evalsha") && IsLoaded(server_, words[1]));
}

// The commands of a run that travels must not depend on each other's order, unless the home keeps
// it. So they have one way, and direct writes have different slots.
bool RunStarter::MayTravel(const Command& command, KeyOrder::Verdict verdict,
                           CommandRun::Command* next) {
  CommandRun& run = server_->run;
  if (verdict == KeyOrder::Verdict::kWaits) return false;
  uint8_t r = session_->r;
  if (next->way == RunWay::kPut && verdict == KeyOrder::Verdict::kBeginsAtHome) {
    next->way = RunWay::kProgram;
    if (command.name == "set" || command.name == "mset") r = ROfPlainWrite(*server_, *session_);
  }
  // A DEL reads before it writes.
  if (next->way == RunWay::kPut && command.name != "set") return false;
  if (next->way == RunWay::kRead) next->wanted = NeedOf(command);
  if (run.commands.empty()) {
    run.r = r;
    return true;
  }
  const RunWay way = run.commands[0].way;
  if (r != run.r || (way != next->way && std::max(way, next->way) > RunWay::kRead)) return false;
  const auto shares_slot = [&](const CommandRun::Command& other) {
    return other.at.slot == next->at.slot;
  };
  return way != RunWay::kPut || std::ranges::none_of(run.commands, shares_slot);
}

size_t RunStarter::RunHere(size_t most_bytes, int64_t* stamp_us) {
  const CommandRun& run = server_->run;
  std::string* const replies = parts_.output->replies();
  const size_t most_output = replies->size() + most_bytes;
  const auto on_ran = [&](size_t index, ProgramOutcome* outcome) {
    const CommandRun::Command& command = run.commands[index];
    replies->append(outcome->reply);
    NoteOutcome(server_, *session_, *outcome);
    server_->counters.changes += FurtherChanges(command, *outcome);
    const int64_t now_us = MonotonicUs();
    NoteReplied(server_, *session_, RowOf(command), run.WordsOf(command), outcome->reply,
                now_us - std::exchange(*stamp_us, now_us));
    return replies->size() < most_output;
  };
  const Ran ran = server_->run_here(run, on_ran);
  parts_.output->HoldUntil(ran.after);
  return ran.commands;
}

size_t RunStarter::Send(int64_t* stamp_us) {
  const CommandRun& run = server_->run;
  Call* const call = server_->calls.Take();
  call->Begin(server_, parts_.owner, session_, &RowOf(run.commands[0]), false, *stamp_us);
  RunInFlight* const sent = server_->runs.Take();
  const uint64_t id = sent->Begin(server_, call, run, *stamp_us);
  call->place().at_home = run.commands[0].way == RunWay::kProgram;
  parts_.calls->AppendRun(call, sent);
  server_->send_run({id, &run});
  *stamp_us = MonotonicUs();
  return run.commands.size();
}

// What Pipeline::Execute notes of each command.
void RunStarter::NoteBegun(size_t commands) {
  const CommandRun& run = server_->run;
  const Node& node = *server_->node;
  const uint8_t w = session_->w != 0 ? session_->w : node.ring().w();
  const CommandRun::Command* written = nullptr;
  for (const CommandRun::Command& command : std::span(run.commands).first(commands)) {
    const CommandRow& row = *command.row;
    if (!MayWrite(row) || (row.flags & kReadonly) != 0) continue;
    if ((row.flags & kWrite) != 0) written = &command;
    if (command.keys.count > 1 && (row.flags & kRunsScript) == 0) {
      session_->unsynced.Note(node.state().settings.keys, row, command.db, run.WordsOf(command), w);
    } else if ((row.flags & kRunsScript) != 0) {
      session_->unsynced.NoteSlot(command.at.slot, w);
    } else {
      session_->unsynced.NoteKey({command.db, run.KeyOf(command)}, command.at.slot, w);
    }
  }
  if (written != nullptr) session_->NoteLastWritten(*written->row, run.WordsOf(*written));
  session_->last_command = run.commands[commands - 1].row->name;
  session_->last_command_at_us = server_->now.mono_us;
}

}  // namespace cartwheel
