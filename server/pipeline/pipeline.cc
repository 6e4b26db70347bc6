#include "server/pipeline/pipeline.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <utility>

#include "base/check.h"
#include "base/text.h"
#include "commands/execution.h"
#include "commands/key_options.h"
#include "io/time/clocks.h"
#include "server/execution/call_stats.h"
#include "server/execution/flush_log.h"
#include "server/execution/key_load.h"
#include "server/execution/observers.h"
#include "server/execution/programs.h"
#include "server/pipeline/unknown_commands.h"
#include "server/sentinel/sentinel_port.h"
#include "server/users/acl_denials.h"

namespace cartwheel {
namespace {

ParserLimits LimitsOf(const Server& server) {
  ParserLimits limits;
  limits.max_bulk_bytes = server.options.proto_max_bulk_bytes;
  limits.authenticated = !server.users.AskForPassword();
  return limits;
}

// A line of MONITOR begins like `1700000000.000001 [3 127.0.0.1:50000]`.
uint32_t DatabaseOfMonitorLine(std::string_view line) {
  line.remove_prefix(line.find('[') + 1);
  return static_cast<uint32_t>(ParseUnsigned(line.substr(0, line.find(' '))).value_or(UINT32_MAX));
}

}  // namespace

Pipeline::Pipeline(Server* server, std::function<void()> wake)
    : server_(server),
      wake_(std::move(wake)),
      parser_(LimitsOf(*server)),
      calls_(server, this, &output_) {
  server->users.LogOut(&session_);
  session_.outlet = this;
}

Pipeline::~Pipeline() {
  server_->tracking.Disable(&session_);
  server_->pubsub.UnsubscribeAll(&session_);
  server_->monitors.erase(this);
  server_->pause.waiting.erase(this);
  server_->writers.waiting.erase(this);
  calls_.Abandon();
  pops_.PutBack(server_);
}

void Pipeline::Process() {
  CHECK(!processing_);
  processing_ = true;
  const Options& options = server_->options;
  parser_.set_max_bulk_bytes(options.proto_max_bulk_bytes);
  const uint64_t query_bytes = session_.is_loader ? UINT64_MAX : options.query_buffer_bytes;
  parser_.set_max_command_bytes(
      std::min({ParserLimits().max_command_bytes, query_bytes, options.MostWriteBytes()}));
  parser_.set_authenticated(!server_->NeedsAuth(session_));
  stamp_us_ = MonotonicUs();
  stalled_ = true;
  if (calls_.deferred().has_any()) RepeatReads();
  if (!exec_line_.empty()) ShowExec();
  while (MayBegin()) {
    if (!blocked_ && !NextCommand()) break;
    blocked_ = false;
    const bool replayed = !replay_.empty();
    Dispatch();
    if (blocked_) break;
    cold_keys_.Forget();
    import_gate_.Forget();
    if (replayed) replay_.pop_front();
    if (!exec_line_.empty()) ShowExec();
    --granted_;
  }
  session_.input_bytes = parser_.pending_bytes();
  session_.input_allocated_bytes = parser_.allocated_bytes();
  session_.output_bytes = output_bytes();
  processing_ = false;
}

// True when words_ holds the next command.
bool Pipeline::NextCommand() {
  if (Replaying()) {
    const std::vector<std::string>& words = replay_.front().words;
    replay_words_.assign(words.begin(), words.end());
    words_ = replay_words_;
    return true;
  }
  source_.clear();
  if (closing_) return false;
  while (MayBegin()) {
    session_.input_bytes = parser_.pending_bytes();
    switch (parser_.Next()) {
      case RequestParser::Outcome::kCommand:
        words_ = parser_.arguments();
        if (parser_.HoldsLarge()) source_ = parser_.TakeLarge();
        if (server_->options.command_names.empty() || session_.is_loader || UseRealName())
          return true;
        break;
      case RequestParser::Outcome::kNeedMore:
        stalled_ = false;
        waits_since_us_ = 0;
        return false;
      case RequestParser::Outcome::kTooLarge:
        session_.transaction.aborted = true;
        ReplyError(server_->options.MostWriteBytes() <= server_->options.proto_max_bulk_bytes
                       ? std::string(server_->options.TooLargeError())
                       : "ERR " + parser_.error());
        break;
      case RequestParser::Outcome::kError:
        ReplyError("ERR " + parser_.error());
        closing_ = true;
        return false;
    }
  }
  return false;
}

// For `rename-command`. Refuses the command and returns false if its name was taken away.
bool Pipeline::UseRealName() {
  const std::optional<std::string_view> real = server_->options.command_names.RealName(words_[0]);
  if (!real) {
    session_.transaction.aborted = true;
    ReplyError(UnknownCommandText(words_));
    source_.clear();
    return false;
  }
  if (real->data() == words_[0].data()) return true;
  // CONFIG SET replaces the options, so the name must not point into them.
  real_name_ = *real;
  renamed_words_.assign(words_.begin(), words_.end());
  renamed_words_[0] = real_name_;
  words_ = renamed_words_;
  return true;
}

// Refuses, queues or runs the command in words_, or leaves it there for later.
void Pipeline::Dispatch() {
  const Command* const command = FindCommand(words_);
  if (session_.sentinel && !PassesSentinel(command)) return;
  if (command == nullptr || command->handler == nullptr || !ArityFits(*command, words_.size())) {
    return Refuse(words_);
  }
  blocked_ = calls_.SeriesHoldsUp(*command) || import_gate_.waits();
  if (blocked_) return;
  paused_ = false;
  // EXEC has checked its commands. So a pause that begins within a transaction affects only other
  // clients and later commands.
  if (!Replaying()) {
    Admission admission(*server_, session_);
    const Admission::Verdict admitted = admission.Judge(*command, words_);
    if (admitted != Admission::Verdict::kRuns) return Obey(admitted, admission.error(), *command);
    if (StartRun(*command, &admission)) return;
  }
  const bool is_followed = replay_.size() > 1 || !parser_.rest().empty();
  // With BCAST, NOLOOP cannot hide the writes of programs.
  const bool stays_direct = session_.tracking.mode.no_loop && session_.tracking.mode.broadcast;
  const KeyOrder::Verdict verdict =
      calls_.Judge({*command, session_.db, words_, is_followed, Replaying(), stays_direct});
  blocked_ = verdict == KeyOrder::Verdict::kWaits;
  const bool has_run = Replaying() && replay_.front().reply;
  blocked_ =
      blocked_ || (!has_run && cold_keys_.Holds(*command, session_.db, words_, parser_.rest()));
  wants_room_ = !blocked_ && !HasRoom(*command);
  if (wants_room_ && !WaitedTooLong()) blocked_ = true;
  if (blocked_) return;
  // An EXEC must not stay half done.
  if (!wants_room_ || !replay_.empty())
    return Execute(*command, verdict == KeyOrder::Verdict::kBeginsAtHome);
  ++server_->counters.busy_refusals;
  Reject(*command, "BUSY this node is overloaded, try again later");
}

// Refuses or queues a command that may not run now, or leaves it for later.
[[gnu::noinline]] void Pipeline::Obey(Admission::Verdict verdict, std::string_view error,
                                      const Command& command) {
  using enum Admission::Verdict;
  switch (verdict) {
    case kRuns: CHECK(false); return;
    case kRefused: return Reject(command, error);
    case kDenied: return Reject(command, server_->denials.DenyCommand(session_, command, words_));
    case kQueued: return Queue(command);
    case kWaitsForUsers: blocked_ = true; return;
    case kNeedsImportNote:
      blocked_ = import_gate_.Ask(server_, session_, command, words_, wake_);
      if (!blocked_) Reject(command, ImportGate::kRefusal);
      return;
    case kPaused: return AwaitPause();
    case kWaitsForCheckpoint: return AwaitCheckpoint(command);
  }
}

// Commands on data wait while the core is at its limit of operations. Other commands always run.
bool Pipeline::HasRoom(const Command& command) {
  if ((command.flags & (kWrite | kReadonly)) == 0) return true;
  if (!server_->calls.Full()) {
    waits_since_us_ = 0;
    return true;
  }
  if (waits_since_us_ == 0) waits_since_us_ = server_->now.mono_us;
  return false;
}

// Refuses an unknown command, or one with the wrong number of arguments.
void Pipeline::Refuse(std::span<const std::string_view> words) {
  const Command* const command = FindCommand(words[0]);
  if (command == nullptr) {
    session_.transaction.aborted = true;
    if (!IsHttp(words[0])) return ReplyError(UnknownCommandText(words));
    closing_ = true;
    return;
  }
  const Command* const named = FindCommand(words);
  if (named == nullptr) return Reject(*command, UnknownSubcommandText(*command, words[1]));
  Reject(*named, fmt::format("ERR wrong number of arguments for '{}' command", named->name));
}

// At the Sentinel port, refuses a command that only the data ports have.
bool Pipeline::PassesSentinel(const Command* command) {
  const Command* const first = FindCommand(words_[0]);
  if (first == nullptr) return true;  // Refuse has the error
  const bool knows_first = SentinelKnows(*first);
  if (knows_first && (command == nullptr || SentinelKnows(*command))) return true;
  ReplyError(knows_first ? UnknownSubcommandText(*first, words_[1]) : UnknownCommandText(words_));
  return false;
}

void Pipeline::Reject(const Command& command, std::string_view line) {
  NoteRejected(server_, command);
  if (command.name != "exec") {
    session_.transaction.aborted = true;
    return ReplyError(line);
  }
  session_.transaction = {};
  if (line.starts_with("ERR ")) line.remove_prefix(4);
  ReplyError(fmt::format("EXECABORT Transaction discarded because of: {}", line));
}

void Pipeline::AwaitPause() {
  server_->pause.waiting.insert(this);
  blocked_ = paused_ = true;
  wants_room_ = false;
  if (!held_words_.empty() && words_.data() == held_words_.data()) return;
  held_.assign(words_.begin(), words_.end());
  held_words_.assign(held_.begin(), held_.end());
  words_ = held_words_;
}

void Pipeline::Queue(const Command& command) {
  Transaction& transaction = session_.transaction;
  for (const std::string_view word : words_) transaction.bytes += word.size();
  if (transaction.bytes > kMostQueuedWordBytes) {
    return Reject(command, "ERR the queued commands of this transaction are too large");
  }
  // EXEC holds twice as many copies as a single command does.
  if (transaction.bytes > server_->options.MostWriteBytes() / 2) {
    transaction.queue = {};
    return Reject(command, server_->options.TooLargeError());
  }
  transaction.overhead_bytes += Transaction::OverheadOf(words_.size());
  if (transaction.HeldBytes() > server_->options.budgets().Transaction()) {
    transaction.queue = {};
    return Reject(command, server_->options.TransactionTooLargeError());
  }
  transaction.queue.push_back({&command, {words_.begin(), words_.end()}});
  if (command.name == "select") {
    transaction.selected =
        ParseDatabase(words_[1], server_->options.databases).value_or(session_.NextDb());
  }
  Call* const call = Begin(nullptr);
  call->Reply().Simple("QUEUED");
  calls_.Finish(call);
}

// Returns false unless the command has begun as the first of a run.
bool Pipeline::StartRun(const Command& command, Admission* admission) {
  if (!RunBuilder::MayBeFirst(command) || server_->calls.Full() ||
      cold_keys_.Holds(command, session_.db, words_, parser_.rest()))
    return false;
  const size_t most_commands = std::min(granted_, kMaxCalls - calls_.size());
  const size_t count =
      runs_.Start({command, words_, admission, most_commands, MostOutput() - output_.reply_bytes()},
                  &stamp_us_);
  if (count == 0) return false;
  granted_ -= count - 1;
  wants_room_ = false;
  waits_since_us_ = 0;
  return true;
}

// The reply of EXEC's next command, if that has run at the home or must not run. Else nullptr.
const std::string* Pipeline::ReplyInExec() {
  QueuedCommand& next = replay_.front();
  if (next.reply && next.command->name == "flushdb") LogFlushOfDatabase(session_);
  if (!next.reply && exec_broke_off_ && (next.command->flags & (kWrite | kMayReplicate)) != 0) {
    next.reply = "-EXECABORT Command discarded because an earlier write of its EXEC failed\r\n";
  }
  return next.reply ? &*next.reply : nullptr;
}

void Pipeline::Execute(const Command& command, bool at_home) {
  NoteBegun(server_, &session_, command, words_);
  Call* const call = Begin(&command);
  call->place().at_home = at_home;
  const std::string* const reply = Replaying() ? ReplyInExec() : nullptr;
  if (reply == nullptr && MayBeRepeated(command)) Bound(command, call);
  call->Run(words_, reply);
  ++session_.commands;
  if (!server_->monitors.empty()) Show(command);
  if (session_.close_after_reply) closing_ = true;
  parser_.set_authenticated(!server_->NeedsAuth(session_));
  executing_ = call;
  if (call->outstanding() == 0) return Finish(call);

  if ((command.flags & kBarrier) != 0) calls_.SetSeriesOrBarrier(call);
  server_->deliver();  // often the answer is there already
  if (executing_ != call) return;
  calls_.NoteWaiting(call, words_);
  call->KeepForStats(words_);
  call->KeepForRepeat(words_);
  executing_ = nullptr;
  stamp_us_ = MonotonicUs();
}

void Pipeline::Finish(Call* call) {
  if (RunInFlight* const run = call->place().run) return run->TakeReplyOf(call);
  const int64_t now_us = MonotonicUs();
  const bool has_words = executing_ == call;
  const int64_t duration_us = call->NoteDuration(
      now_us, has_words ? words_ : std::span<const std::string_view>(), calls_.ReplyBytes(call));
  if (CountsKeys(*server_) && call->command().name == "exec")
    ShareExecTime(server_, session_.db, replay_, duration_us);
  if (has_words) executing_ = nullptr;
  if (processing_) stamp_us_ = now_us;
  FinishRun(call);
}

void Pipeline::FinishRun(Call* call) {
  calls_.Finish(call);
  if (!processing_) wake_();
}

void Pipeline::Progress(const CallReply& reply) {
  if (!reply.direct()) return;
  output_.HoldUntil(reply.after());
  if (!processing_) wake_();
}

void Pipeline::Show(const Command& command) {
  std::string line = MonitorLine(session_, command, words_);
  // MONITOR shows EXEC after the commands that it runs.
  if (command.name != "exec") return ShowMonitors(*server_, line);
  exec_line_ = std::move(line);
}

// Shows EXEC once its commands have been shown.
void Pipeline::ShowExec() {
  if (!replay_.empty() || calls_.barrier() != nullptr) return;
  ShowMonitors(*server_, exec_line_);
  exec_line_.clear();
}

Call* Pipeline::Begin(const Command* command) {
  Call* const call = server_->calls.Take();
  call->Begin(server_, this, &session_, command, Replaying(), stamp_us_);
  calls_.Append(call, replay_.size() == 1);
  return call;
}

void Pipeline::ReplyError(std::string_view line) {
  session_.tracking.caching = false;
  Call* const call = Begin(nullptr);
  call->Error(line);
  calls_.Finish(call);
}

void Pipeline::RunOut() {
  closing_ = unheard_ = session_.reply_off = true;
  server_->pubsub.UnsubscribeAll(&session_);
  server_->monitors.erase(this);
}

void Pipeline::AbandonWait() {
  if (calls_.empty() || !calls_.oldest()->blocked() || Replaying()) return;
  closing_ = true;
  session_.blocked = false;
  session_.waits_for.reset();
  calls_.Abandon();
}

void Pipeline::RunQueued() {
  replay_.assign(std::make_move_iterator(session_.transaction.queue.begin()),
                 std::make_move_iterator(session_.transaction.queue.end()));
  session_.transaction = {};
  exec_broke_off_ = false;
  if (!replay_.empty()) output_.OpenArray();
}

// --- output ---

void Pipeline::Push(std::span<const std::string_view> words) {
  ReplyWriter writer(output_.pushes(), session_.resp);
  writer.Push(words.size());
  for (const std::string_view word : words) writer.Bulk(word);
  Pushed();
}

void Pipeline::PushLine(std::string_view line) {
  const User& user = *session_.user;
  if (user.has_database_rules() && !user.MayMonitor(DatabaseOfMonitorLine(line))) return;
  ReplyWriter(output_.pushes(), session_.resp).Simple(line);
  Pushed();
}

void Pipeline::PushEncoded(std::string_view message) {
  output_.pushes()->append(message);
  Pushed();
}

void Pipeline::Pushed() {
  if (calls_.empty()) output_.ReleasePushes();
  wake_();
}

void Pipeline::ReleasePushesIfBlocked() {
  if (calls_.empty() || !calls_.oldest()->blocked()) return;
  output_.ReleasePushes();
  wake_();
}

void Pipeline::Consume(size_t bytes) {
  output_.Consume(bytes);
  Consumed();
}

void Pipeline::Swap(std::string* empty) {
  output_.Swap(empty);
  Consumed();
}

// Less output may let the next command begin.
void Pipeline::Consumed() {
  session_.output_bytes = output_bytes();
  if (calls_.deferred().has_any()) return wake_();
  if (stalled_ && !blocked_ && calls_.barrier() == nullptr && !Full()) wake_();
}

}  // namespace cartwheel
