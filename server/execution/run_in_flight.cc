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
constexpr std::string_view kTooLarge = "-ERR the values of this command are too large together\r\n";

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
  for (const CommandRun::Command& command : run.commands) {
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
  run_.layout_epoch = server_->node->whole_state().layouts.epoch;
  plan_.Make(setting, &run_);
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
// MGetBound knows the parts by their shared name.
void RunInFlight::AddSpread(const CommandRun::Command& whole) {
  spreads_.push_back({whole, items_.size(), whole.keys.count});
  const std::string_view name = run_.words[whole.first_word];
  for (size_t i = 1; i <= whole.keys.count; ++i) {
    const std::string_view key = run_.words[whole.first_word + i];
    CommandRun::Command& part = run_.commands.emplace_back(whole);
    if (i > 1) part.at = server_->node->Place({whole.db, key});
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
  const SentRun wave = plan_.NextWave(id_);
  open_ = wave.commands.size();
  server_->send_run(wave);
}

// --- answers ---

void RunInFlight::Deliver(const Replies::Reply& reply, std::string_view text, int64_t now_us) {
  if (reply.changed && !reply.is_from_home && run_.commands[0].Has(CommandRun::kWantsEvents))
    PublishDirectWrite({reply.id, 0, PutAnswer{}});
  Take({reply, text, now_us});
}

void RunInFlight::Deliver(Answer&& answer) {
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
  if (command.way == CommandRun::Way::kGet) {
    const Sibling* const newest = object.Newest(server_->node->ViewOf(command.db, server_->now));
    const size_t bytes = newest != nullptr ? newest->size() : 0;
    const size_t number = items_[step.command].spread;
    if (number != 0) {
      Spread& spread = spreads_[number - 1];
      // The spares of an MGET would hold its whole reply once more.
      if (step.is_spare && bytes >= Bytes::kLarge) return EndStep();
      if (!step.is_spare) spread.read_bytes += bytes;
      if (spread.is_too_large()) return Take({{.id = answer.id}, kTooLarge, MonotonicUs()});
    }
    // Calls would copy all strings of an MGET side by side.
    if (!object.elements &&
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
  Call* const call = server_->calls.Take();
  calls_.emplace_back(call, answer.id);
  call->BeginLike(*place_, &AsCommand(*command.row));
  call->place().run = this;
  call->counter = answer.sloppy ? 1 : 0;
  answer.id = AwaitRead(*call, run_.WordsOf(command),
                        command.Has(CommandRun::kWantsEvents) && !step.is_spare);
  server_->calls.Deliver(std::move(answer));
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
  const RunPlan::Step step = plan_[RunPool::StepOf(reply.id)];
  if (!step.is_spare) CountOutcome(server_, reply);
  if (place_ == nullptr) return EndStep();
  Item& item = items_[step.command];
  place_->reply_buffer().WaitFor(reply.after);
  if (reply.sloppy && !run_.commands[step.command].only_reads)
    place_->session().unsynced.NoteSloppy();
  if (!tracked_.empty()) {
    const auto& tracked =
        tracked_[item.spread != 0 ? spreads_[item.spread - 1].first : step.command];
    if (tracked != nullptr && reply.sloppy) tracked->began = kBeforeAllChanges;
    if (tracked != nullptr && reply.is_from_home)
      tracked->NoteProgram(reply.hits + reply.misses > 0);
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
    NoteReplied(server_, place_->session(), AsCommand(*command.row), run_.WordsOf(command),
                result.text, duration_us);
    out->append(result.text);
  }
  item.reply = {begin, out->size() - begin};
  item.may_pass = true;
  passed_ += passes ? 1 : 0;
}

void RunInFlight::SetPart(size_t index, std::string_view text, int64_t duration_us) {
  Item& item = items_[index];
  Spread& spread = spreads_[item.spread - 1];
  // The core may refuse a part before the others have their answers.
  spread.bytes += text == kTooLarge ? kMostMovedBytes + 1 : text.size();
  if (spread.is_too_large()) {
    spread.large.clear();
    text = kTooLarge;
  } else if (text.size() >= CommandRun::kMostCommandBytes && text.starts_with(kArrayOfOne)) {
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
  NoteReplied(server_, place_->session(), AsCommand(*spread->whole.row),
              run_.WordsOf(spread->whole), ViewOf(error), duration_us);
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
  if (place_ != nullptr) {
    PassOn();
    CHECK(passed_ == items_.size());
  }
  if (!tracked_.empty()) {
    std::unique_ptr<TrackedCall> all;
    for (std::unique_ptr<TrackedCall>& one : tracked_) {
      if (one != nullptr && one->has_read) JoinReads(std::move(one), &all);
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
  for (const auto& [call, id] : std::exchange(calls_, {})) {
    call->Abandon();
    EndStep();
  }
}

RunInFlight* RunPool::Take() {
  if (free_.empty()) {
    const uint64_t id = (uint64_t{1} << kTagShift) + runs_.size() * kIdsOfRun;
    return runs_.emplace_back(std::make_unique<RunInFlight>(this, id)).get();
  }
  RunInFlight* const run = free_.back();
  free_.pop_back();
  return run;
}

void RunPool::Deliver(const Replies& replies) {
  const int64_t now_us = MonotonicUs();
  std::string_view bytes = replies.bytes;
  for (const Replies::Reply& reply : replies.list) {
    RunOf(reply.id).Deliver(reply, bytes.substr(0, reply.bytes), now_us);
    bytes.remove_prefix(reply.bytes);
  }
}

void RunPool::SendDueWaves() {
  for (RunInFlight* const run : due_) run->SendWave();
  due_.clear();
}

// A run's commands have several homes, which answer in different turns. Writing each part to the
// client would cost both sides a system call.
void RunPool::Watch(Server* server, RunInFlight* run) {
  constexpr int64_t kWaitUs = 10'000;
  watched_.push_back(run);
  if (watched_.size() > 1) return;
  server->timers.Add(server->now.mono_us + kWaitUs, [this] {
    for (RunInFlight* const watched : std::exchange(watched_, {})) watched->StopWaiting();
  });
}

}  // namespace cartwheel
