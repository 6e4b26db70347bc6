#include "server/pipeline/run_builder.h"

#include <algorithm>
#include <optional>
#include <utility>
#include <vector>

#include "commands/key_options.h"
#include "commands/programs.h"
#include "commands/reading_calls.h"
#include "commands/streams/stream_group.h"
#include "protocol/skim.h"
#include "server/execution/programs.h"
#include "server/execution/ring_scripts.h"
#include "server/users/rules/acl_user.h"

namespace cartwheel {
namespace {

using RunWay = CommandRun::Way;

// The way of a command that nothing sends to its home.
[[gnu::always_inline]] inline RunWay OwnWayOf(const Command& command, CommandRun::Words words,
                                              int64_t wall_ms) {
  if (command.handler == RunProgram)
    return (command.flags & kWrite) != 0 ? RunWay::kProgram : RunWay::kRead;
  if ((command.flags & kRunsScript) != 0) return RunWay::kProgram;
  if ((command.flags & kWrite) == 0) return RunWay::kGet;
  if (command.name == "mset") return words.size() % 2 != 0 ? RunWay::kPut : RunWay::kProgram;
  if (command.name == "del" || command.name == "unlink") return RunWay::kDelete;
  return ExpiryOfPlainSet(command.name, words, wall_ms) ? RunWay::kPut : RunWay::kProgram;
}

uint8_t FlagsOfCommands(const Server& server, const Session& session) {
  return (KeyspaceEventsWanted(server) ? CommandRun::kWantsEvents : 0) |
         (session.no_touch ? CommandRun::kNoTouch : 0) |
         (session.import.empty() ? 0 : CommandRun::kImports);
}

// A reply that is made in place counts at once, so it needs no reservation.
ReplyBound BoundOfReads(const ReadBudget& budget, RunPlace place) {
  if (place != RunPlace::kHere || budget.SpareBytes() == 0) return ReadBudget::kSmall;
  return ReplyBound::Above(budget.MostJoinedBytes() / 2);
}

}  // namespace

RunBuilder::RunBuilder(Server* server, const Session* session, const RequestParser* parser,
                       CallQueue* calls, RunPlace place)
    : server_(server),
      session_(session),
      parser_(parser),
      calls_(calls),
      place_(place),
      run_(server->run),
      flags_(FlagsOfCommands(*server, *session)),
      bound_(BoundOfReads(server->reads, place)) {}

bool RunBuilder::Build(const Command& first, Words words, Admission* admission,
                       size_t most_commands) {
  const size_t most_bytes = MostBytes();
  size_t bytes = 0;
  for (const std::string_view word : words) bytes += word.size() + 1;
  if (bytes > most_bytes) return false;
  run_.Clear();
  run_.ends.clear();
  run_.functions.clear();
  run_.input = parser_->rest().substr(0, session_->skip_next_reply ? 0 : most_bytes);
  run_.words.assign(words.begin(), words.end());
  last_ = &first;
  if (place_ != RunPlace::kHere) most_reads_ = std::max<size_t>(calls_->RoomForReads(), 1);
  if (run_.input.empty()) most_commands = 1;
  static_assert(CommandRun::kMostCommandBytes <= kMaxKeyBytes);
  admission_ = admission;
  admission_->ExpectShortWords();
  if (place_ != RunPlace::kHere) most_commands = std::min(most_commands, server_->calls.Room());
  size_t word_count = 0;
  for (const Command* next = &first; next != nullptr && Add(*next); next = SkimNext()) {
    word_count = run_.words.size();
    if (run_.commands.size() >= most_commands) break;
  }
  run_.words.resize(word_count);
  return word_count > 0;
}

// No limit on sizes can refuse a command of this size.
size_t RunBuilder::MostBytes() const {
  const Options& options = server_->options;
  constexpr uint64_t kHeadBytes = 1024;
  const uint64_t of_object =
      options.object_max_bytes - std::min(options.object_max_bytes, kHeadBytes);
  return std::min<uint64_t>(
      {CommandRun::kMostCommandBytes, of_object, parser_->most_plain_bytes()});
}

// Returns nullptr unless the next command is complete and admitted.
[[gnu::always_inline]] inline const Command* RunBuilder::SkimNext() {
  const size_t first_word = run_.words.size();
  const size_t bytes = SkimCommand(run_.input.substr(end_), &run_.words);
  if (bytes == 0) return nullptr;
  const Words words = Words(run_.words).subspan(first_word);
  const CommandNames& names = server_->options.command_names;
  if (!names.empty() && names.RealName(words[0]).value_or("").data() != words[0].data())
    return nullptr;
  if (last_->container != nullptr || words[0] != run_.words[last_word_]) last_ = FindCommand(words);
  if (last_ == nullptr || !ArityFits(*last_, words.size()) ||
      admission_->Judge(*last_, words) != Admission::Verdict::kRuns)
    return nullptr;
  last_word_ = first_word;
  end_ += bytes;
  return last_;
}

[[gnu::always_inline]] inline bool RunBuilder::Add(const Command& command) {
  CommandRun::Command next;
  if (MayBeInRun(command)) {
    if ((command.flags & kBlocking) != 0 && AsksToBlock(Words(run_.words).subspan(last_word_)))
      return false;
    if (!Describe(command, &next) || (next.RunsScript() && !TakeScript(command, &next)))
      return false;
  } else if (place_ == RunPlace::kHere && PopsOrWaits(command)) {
    if (!Describe(command, &next)) return false;
    has_pops_ = true;
  } else if (command.name != "multi" || !TakeTransaction(&next)) {
    return false;
  }
  if (session_->tracking.on && !SuitsTracking(next)) return false;
  if (place_ != RunPlace::kHere && !MayTravel(&next)) return false;
  if (next.only_reads) next.bound = bound_;
  run_.commands.push_back(next);
  run_.ends.push_back(end_);
  return true;
}

// Returns false if the command names no key.
[[gnu::always_inline]] inline bool RunBuilder::Describe(const Command& command,
                                                        CommandRun::Command* next) {
  const Words words = Words(run_.words).subspan(last_word_);
  next->row = &command;
  next->db = session_->db;
  next->first_word = static_cast<uint32_t>(last_word_);
  next->words = static_cast<uint32_t>(words.size());
  next->keys = KeysOf(command, words);
  next->resp = session_->resp;
  next->way = OwnWayOf(command, words, server_->now.wall_ms);
  next->flags = flags_;
  next->only_reads = (command.flags & kReadonly) != 0;
  if (next->keys.count == 0) return false;
  const std::string_view key = words[next->keys.first];
  const bool is_same_key = !run_.commands.empty() && run_.KeyOf(run_.commands.back()) == key;
  next->at = is_same_key ? run_.commands.back().at : server_->node->keys().Place({next->db, key});
  return true;
}

bool RunBuilder::TakeScript(const Command& command, CommandRun::Command* next) {
  constexpr size_t kMostTextBytes = 128 << 10;
  std::string_view& name = run_.words[next->first_word + 1];
  std::optional<ReadyScript> script = FindReadyScript(server_, next->db, command, name);
  if (!script) return false;
  // Outside batches and lanes, each call of a run would carry its script's text.
  if (place_ != RunPlace::kHere &&
      (place_ == RunPlace::kSingly || script->text_bytes > kMostTextBytes))
    return false;
  if (!script->function.empty()) name = run_.functions.emplace_front(std::move(script->function));
  next->only_reads = next->only_reads || script->only_reads;
  if (!session_->user->has_all_rights()) {
    next->flags |= CommandRun::kHasRights;
    run_.words.push_back(server_->users.ScriptRightsOf(*session_));
  }
  return true;
}

// Takes the commands behind a MULTI, if they are one call without a script, and their EXEC is
// there.
bool RunBuilder::TakeTransaction(CommandRun::Command* next) {
  if (session_->transaction.open || !session_->transaction.watched.empty()) return false;
  const auto may_queue = [this](const Command* command) {
    return command != nullptr && MayBeInRun(*command) &&
           (command->flags & (kRunsScript | kNoMulti)) == 0 &&
           KeysOf(*command, Words(run_.words).subspan(last_word_)).count > 0;
  };
  const Command* command = SkimNext();
  if (!may_queue(command) || !Describe(*command, next)) return false;
  next->flags |= CommandRun::kTransaction;
  next->way = RunWay::kProgram;
  for (command = SkimNext(); may_queue(command); command = SkimNext()) {
    run_.Queue(*command, run_.words.size() - last_word_, next);
    next->only_reads = next->only_reads && (command->flags & kReadonly) != 0;
  }
  return command != nullptr && command->name == "exec" && StaysInSlot(*next) &&
         end_ <= server_->options.MostWriteBytes() / 2;
}

bool RunBuilder::StaysInSlot(const CommandRun::Command& next) const {
  return next.keys.count == 1 ||
         run_.StaysInSlot(next, server_->node->cluster().state().settings.keys);
}

bool RunBuilder::SuitsTracking(const CommandRun::Command& next) const {
  if (next.RunsScript()) return false;  // a run cannot tell the keys that a script has read
  // NOLOOP counts a version for each of the client's writes, and a run stores a key only once.
  if (session_->tracking.mode.no_loop && !next.only_reads) return false;
  // A read behind the run's own write of its key would get a needless invalidation.
  return !next.only_reads || session_->tracking.mode.opt_in ||
         std::ranges::none_of(run_.commands, [&](const CommandRun::Command& earlier) {
           return !earlier.only_reads && earlier.at == next.at;
         });
}

// Settles the way of a command that goes to its replicas.
[[gnu::always_inline]] inline bool RunBuilder::MayTravel(CommandRun::Command* next) {
  if (next->keys.count > 1) {
    if (StaysInSlot(*next)) {
      next->way = RunWay::kProgram;
    } else if (!ClientRun::IsSpread(*next) || calls_->ExpectsLargeReplies()) {
      return false;
    }
  }
  if (next->way == RunWay::kRead) next->wanted = NeedOf(AsCommand(*next->row));
  if (next->way == RunWay::kProgram && !next->only_reads && !next->RunsScript()) {
    next->only_reads = !run_.AnyPart(
        *next, [](const CommandRow& row, Words words) { return !OnlyReads(row, words, nullptr); });
  }
  const size_t parts = ClientRun::IsSpread(*next) ? next->keys.count : 1;
  const bool may_read = next->only_reads || next->RunsScript() ||
                        next->Has(CommandRun::kTransaction) ||
                        (next->row->flags & kShowsValues) != 0;
  const size_t reads = may_read ? parts : 0;
  parts_ += parts;
  if (parts_ > ClientRun::kMostParts || reads_ + reads > most_reads_ ||
      (!next->only_reads && !takes_writes_))
    return false;
  // The Pipeline waits for cold keys, but has not seen those of a transaction.
  if ((!run_.commands.empty() || next->Has(CommandRun::kTransaction)) && HasColdKey(*next))
    return false;
  const bool is_plain_write = next->way == RunWay::kPut || next->way == RunWay::kDelete;
  if ((is_plain_write || !calls_->empty()) && !MayFollowEarlierCalls(next)) return false;
  reads_ += reads;
  bounded_reads_ += next->only_reads ? parts : 0;
  return true;
}

bool RunBuilder::HasColdKey(const CommandRun::Command& next) const {
  const Node& node = *server_->node;
  if (!ClientRun::IsSpread(next)) return node.keys().IsCold(next.at);
  std::vector<Stretch> cold;
  if (node.keys().MayBeCold()) {
    run_.ForEachKey(next, [&](std::string_view key) {
      node.keys().NoteIfCold({next.db, key}, Reach::kAll, &cold);
    });
  }
  return !cold.empty();
}

bool RunBuilder::MayFollowEarlierCalls(CommandRun::Command* next) {
  using Verdict = KeyOrder::Verdict;
  const bool is_followed = end_ < parser_->rest().size();
  Verdict verdict = Verdict::kBegins;
  const bool waits = run_.AnyPart(*next, [&](const CommandRow& row, Words words) {
    // A call that only reads may run a second time, and so cannot follow writes to their home.
    const bool is_transaction = next->Has(CommandRun::kTransaction);
    if (next->only_reads && (is_transaction || MayWrite(row))) return true;
    verdict = calls_->Judge({.command = AsCommand(row),
                             .db = next->db,
                             .words = words,
                             .is_followed = is_followed,
                             .in_run = true,
                             .counts_as_write = is_transaction});
    return verdict == Verdict::kWaits;
  });
  if (verdict == Verdict::kBeginsAtHome && !next->GoesHome())
    next->way = next->way == RunWay::kPut ? RunWay::kPutAtHome : RunWay::kProgram;
  // A write behind it would fix this read's reply, while an earlier one may still run again.
  if (place_ == RunPlace::kInLane && next->only_reads && next->keys.count > 1)
    takes_writes_ = false;
  return !waits || WaitsWithinRun(*next);
}

// So the data behind a push leaves together with the data before it.
bool RunBuilder::WaitsWithinRun(const CommandRun::Command& next) {
  if (place_ != RunPlace::kInBatches || next.only_reads ||
      WriteKindOf(*next.row, next.Has(CommandRun::kTransaction)) == WriteKind::kData)
    return false;
  if (first_waiting_ == SIZE_MAX && calls_->MayRunWait(next.db))
    first_waiting_ = run_.commands.size();
  return first_waiting_ != SIZE_MAX;
}

}  // namespace cartwheel
