#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "base/check.h"
#include "commands/program_call.h"
#include "io/time/clocks.h"
#include "server/execution/call_stats.h"
#include "server/execution/command.h"
#include "server/execution/cross_slot.h"
#include "server/execution/replies.h"

namespace cartwheel {
namespace {

// When the pool reuses a call, the call keeps room for this many answers.
constexpr size_t kKeptAnswers = 16;

// CLIENT NO-TOUCH.
void CountAsNoUse(AnyOperation* operation) {
  if (auto* read = std::get_if<ReadOperation>(operation)) read->peeks = true;
  auto* const program = std::get_if<ProgramOperation>(operation);
  if (program == nullptr) return;
  program->call = WithNoTouch(program->call);
  for (auto& [key, call] : program->others) call = WithNoTouch(call);
}

// False if the command itself is at fault.
bool IsFailureOfRing(const Answer& answer) {
  const auto* const status = std::get_if<Status>(&answer.result);
  if (status == nullptr) return !std::holds_alternative<Scattered>(answer.result);
  return status->code != ErrorCode::kInvalid && status->code != ErrorCode::kCollection &&
         status->code != ErrorCode::kBadContext;
}

}  // namespace

void Call::Start(AnyOperation&& operation, Continuation then) {
  CHECK(joined_ == nullptr);
  if (outstanding_ == 0) BeginGroup();
  then_.push_back(then);
  ++outstanding_;
  Submit(std::move(operation));
}

Bytes Call::ValueAt(size_t index) const { return owner_->source().Keep(arg(index)); }

uint64_t Call::Await(Continuation then) {
  CHECK(joined_ == nullptr);
  if (outstanding_ == 0) BeginGroup();
  then_.push_back(then);
  ++outstanding_;
  server_->calls.NoteStarted();
  return uint64_t{pool_index_} << 32 | next_index_++;
}

void Call::Join(AnyOperation operation, Joined done) {
  if (joined_ == nullptr) {  // the first of a group
    CHECK(outstanding_ == 0);
    BeginGroup();
    answers_.clear();
    joined_bytes_ = 0;
    joined_ = done;
  }
  answers_.emplace_back();
  ++outstanding_;
  to_submit_.push_back(std::move(operation));
  SubmitNext();
}

// Operation indexes restart at 0 once all earlier operations are answered.
void Call::BeginGroup() {
  then_.clear();
  events_.clear();
  next_index_ = 0;
}

// A read loads this node's copy at once, long before its answer counts. So after some large values,
// further operations wait for all answers. A bound tells how large a peer's copy may be, too.
void Call::SubmitNext() {
  if (to_submit_.empty()) return;
  const size_t most_bytes = server_->reads.MostReservedBytes();
  const size_t most =
      bounded_.is_on ? std::clamp<size_t>(most_bytes / bounded_.bound.bytes(), 1, kMostUnderWay)
                     : kMostUnderWay;
  while (!to_submit_.empty()) {
    const size_t under_way = outstanding_ - to_submit_.size();
    if (under_way == 0) loaded_bytes_ = 0;
    if (under_way >= most || loaded_bytes_ > most_bytes) return;
    AnyOperation next = std::move(to_submit_.front());
    to_submit_.pop_front();
    const uint64_t before = Server::EverAllocatedBytes();
    Submit(std::move(next));
    const uint64_t allocated = Server::EverAllocatedBytes() - before;
    if (allocated >= Bytes::kLarge) loaded_bytes_ += allocated;
  }
}

void Call::KeepJoined(Answer&& answer) {
  if (auto* read = std::get_if<ReadAnswer>(&answer.result)) {
    if (heads_only_) {
      // Build a new object: an assignment would keep the memory of the values.
      Object heads = WithoutBytes(read->object);
      // LiveVersion tells the versions of a number apart by their values.
      for (size_t i = 0; i < heads.siblings.size(); ++i) {
        if (heads.siblings[i].IsCounted()) heads.siblings[i].bytes = read->object.siblings[i].bytes;
      }
      if (HasCollection(read->object)) heads.elements = std::move(read->object.elements);
      read =
          &answer.result.emplace<ReadAnswer>(ReadAnswer{std::move(heads), {}, {}, read->watched});
    }
    const Object& object = read->object;
    joined_bytes_ += IsChunked(object) ? object.siblings.front().size() : ByteSize(object);
    if (joined_bytes_ > kMostMovedBytes) return RefuseJoined();
  }
  const size_t index = answer.id;
  answers_[index] = std::move(answer);
}

// Frees the values, and starts no more reads.
void Call::RefuseJoined() {
  outstanding_ -= to_submit_.size();
  to_submit_.clear();
  const Status refusal{ErrorCode::kInvalid, "the values of this command are too large together"};
  for (Answer& answer : answers_) {
    if (std::holds_alternative<ReadAnswer>(answer.result)) answer.result = refusal;
  }
}

void Call::Submit(AnyOperation&& operation) {
  if (bounded_.is_on || place_.run != nullptr) ApplyBound(&operation);
  if (no_touch_ && command_->name != "touch") CountAsNoUse(&operation);
  // A call that outlives its client has no session any more.
  if (auto* const program = std::get_if<ProgramOperation>(&operation);
      program != nullptr && owner_ != nullptr && session_ != nullptr)
    program->connection = static_cast<uint32_t>(session_->id);
  server_->calls.NoteStarted();
  if (KeyspaceEventsWanted(*server_)) {
    events_.resize(next_index_);
    events_.push_back(EventOf(*command_, operation));
  }
  server_->submit(
      ClientOp{uint64_t{pool_index_} << 32 | next_index_++, std::move(operation), sites_});
}

void Call::Deliver(Answer&& answer) {
  CHECK(outstanding_ > 0 && !in_handler_);
  answer.id &= UINT32_MAX;
  reply_.WaitFor(answer.after);
  --outstanding_;
  if (blocked_) NoteUnblocked(&answer);
  const bool has_changed = ChangedSomething(answer);
  if (has_changed) ++server_->counters.changes;
  if (answer.id < events_.size()) NoteAnswer(server_, events_[answer.id], answer);
  if (const auto* read = std::get_if<ReadAnswer>(&answer.result)) {
    read_bytes_ = std::max(read_bytes_, ByteSize(read->object));
  }
  if (bounded_.is_on && owner_ == nullptr) {
    outstanding_ -= to_submit_.size();
    to_submit_.clear();
  }
  SubmitNext();             // even if the client is gone: an MSET must not stay half done
  if (owner_ == nullptr) {  // nobody waits for the reply any more
    if (state != nullptr && state->OutlivesClient()) then_[answer.id](*this, answer);
    if (outstanding_ == 0) server_->calls.Return(this);
    return;
  }
  if (bounded_.is_on && Drops(answer)) {
    if (outstanding_ == 0) End();
    return;
  }
  if (answer.sloppy && (command_->flags & kReadonly) == 0) session_->written.NoteSloppy();
  if (tracked_ != nullptr) Tracking::NoteAnswer(*command_, answer, has_changed, tracked_.get());
  if (joined_ != nullptr) {
    KeepJoined(std::move(answer));
    if (outstanding_ == 0) std::exchange(joined_, nullptr)(*this);
  } else {
    const Continuation then = then_[answer.id];
    then(*this, answer);
  }
  if (outstanding_ == 0) {
    End();
  } else {
    owner_->Progress(reply_);
  }
}

void Call::NoteBlocked(uint64_t id) {
  blocked_ = true;
  blocked_from_us_ = MonotonicUs();
  if (owner_ == nullptr) return EndWait(WaitEnd::kGone);
  session_->blocked = true;
  session_->waits_for = id;
  owner_->Wake();      // keep reading, to notice a disconnect
  CheckRightToWait();  // the rules may have changed during the first try
}

// A command that may wait has its program in `scratch` (server/execution/programs.cc).
void Call::CheckRightToWait() {
  if (session_->user->has_all_rights() || !denial_.empty()) return;
  ProgramCall program;
  CHECK(DecodeCall(scratch, &program));
  denial_ = server_->denials.DenyCommand(*session_, *command_, program.commands[0].words);
  if (!denial_.empty()) EndWait(WaitEnd::kUnblocked);
}

void Call::Abandon() {
  owner_ = nullptr;
  if ((command_->flags & kBlocking) != 0) EndWait(WaitEnd::kGone);
}

// Makes the core answer the operation that waits for keys.
void Call::EndWait(WaitEnd how) {
  server_->submit(ClientOp{kNobody, EndWaitOperation{uint64_t{pool_index_} << 32, how}});
}

// The wait does not count towards the command's duration.
void Call::NoteUnblocked(Answer* answer) {
  if (!denial_.empty()) {
    // A pop that was under way may have taken an element. Only this reply has that element.
    auto* const ended = std::get_if<ProgramAnswer>(&answer->result);
    const bool pops = (command_->flags & kWrite) != 0;
    if (ended != nullptr && (!pops || ended->outcome.reply.starts_with("-UNBLOCKED")))
      ended->outcome.reply = fmt::format("-{}\r\n", denial_);
    denial_.clear();
  }
  blocked_ = false;
  begun_us_ += MonotonicUs() - blocked_from_us_;
  if (owner_ == nullptr) return;
  session_->blocked = false;
  session_->waits_for.reset();
}

void Call::Later(int64_t delay_us, Joined then, bool works) {
  ++outstanding_;
  const int64_t from_us = MonotonicUs();
  server_->timers.Add(server_->now.mono_us + delay_us, [this, then, from_us, works] {
    if (!works) begun_us_ += MonotonicUs() - from_us;
    --outstanding_;
    if (owner_ == nullptr) {  // nobody waits for the reply any more
      if (outstanding_ == 0) server_->calls.Return(this);
      return;
    }
    then(*this);
    if (outstanding_ == 0) End();
  });
}

void Call::KeepForStats(std::span<const std::string_view> words) {
  kept_words_.Keep(*server_, *command_, words);
}

int64_t Call::NoteDuration(int64_t now_us, std::span<const std::string_view> words,
                           uint64_t reply_bytes) {
  const int64_t duration_us = now_us - begun_us_;
  NoteFinished(server_,
               {.command = command_,
                .session = session_,
                .db = db_,
                .duration_us = duration_us,
                .request_bytes = words.empty() ? kept_words_.request_bytes : RequestBytes(words),
                .reply_bytes = reply_bytes,
                .words = words,
                .kept = &kept_words_},
               failed_);
  return duration_us;
}

void Call::Error(std::string_view line) {
  if ((bounded_.is_on || place_.run != nullptr) && TakesRefusal(line)) return;
  failed_ = true;
  if (place_.run == nullptr) NoteError(server_, line);  // a run counts its replies itself
  Reply().Error(line);
}

void Call::NoteRingFailed() {
  if (replayed_ && MayWrite(*command_)) owner_->BreakOffExec();
}

std::string FailureText(const Server& server, uint32_t db, const Answer& answer) {
  if (const auto* quorum = std::get_if<NoQuorum>(&answer.result)) {
    if (quorum->which == kOfMajority) {
      return "NOQUORUM this node reaches no majority of the strict database's replicas, and "
             "nothing is written: `cartwheelctl status` says what to do";
    }
    if (quorum->which == kOfLayout) {
      server.node->Tell(QuorumMissed{db});
      return "NOQUORUM DYN.LAYOUT has closed the database, and nothing is written: it opens when "
             "this node reaches most members";
    }
    if (quorum->which == kOfHomeSite) {
      server.node->Tell(QuorumMissed{db});
      return "NOQUORUM the database's home site is silent or moving, and nothing is written: see "
             "DYN.SITES";
    }
    if (quorum->which == kOfSites || quorum->which == kOfReachedSites) {
      return fmt::format(
          "NOQUORUM SITES={} needed, {} answered ({})", quorum->needed, quorum->answered,
          quorum->which == kOfSites ? "the write has taken effect here" : "nothing is written");
    }
    server.node->Tell(QuorumMissed{db});
    // If a program misses its read quorum, it has written nothing.
    const char* const doubt = quorum->which == 'W' ? " (the write may still take effect)" : "";
    return fmt::format("NOQUORUM {}={} needed, {} answered{}", quorum->which, quorum->needed,
                       quorum->answered, doubt);
  }
  if (std::holds_alternative<Loading>(answer.result)) {
    return WaitsForRing(*server.node);
  }
  if (std::holds_alternative<Unknown>(answer.result)) {
    server.node->Tell(QuorumMissed{db});
    return "NOQUORUM the key's home did not answer (the write may still take effect)";
  }
  if (std::holds_alternative<Scattered>(answer.result)) {
    if (server.node->cluster().state().settings.keys.together.Contains(db)) {
      return "CROSSSLOT Keys in request don't hash to the same slot; use only one database";
    }
    return "CROSSSLOT Keys in request don't hash to the same slot; use a hash tag, a database that "
           "stays together, or a ring with `redis-mode standalone`";
  }
  const auto* status = std::get_if<Status>(&answer.result);
  CHECK(status != nullptr);  // an answer of another operation's type is our bug
  switch (status->code) {
    case ErrorCode::kTooMany: return "TOOMANYSIBLINGS " + status->message;
    case ErrorCode::kCollection: return "WRONGTYPE " + status->message;
    case ErrorCode::kBusy: return "BUSY " + status->message;
    case ErrorCode::kBadContext: return "BADCONTEXT " + status->message;
    case ErrorCode::kFull:
      if (server.options.engine == EngineKind::kMemory) return std::string(NoRoomError(true));
      return std::string(NoRoomError(false)) + ": " + status->message;
    case ErrorCode::kInvalid:
    case ErrorCode::kCorrupt:
    case ErrorCode::kDamaged:
    case ErrorCode::kIo:
    case ErrorCode::kCollision: break;
  }
  return "ERR " + status->message;
}

void Call::ReplyFailure(const Answer& answer) {
  if (IsFailureOfRing(answer)) NoteRingFailed();
  NoteCrossSlot(server_, db(), answer);
  Error(FailureText(*server_, db(), answer));
}

void Call::Reset() {
  counter = 0;
  scratch.clear();
  state.reset();
  tracked_.reset();
  server_ = nullptr;
  session_ = nullptr;
  owner_ = nullptr;
  command_ = nullptr;
  args_ = {};
  next_index_ = 0;
  outstanding_ = 0;
  then_.clear();
  events_.clear();
  if (!to_submit_.empty()) to_submit_.clear();
  heads_only_ = false;
  joined_bytes_ = 0;
  read_bytes_ = 0;
  if (bounded_.is_on) {
    bounded_ = {};
    // A string keeps its capacity when it is assigned an empty one.
    if (bounded_.words.capacity() > CallReply::kKeptBytes) bounded_.words.shrink_to_fit();
  }
  joined_ = nullptr;
  answers_.clear();
  if (answers_.capacity() > kKeptAnswers) answers_.shrink_to_fit();
  if (scratch.capacity() > CallReply::kKeptBytes) scratch.shrink_to_fit();
  failed_ = false;
  replayed_ = false;
  blocked_ = false;
  kept_words_.Clear();
  reply_.Reset();
  place_.Reset();
}

}  // namespace cartwheel
