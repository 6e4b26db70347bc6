#include "cluster/strict/home/service.h"

#include <algorithm>
#include <utility>

#include "cluster/programs/in_place/batch_coding.h"
#include "cluster/programs/in_place/script_output.h"
#include "commands/collections/put_back.h"
#include "commands/key_options.h"
#include "commands/streams/stream_group.h"
#include "storage/shown.h"

namespace cartwheel::strict {

namespace {

bool ReplyText(LaneReceiver* receiver, std::string_view text) {
  LaneReply{.number = receiver->marks().call, .text = text}.AppendTo(receiver->replies());
  return true;
}

bool ReplyNumber(LaneReceiver* receiver, uint64_t number) {
  std::string text;
  PutVarint(&text, number);
  return ReplyText(receiver, text);
}

bool RefuseCall(LaneReceiver* receiver, ErrorCode code, std::string_view why) {
  LaneReply::OfError(receiver->marks().call, code, why).AppendTo(receiver->replies());
  return true;
}

}  // namespace

// Another replica most likely has the record, so the calls wait for a while.
bool Service::AwaitsMend() {
  return !copy_->holes().empty() && group_->voters().size() > 1 &&
         group_->now_us() < std::max(copy_->hole_us(), since_us_) + group_->TimeoutUs();
}

bool Service::IsOccupied() {
  return executor_.sliced() != nullptr || progress_->chore == Chore::kWipe || AwaitsMend();
}

ScriptKind Service::Busy() const {
  const int64_t threshold_ms = group_->context()->options.programs.busy_reply_threshold_ms;
  if (executor_.sliced() == nullptr || threshold_ms == 0 ||
      (group_->now_us() - sliced_us_) / 1000 < threshold_ms)
    return ScriptKind::kNone;
  return executor_.sliced()->script().kind;
}

void Service::BeginRound() {
  if (executor_.sliced() != nullptr) {
    CHECK(progress_->chore != Chore::kWipe);
    LaneReceiver& receiver = receivers_->at(sliced_.node);
    // A flush would make the call's writes dead.
    const bool is_flushed = executor_.view().flushed_before > progress_->flushed;
    if (NextOf(receiver) != sliced_ || receiver.Next().empty() || is_flushed) {
      CODE_PROBE(group_, "strict/sliced-call-dropped");
      executor_.DropSliced();
    } else if (executor_.sliced()->done() || !executor_.sliced()->kill_reason().empty()) {
      RunFirst(&receiver, receiver.Next());
    } else {
      long_calls_.AnnounceSlices(sliced_);
    }
  }
  if (executor_.sliced() != nullptr) return group_->TickSoon(executor_.step());
  chores_.Work(progress_);
  if (!IsOccupied()) {
    if (std::exchange(has_skipped_tickets_, false)) tickets_.TouchAll();
    if (retries_.NextDeadline() != INT64_MAX) {
      while (const auto key = retries_.TakeDue(group_->now_us())) tickets_.Touch(*key);
      group_->TickAt(retries_.NextDeadline());
    }
    ServeTickets();
  }
}

size_t Service::RunNext(LaneReceiver* receiver) {
  const std::string_view calls = receiver->Next();
  if (calls.empty()) return 0;
  const bool is_refused = Busy() != ScriptKind::kNone && receiver->node() != sliced_.node;
  if (IsOccupied() && !is_refused) return 0;
  const size_t written = executor_.writes()->size();
  const uint64_t first = receiver->marks().call;
  size_t count = !is_refused && LaneCall::IsCommand(calls) ? RunCommands(receiver, calls) : 0;
  if (count == 0) count = RunFirst(receiver, calls) ? 1 : 0;
  CHECK(receiver->marks().call == first + count);
  if (executor_.writes()->size() == written && !IsOccupied()) {
    tickets_.ForgetTouched();
  } else if (executor_.writes()->size() != written) {
    receiver->NoteWrite();
    ServeTickets();
  }
  return count;
}

size_t Service::RunCommands(LaneReceiver* receiver, std::string_view calls) {
  const Replica& replica = group_->context()->replica;
  run_.Clear();
  ends_.clear();
  for (Reader in(calls);
       ends_.size() < window_ && LaneCall::IsCommand(in.rest()) && ReadCommand(&in, &run_);) {
    CommandRun::Command& command = run_.commands.back();
    const std::string_view key = run_.KeyOf(command);
    const CommandRun::Command* const before = ends_.empty() ? nullptr : &command - 1;
    command.at = before != nullptr && run_.KeyOf(*before) == key
                     ? before->at
                     : copy_->records()->Locate(key).position;
    ends_.push_back(calls.size() - in.rest().size());
  }
  size_t index = 0;
  const size_t count = executor_.RunInPlace(run_, [&](ProgramOutcome* outcome) {
    const CommandRun::Command& command = run_.commands[index];
    const uint64_t number = receiver->marks().call + index++;
    const ReplyKind kind = receiver->KindOfDone(command.Has(CommandRun::kMayRepeat), *outcome);
    const bool has_changed = outcome->changed;
    if (!outcome->ends.empty() && FitsReply(*outcome)) outcome->ends.clear();
    command.RunsScript() ? Reply(receiver, kind, number, outcome)
                         : AppendOutcome(kind, number, *outcome, receiver->replies());
    return !(has_changed && tickets_.HasTouched()) && receiver->replies()->size() < Bytes::kLarge;
  });
  if (count > 0) receiver->Pass(count, ends_[count - 1]);
  std::vector<Stretch> cold;
  for (size_t i = 1; count == 0 && i < ends_.size() && replica.MayBeCold(); ++i) {
    const Position& at = run_.commands[i].at;
    if (replica.IsCold(at, Reach::kAll)) cold.push_back(Stretch::Of(at, Reach::kAll));
  }
  if (!cold.empty()) executor_.step().effects->memory_wanted.push_back({.cold = std::move(cold)});
  // A run that stops early is decoded again.
  window_ = tickets_.HasTouched() && count < ends_.size()
                ? 1
                : std::min(2 * window_, CommandRun::kMostCommands);
  return count;
}

bool Service::RunFirst(LaneReceiver* receiver, std::string_view calls) {
  const size_t written = executor_.writes()->size();
  Reader in(calls);
  Bytes command;
  run_.Clear();
  if (LaneCall::IsCommand(calls) && ReadCommand(&in, &run_))
    command = CallOf(run_, run_.commands[0]);
  const LaneCall call = LaneCall::IsCommand(calls) ? LaneCall{CallKind::kProgram, 0, 0, command}
                                                   : LaneCall::Read(&in);
  if (!Run(receiver, call)) return false;
  receiver->Pass(1, calls.size() - in.rest().size());
  if (executor_.writes()->size() != written) receiver->NoteWrite();
  return true;
}

bool Service::Run(LaneReceiver* receiver, const LaneCall& call) {
  const bool needs_keys = call.kind < CallKind::kCancel || call.kind > CallKind::kSync;
  if (needs_keys && executor_.sliced() != nullptr && NextOf(*receiver) != sliced_) {
    return call.kind != CallKind::kPutBack &&
           RefuseCall(receiver, ErrorCode::kBusy, BusyText(Busy()));
  }
  switch (call.kind) {
    case CallKind::kProgram:
    case CallKind::kWait: return RunProgram(receiver, call);
    case CallKind::kCancel:
      tickets_.Leave({receiver->node(), call.first});
      return ReplyText(receiver, {});
    case CallKind::kReset:
      tickets_.LeaveAll(receiver->node());
      LaneReply{ReplyKind::kReset, receiver->marks().call}.AppendTo(receiver->replies());
      return ReplyText(receiver, {});
    case CallKind::kSync: return ReplyText(receiver, {});
    case CallKind::kRead:
    case CallKind::kWatch:
    case CallKind::kRemove: return RunOnKey(receiver, call);
    case CallKind::kScan: return RunScan(receiver, call);
    case CallKind::kCount:
      return ReplyNumber(receiver,
                         group_->context()->replica.ValueCount(group_->db(), group_->slot()));
    case CallKind::kPutBack:
      if (executor_.RunNow(call.text, &outcome_) == Executor::Verdict::kDamaged)
        return RefuseDamaged(receiver);
      return ReplyText(receiver, {});
    case CallKind::kFlush:
      if (NodeContext* const context = group_->context();
          Has(context->state->level, Feature::kChanges))
        progress_->wiped = context->clock.TickAbove(progress_->wiped, executor_.step().now.wall_ms);
      chores_.Wipe(progress_);
      group_->common()->has_wiped = true;
      receiver->NoteWrite();
      return ReplyText(receiver, {});
  }
  return RefuseCall(receiver, ErrorCode::kInvalid, "the database's home does not know the call");
}

bool Service::RefuseDamaged(LaneReceiver* receiver) {
  CODE_PROBE(group_, "strict/call-meets-damage");
  if (copy_->holes().empty())
    return RefuseCall(receiver, ErrorCode::kIo,
                      "the keys of this command are unreadable, or too large together");
  return !AwaitsMend() && RefuseCall(receiver, ErrorCode::kDamaged,
                                     "a key is damaged, and no live replica has it: start the "
                                     "other replicas, or give the key up with DEL");
}

bool Service::RunProgram(LaneReceiver* receiver, const LaneCall& call) {
  using Verdict = Executor::Verdict;
  const uint64_t number = receiver->marks().call;
  ProgramCall program;
  if (!DecodeCall(call.text, &program))
    return RefuseCall(receiver, ErrorCode::kInvalid,
                      "the database's home does not know the command");
  if (call.text.size() >= Bytes::kLarge && receiver->source().Contains(call.text))
    program.source = receiver->source();
  program.may_wait = program.may_wait && call.kind == CallKind::kWait;
  const bool is_sliced = executor_.sliced() != nullptr;
  CHECK(!is_sliced || NextOf(*receiver) == sliced_);
  if (!is_sliced && long_calls_.IsHopeless(NextOf(*receiver))) {
    return RefuseCall(receiver, ErrorCode::kBusy,
                      "the database keeps losing its home during this command, and nothing is "
                      "written: divide the command, or raise replica-timeout");
  }
  if (!long_calls_.MayRun(NextOf(*receiver), program, call.text.size())) return false;
  switch (is_sliced ? executor_.TakeSliced(&outcome_)
                    : executor_.Run(program, call.text, true, &outcome_)) {
    case Verdict::kRan: break;
    case Verdict::kSliced:
      sliced_ = NextOf(*receiver);
      sliced_us_ = group_->now_us();
      long_calls_.OnSliced(sliced_);
      group_->TickSoon(executor_.step());
      return false;
    case Verdict::kScattered:
      LaneReply{ReplyKind::kScattered, number}.AppendTo(receiver->replies());
      return true;
    case Verdict::kDamaged: return RefuseDamaged(receiver);
    case Verdict::kFull:
      return RefuseCall(receiver, ErrorCode::kFull, "too few replicas have room");
  }
  if (call.kind != CallKind::kWait) {
    const bool may_repeat = !run_.commands.empty() && run_.commands[0].Has(CommandRun::kMayRepeat);
    Reply(receiver, receiver->KindOfDone(may_repeat, outcome_), number, &outcome_);
    return true;
  }
  outcome_.waiting ? LetWait(receiver, call, program)
                   : ReplyServed(receiver, call.first, call.text);
  return ReplyText(receiver, {});
}

bool Service::RunOnKey(LaneReceiver* receiver, const LaneCall& call) {
  Reader in(call.text);
  const KeyRef key =
      copy_->records()->Locate(call.kind == CallKind::kRemove ? in.Bytes() : call.text);
  StoredVersion version;
  if (!executor_.Load(key, &version, call.kind == CallKind::kRead)) return RefuseDamaged(receiver);
  UniteSiblings(&version.object, executor_.view());
  if (call.kind == CallKind::kWatch)
    return ReplyNumber(receiver, WatchedVersion(version.object, executor_.view().ForClients()));
  std::string object;
  if (call.kind == CallKind::kRead) {
    // The coordinator's clock may be behind.
    if (!IsAlive(version.object, executor_.view())) version.object.elements = {};
    DropDeadBytes(&version.object, executor_.view());
    if (!RunInterruptible([&] { EncodeObject(version.object, &object); }))
      return RefuseDamaged(receiver);
  } else if (const auto seen = DecodeContext(in.rest());
             seen && seen->Covers(version.object.context)) {
    executor_.Overwrite(key, std::move(version), {});
    tickets_.Touch(key.bytes);
  }
  return ReplyText(receiver, object);
}

bool Service::RunScan(LaneReceiver* receiver, const LaneCall& call) {
  const std::optional<KeyPage> page =
      executor_.List(call.first, static_cast<uint32_t>(call.second), executor_.step().now);
  if (!page) return RefuseDamaged(receiver);
  std::string text;
  PutVarint(&text, page->next);
  for (const auto& [key, type] : page->keys) {
    text.push_back(static_cast<char>(type));
    PutBytes(&text, key);
  }
  return ReplyText(receiver, text);
}

void Service::Reply(LaneReceiver* receiver, ReplyKind kind, uint64_t number,
                    ProgramOutcome* outcome) {
  AppendOutcome(kind, number, *outcome, receiver->replies());
  if (outcome->changed || !outcome->messages.empty()) receiver->NoteWrite();
  if (!outcome->messages.empty() && !outcome->ends.empty()) receiver->NoteMessages();
  LogScripts(executor_.step(), outcome);
  for (ScriptMessage& message : outcome->messages) messages_.push_back(std::move(message));
  outcome->Clear();
}

// --- waiting clients ---

void Service::LetWait(LaneReceiver* receiver, const LaneCall& call, const ProgramCall& program) {
  Waiting& waiting = *outcome_.waiting;
  const uint64_t since =
      call.second != 0 ? call.second
                       : group_->context()->replica.TimeAbove(0, executor_.step().now.wall_ms);
  const Bytes again = CallAfterWait(program, waiting);
  LaneReply{.kind = ReplyKind::kWaits,
            .number = call.first,
            .text = again,
            .since = since,
            .timeout_ms = static_cast<uint64_t>(waiting.timeout_ms)}
      .AppendTo(receiver->replies());
  const std::string_view group =
      waiting.type == KeyType::kStream ? GroupNamedIn(program.commands[0].words) : "";
  const std::string_view claim =
      waiting.retry_ms != 0 ? ClaimNamedIn(program.commands[0].words).value_or("") : "";
  RetryLater(waiting);
  tickets_.Enter({receiver->node(), call.first},
                 {since, again, waiting.type, std::move(waiting.keys), std::string(group),
                  std::string(claim)});
}

void Service::RetryLater(const Waiting& waiting) {
  if (waiting.retry_ms == 0) return;
  const int64_t due_us = group_->now_us() + int64_t{waiting.retry_ms} * 1000;
  for (const Key& key : waiting.keys) retries_.Set(key.bytes, due_us);
  group_->TickAt(due_us);
}

void Service::ReplyServed(LaneReceiver* receiver, uint64_t ticket, std::string_view call) {
  if (outcome_.changed && TakesElementsAway(call))
    receiver->AddPutBack(CallThatPutsBack(call, outcome_.reply));
  Reply(receiver, ReplyKind::kServed, ticket, &outcome_);
}

void Service::ServeTickets() {
  if (!tickets_.HasTouched() || IsOccupied()) return;
  tickets_.Serve([this](const TicketId& id, const Bytes& call) {
    const bool has_run = executor_.RunNow(call, &outcome_) == Executor::Verdict::kRan;
    has_skipped_tickets_ = has_skipped_tickets_ || !has_run;
    if (has_run && outcome_.waiting) RetryLater(*outcome_.waiting);
    if (!has_run || outcome_.waiting) return false;
    ReplyServed(&receivers_->at(id.node), id.number, call);
    return true;
  });
}

void Service::Reset(LaneReceiver* receiver) {
  if (tickets_.LeaveAll(receiver->node()))
    LaneReply{ReplyKind::kReset, receiver->marks().call}.AppendTo(receiver->replies());
}

void Service::Close(LaneReceiver* receiver, uint64_t next_run) {
  tickets_.LeaveAll(receiver->node());
  const std::vector<Bytes> put_backs = receiver->Close(next_run);
  for (const Bytes& call : put_backs) executor_.RunNow(call, &outcome_);
  group_->context()->counters.pops_put_back += put_backs.size();
  if (!put_backs.empty()) ServeTickets();
}

}  // namespace cartwheel::strict
