#include "server/execution/run_in_flight.h"

#include <algorithm>
#include <utility>

#include "commands/notification.h"
#include "io/time/clocks.h"
#include "server/execution/call_stats.h"
#include "server/execution/command.h"
#include "server/execution/cross_slot.h"
#include "server/execution/observers.h"
#include "server/execution/programs.h"

namespace cartwheel {
namespace {

constexpr std::string_view kArrayOfOne = "*1\r\n";

template <typename Buffer>
void ClearAndTrim(size_t kept_bytes, Buffer* buffer) {
  buffer->clear();
  if (buffer->capacity() * sizeof(buffer->front()) > kept_bytes) Buffer().swap(*buffer);
}

}  // namespace

void RunInFlight::Begin(Call* place, const ClientRun& run, const RunPlan::Setting& setting,
                        int64_t now_us) {
  server_ = &place->server();
  place_ = place;
  begun_us_ = now_us;
  passed_ = 0;
  is_watched_ = has_waited_ = false;
  Session& session = place->session();
  CopyWords(run);
  if (!run.queued.empty()) run_.queued = run.queued;
  RunPlan::Setting planned = setting;
  for (const CommandRun::Command& command : run.commands) {
    if (static_cast<size_t>(&command - run.commands.data()) == setting.first_waiting)
      planned.first_waiting = items_.size();
    if (session.tracking.on) {
      tracked_.resize(items_.size());
      tracked_.push_back(BeginTracking(server_, &session, run, command));
    }
    if (ClientRun::IsSpread(command)) {
      AddSpread(command);
    } else {
      run_.commands.push_back(command);
      items_.emplace_back();
    }
  }
  CHECK(items_.size() <= ClientRun::kMostParts);
  // Tracking may have raised R.
  run_.r = session.r;
  run_.w = session.w;
  run_.sites = session.sites;
  run_.connection = static_cast<uint32_t>(session.id);
  run_.layout_epoch = server_->node->cluster().whole_state().layouts.epoch;
  plan_.Make(planned, &run_);
  if (planned.first_waiting != SIZE_MAX) NoteWaitingKind(planned.first_waiting);
  server_->calls.NoteStarted(plan_.size());
}

// Most words lie in the input, which is copied in one piece.
void RunInFlight::CopyWords(const ClientRun& run) {
  const std::string_view input = run.input.substr(0, run.ends.back());
  const auto offset_of = [input](std::string_view word) {
    return reinterpret_cast<uintptr_t>(word.data()) - reinterpret_cast<uintptr_t>(input.data());
  };
  size_t size = input.size();
  for (const std::string_view word : run.words)
    size += offset_of(word) < input.size() ? 0 : word.size();
  bytes_.reserve(size);
  bytes_.append(input);
  run_.words = run.words;
  for (std::string_view& word : run_.words) {
    size_t offset = offset_of(word);
    if (offset >= input.size()) {
      offset = bytes_.size();
      bytes_.append(word);
    }
    word = {bytes_.data() + offset, word.size()};
  }
}

// Each key becomes an MGET of its own. Unlike GET, that takes a collection for nil.
void RunInFlight::AddSpread(const CommandRun::Command& whole) {
  spreads_.push_back({whole, items_.size(), whole.keys.count});
  const std::string_view name = run_.words[whole.first_word];
  for (size_t i = 1; i <= whole.keys.count; ++i) {
    const std::string_view key = run_.words[whole.first_word + i];
    CommandRun::Command& part = run_.commands.emplace_back(whole);
    if (i > 1) part.at = server_->node->keys().Place({whole.db, key});
    part.first_word = static_cast<uint32_t>(run_.words.size());
    part.words = 2;
    part.keys.count = 1;
    run_.words.push_back(name);
    run_.words.push_back(key);
    items_.push_back({.spread = static_cast<uint16_t>(spreads_.size())});
  }
}

void RunInFlight::SendWave() {
  CHECK(open_ == 0);
  is_held_ = awaited_ != 0 && !plan_.IsAtWaveZero();
  if (is_held_) {
    // The run that it waits for may have a deferred read, whose repeat has waited for this one.
    if (place_ != nullptr && server_->reads.deferred != 0) place_->owner().Wake();
    return;
  }
  const Layouts& layouts = server_->node->cluster().whole_state().layouts;
  const bool has_slots =
      layouts.epoch == run_.layout_epoch && layouts.closed != run_.commands[0].db;
  wave_ = has_slots ? plan_.NextWave(id_) : plan_.NextPartOfWave(id_);
  open_ = wave_.commands.size();
  if (!followers_.empty() && has_slots) LetFollow(false);
  server_->send_run(wave_);
}

// --- large reads ---

// Returns false if the step's answer counts.
bool RunInFlight::Defers(uint64_t id, uint64_t refused_bytes) {
  if (place_ == nullptr || !SentAs(id).Bound()) return false;
  const auto step = static_cast<uint16_t>(RunPool::StepOf(id));
  if (refused_bytes == 0 && !place_->owner().FollowsDeferred(place_, step)) return false;
  const size_t index = plan_[step].command;
  const size_t spread = items_[index].spread;
  const CommandRun::Command& command = run_.commands[index];
  ++deferred_;
  server_->calls.NoteAnswered();
  place_->owner().Defer(
      {.call = place_,
       .step = step,
       .command = static_cast<uint16_t>(spread != 0 ? spreads_[spread - 1].first : index),
       .is_joined = command.row->name == "mget" || command.Has(CommandRun::kTransaction),
       .bytes = refused_bytes,
       .largest = refused_bytes});
  return true;
}

void RunInFlight::Repeat(size_t step, ReplyBound bound) {
  --deferred_;
  server_->calls.NoteStarted();
  items_[plan_[step].command].is_repeated = true;
  CommandRun::Command command = SentAs(id_ + step);
  command.bound = items_[plan_[step].command].bound = bound;
  server_->send_run({id_ + step, &run_, {&command, 1}});
}

void RunInFlight::Refuse(size_t step, std::string_view line) {
  --deferred_;
  server_->calls.NoteStarted();
  std::string text;
  ReplyWriter(&text, Resp::k2).Error(line);
  Take({{.id = id_ + step}, text, MonotonicUs(), plan_[step].is_spare});
}

// --- answers ---

void RunInFlight::Deliver(const Replies::Reply& reply, std::string_view text, int64_t now_us) {
  if (reply.changed && !reply.is_from_home && run_.commands[0].Has(CommandRun::kWantsEvents))
    PublishDirectWrite({reply.id, 0, PutAnswer{}});
  Take({reply, text, now_us});
}

void RunInFlight::Deliver(Answer&& answer) {
  if (server_->reads.deferred != 0 && Defers(answer.id, RefusedBytes(answer))) return;
  if (std::holds_alternative<ReadAnswer>(answer.result)) return DeliverRead(std::move(answer));
  const RunPlan::Step step = plan_[RunPool::StepOf(answer.id)];
  const CommandRun::Command& command = run_.commands[step.command];
  Replies::Reply reply{.id = answer.id, .after = answer.after, .sloppy = answer.sloppy};
  if (const auto* const program = std::get_if<ProgramAnswer>(&answer.result)) {
    const ProgramOutcome& outcome = program->outcome;
    if (!step.is_spare)
      PublishEvents(server_, place_ != nullptr ? &place_->session() : nullptr, outcome.events);
    reply.hits = outcome.hits;
    reply.misses = outcome.misses;
    reply.changed = outcome.changed;
    reply.is_from_home = true;
    return Take({reply, outcome.reply, MonotonicUs(), false, outcome.ends});
  }
  const bool is_put = std::holds_alternative<PutAnswer>(answer.result);
  if (is_put || std::holds_alternative<DeleteAnswer>(answer.result)) {
    if (command.Has(CommandRun::kWantsEvents)) PublishDirectWrite(answer);
    reply.changed = ChangedSomething(answer);
    const std::string_view count = reply.changed ? ":1\r\n" : ":0\r\n";
    return Take({reply, is_put ? "+OK\r\n" : count, MonotonicUs()});
  }
  // A transaction or script would no longer be atomic.
  if (std::holds_alternative<Scattered>(answer.result) && place_ != nullptr && !step.is_spare &&
      command.keys.count > 1 && !command.Has(CommandRun::kTransaction) && !command.RunsScript()) {
    answer.id = AwaitScattered(*BeginCall(answer, command), run_.WordsOf(command));
    return server_->calls.Deliver(std::move(answer));
  }
  NoteCrossSlot(server_, command.db, answer);
  std::string line = FailureText(*server_, command.db, answer);
  if (command.Has(CommandRun::kTransaction) && line.starts_with("BUSY"))
    line.insert(0, "EXECABORT Transaction discarded because of: ");
  std::string text;
  ReplyWriter(&text, command.resp).Error(line);
  Take({reply, text, MonotonicUs(), true});
}

// The core has left it to this node to run the command on the object.
void RunInFlight::DeliverRead(Answer&& answer) {
  if (place_ == nullptr) return EndStep();
  const RunPlan::Step step = plan_[RunPool::StepOf(answer.id)];
  const CommandRun::Command& command = run_.commands[step.command];
  Object& object = std::get<ReadAnswer>(answer.result).object;
  const Item& item = items_[step.command];
  const ReplyBound bound = item.is_repeated ? item.bound : SentAs(answer.id).Bound();
  if (command.way == CommandRun::Way::kGet) {
    const Sibling* const newest = object.Newest(
        server_->node->keys().ViewOf(command.db, server_->now, command.Has(CommandRun::kImports)));
    const size_t bytes = newest != nullptr ? newest->size() : 0;
    const size_t number = item.spread;
    if (number != 0) {
      // The spares of an MGET would hold its whole reply once more.
      if (step.is_spare && bytes >= Bytes::kLarge) return EndStep();
      // A fallback sends a value whatever its size.
      if (bytes > bound.bytes() && Defers(answer.id, bytes)) return;
    }
    const bool may_resolve =
        object.siblings.size() > 1 && FindResolver(server_->node->cluster().state().resolvers,
                                                   {command.db, run_.KeyOf(command)}) != nullptr;
    // Calls would copy all strings of an MGET side by side.
    if (!object.elements && !may_resolve &&
        (newest != nullptr ? number != 0 || bytes <= CommandRun::kMostCommandBytes
                           : !command.Has(CommandRun::kWantsEvents))) {
      std::string text(command.row->name == "mget" ? kArrayOfOne : "");
      ReplyWriter writer(&text, command.resp);
      newest != nullptr ? writer.Bulk(newest->bytes) : writer.Null();
      Replies::Reply reply{.id = answer.id, .after = answer.after, .sloppy = answer.sloppy};
      ++(newest != nullptr ? reply.hits : reply.misses);
      object.siblings.clear();  // the caller keeps the answers until it has delivered all
      return Take({reply, text, MonotonicUs()});
    }
  }
  Call* const call = BeginCall(answer, command);
  answer.id = AwaitRead(*call, run_.WordsOf(command),
                        command.Has(CommandRun::kWantsEvents) && !step.is_spare);
  if (bound) call->scratch = WithBound(call->scratch, bound);
  server_->calls.Deliver(std::move(answer));
}

Call* RunInFlight::BeginCall(const Answer& answer, const CommandRun::Command& command) {
  Call* const call = server_->calls.Take();
  calls_.emplace_back(call, answer.id);
  call->BeginLike(*place_, &AsCommand(*command.row));
  call->place().run = this;
  call->counter = answer.sloppy ? 1 : 0;
  return call;
}

void RunInFlight::TakeReplyOf(Call* call) {
  const auto own = std::ranges::find(calls_, call, &std::pair<Call*, uint64_t>::first);
  const Replies::Reply reply{
      .id = own->second, .after = call->reply_buffer().after(), .sloppy = call->counter != 0};
  calls_.erase(own);
  const std::string text = std::move(*call->reply_buffer().text());
  server_->calls.Return(call);
  Take({reply, text, MonotonicUs()});
}

// No program reports the events of a plain SET or DEL.
void RunInFlight::PublishDirectWrite(const Answer& answer) const {
  const CommandRun::Command& command = run_.commands[plan_[RunPool::StepOf(answer.id)].command];
  const Key key{command.db, std::string(run_.KeyOf(command))};
  NoteAnswer(server_,
             command.way == CommandRun::Way::kPut
                 ? ExpectedEvent{key, "set", kNotifyString, command.words > 3}
                 : ExpectedEvent{key, "del", kNotifyGeneric},
             answer);
}

void RunInFlight::Take(const Result& result) {
  const Replies::Reply& reply = result.reply;
  if (server_->reads.deferred != 0 || result.text.starts_with(kRefusalMark)) [[unlikely]] {
    if (Defers(reply.id, RefusedBytes(result.text))) return;
  }
  const RunPlan::Step step = plan_[RunPool::StepOf(reply.id)];
  if (!step.is_spare) CountOutcome(server_, reply);
  if (place_ == nullptr) return EndStep();
  Item& item = items_[step.command];
  place_->reply_buffer().WaitFor(reply.after);
  if (reply.sloppy && !run_.commands[step.command].only_reads)
    place_->session().written.NoteSloppy();
  if (!tracked_.empty()) {
    const auto& tracked =
        tracked_[item.spread != 0 ? spreads_[item.spread - 1].first : step.command];
    if (tracked != nullptr && reply.sloppy) tracked->began = kBeforeAllChanges;
    if (tracked != nullptr && reply.is_from_home) tracked->NoteProgram();
  }
  if (step.is_spare) {
    // A transaction with an error among its replies would need their ends, too.
    const bool is_whole = result.ends.empty() || !result.text.starts_with('-');
    if (!result.has_failed && is_whole) item.spare = Keep(result.text);
    return EndStep();
  }
  item.has_failed = result.has_failed;
  if (result.has_failed && item.spare.bytes != 0) {
    item.reply = Keep(result.text);
    failed_reads_.push_back(step.command);
  } else {
    SetReply(step.command, result);
  }
  EndStep();
}

// --- replies ---

RunInFlight::Text RunInFlight::Keep(std::string_view text) {
  const Text kept{replies_.size(), text.size()};
  replies_.append(text);
  return kept;
}

[[gnu::always_inline]] inline void RunInFlight::SetReply(size_t index, const Result& result) {
  Item& item = items_[index];
  const CommandRun::Command& command = run_.commands[index];
  const int64_t duration_us = result.now_us - begun_us_;
  // Large replies gain nothing by leaving together, and must count as the client's output.
  has_waited_ = has_waited_ || result.text.size() >= CommandRun::kMostCommandBytes;
  if (item.spread != 0) return SetPart(index, result.text, duration_us);
  const bool passes = index == passed_ && (has_waited_ || items_.size() == 1);
  std::string* const out = passes ? place_->reply_buffer().text() : &replies_;
  const size_t begin = out->size();
  if (command.Has(CommandRun::kTransaction)) {
    FinishTransaction(server_, place_->session(), run_, command,
                      {result.text, result.ends, duration_us}, out);
  } else {
    NoteReplied(server_, place_->session(), run_, command, result.text, duration_us);
    out->append(result.text);
  }
  item.reply = {begin, out->size() - begin};
  item.may_pass = true;
  passed_ += passes ? 1 : 0;
}

void RunInFlight::SetPart(size_t index, std::string_view text, int64_t duration_us) {
  Item& item = items_[index];
  Spread& spread = spreads_[item.spread - 1];
  spread.bytes += text.size();
  if (text.size() >= CommandRun::kMostCommandBytes && text.starts_with(kArrayOfOne)) {
    spread.large.resize(spread.whole.keys.count);
    spread.large[index - spread.first] = text.substr(kArrayOfOne.size());
    text = kArrayOfOne;
  }
  item.reply = Keep(text);
  if (--spread.open == 0) JoinSpread(&spread, duration_us);
}

// The parts' replies become the elements of one array. If one is an error, only that stays.
void RunInFlight::JoinSpread(Spread* spread, int64_t duration_us) {
  const auto parts = std::span(items_).subspan(spread->first, spread->whole.keys.count);
  const auto failed = std::ranges::find_if(
      parts, [this](const Item& part) { return !ViewOf(part.reply).starts_with(kArrayOfOne); });
  const Text error = failed != parts.end() ? failed->reply : Text();
  for (Item& part : parts) {
    part.may_pass = true;
    part.reply = failed != parts.end() ? Text()
                                       : Text{part.reply.begin + kArrayOfOne.size(),
                                              part.reply.bytes - kArrayOfOne.size()};
  }
  if (failed != parts.end()) {
    parts[0].reply = error;
    parts[0].spread = 0;
    spread->large.clear();
  }
  const Command& row = AsCommand(*spread->whole.row);
  CountReplied(server_, row, ViewOf(error), duration_us);
  const uint64_t bytes = failed != parts.end() ? error.bytes
                                               : LengthLineBytes(parts.size()) + spread->bytes -
                                                     parts.size() * kArrayOfOne.size();
  if (IsNotable(*server_, duration_us, bytes)) {
    NoteNotable(server_, place_->session(), spread->whole.db, row, run_.WordsOf(spread->whole),
                duration_us, bytes);
  }
}

void RunInFlight::UseSpares() {
  const auto has_failed = [this](size_t index) { return items_[index].has_failed; };
  for (const size_t index : std::exchange(failed_reads_, {})) {
    const Item& item = items_[index];
    const std::string text(ViewOf(plan_.MayUseSpare(index, has_failed) ? item.spare : item.reply));
    SetReply(index, {{}, text, MonotonicUs()});
  }
}

[[gnu::always_inline]] inline void RunInFlight::EndStep() {
  server_->calls.NoteAnswered();
  if (--open_ == 0) {
    if (!failed_reads_.empty()) UseSpares();
    if (!plan_.HasNextWave()) return Finish();
    pool_->NoteDue(this);
  } else if (open_ == deferred_ && place_ != nullptr) {
    place_->owner().Wake();
  }
  if (has_waited_) {
    StopWaiting();
  } else if (!std::exchange(is_watched_, true)) {
    pool_->Watch(server_, this);
  }
}

// Passes on all elements, and leaves the items empty.
void RunInFlight::PassLarge(Spread* spread) {
  place_->Reply().Reserve(spread->bytes);
  std::string* const out = place_->reply_buffer().text();
  for (size_t i = 0; i < spread->large.size(); ++i) {
    out->append(ViewOf(std::exchange(items_[spread->first + i].reply, {})));
    out->append(std::exchange(spread->large[i], {}));
  }
}

// Passes on the replies that follow the earlier ones without a gap.
void RunInFlight::PassOn() {
  std::string* const out = place_->reply_buffer().text();
  Text joined;  // replies that have arrived in their order lie side by side
  for (; passed_ < items_.size() && items_[passed_].may_pass; ++passed_) {
    const Item& item = items_[passed_];
    const bool opens_array = item.spread != 0 && spreads_[item.spread - 1].first == passed_;
    if (!opens_array && item.reply.begin == joined.begin + joined.bytes) {
      joined.bytes += item.reply.bytes;
      continue;
    }
    out->append(ViewOf(std::exchange(joined, item.reply)));
    if (!opens_array) continue;
    Spread& spread = spreads_[item.spread - 1];
    place_->Reply().Array(spread.whole.keys.count);
    if (spread.large.empty()) continue;
    PassLarge(&spread);
    joined = {};
  }
  if (joined.bytes != 0) out->append(ViewOf(joined));
}

void RunInFlight::StopWaiting() {
  if (place_ == nullptr || (!is_watched_ && !has_waited_)) return;
  has_waited_ = true;
  PassOn();
  place_->owner().Progress(place_->reply_buffer());
}

void RunInFlight::Finish() {
  if (!followers_.empty()) LetFollow(true);
  if (place_ != nullptr) {
    PassOn();
    CHECK(passed_ == items_.size());
  }
  if (!tracked_.empty()) {
    std::unique_ptr<TrackedCall> all;
    for (std::unique_ptr<TrackedCall>& one : tracked_) {
      JoinReads(std::move(one), &all);
    }
    place_->set_tracked(std::move(all));
    tracked_.clear();
  }
  constexpr size_t kKeptBytes = 4 * CallReply::kKeptBytes;
  run_.Clear();
  items_.clear();
  spreads_.clear();
  ClearAndTrim(kKeptBytes, &replies_);
  ClearAndTrim(kKeptBytes, &bytes_);
  ClearAndTrim(kKeptBytes, &run_.words);
  Call* const place = std::exchange(place_, nullptr);
  pool_->Return(this);
  if (place != nullptr) place->owner().FinishRun(place);
}

void RunInFlight::Abandon() {
  place_ = nullptr;
  std::string().swap(replies_);
  for (Spread& spread : spreads_) spread.large.clear();
  tracked_.clear();
  failed_reads_.clear();
  size_t ended = std::exchange(deferred_, 0);
  server_->calls.NoteStarted(ended);
  for (const auto& [call, id] : std::exchange(calls_, {})) {
    call->Abandon();
    ++ended;
  }
  for (; ended > 0; --ended) EndStep();
}

}  // namespace cartwheel
