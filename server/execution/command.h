// Call: one execution of a command. Handlers are free functions over a Call. They decode arguments,
// start operations of the core and write the reply. They never wait, touch sockets or keep a Call.
// See server/pipeline/pipeline.h for how a connection orders calls. The loop's thread only.
//
//   void GetCommand(Call& call) {
//     call.Start(ReadOperation{call.KeyAt(1), call.r()}, [](Call& c, Answer& answer) {
//       if (ReadAnswer* read = c.Expect<ReadAnswer>(answer)) { ... c.Reply().Bulk(...); }
//     });
//   }
#pragma once

#include <absl/container/inlined_vector.h>

#include <cstdint>
#include <deque>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/check.h"
#include "cluster/api/client_op.h"
#include "protocol/reply_writer.h"
#include "server/execution/call_owner.h"
#include "server/execution/call_reply.h"
#include "server/execution/call_stats.h"
#include "server/execution/keyspace_events.h"
#include "server/execution/queue_place.h"
#include "server/execution/server.h"
#include "server/session/session.h"
#include "server/table/command_table.h"

namespace cartwheel {

// Base class for the state that a handler keeps for its continuations.
struct CallState {
  virtual ~CallState() = default;
  // If true, the continuations of Start also run when the call is abandoned. They must then write
  // no reply, and use neither the session nor the owner.
  virtual bool OutlivesClient() const { return false; }
};

// Answer::id is the operation's index within the call: 0, 1, 2 ... in the order of Start.
using Continuation = void (*)(Call& call, Answer& answer);
using Joined = void (*)(Call& call);

// The error line of a failed operation: -NOQUORUM, -LOADING, -TOOMANYSIBLINGS ... It also tells
// the node of a refusal, for DYN.HEALTH.
std::string FailureText(const Server& server, uint32_t db, const Answer& answer);

// Whether the command may run a second time, because it only reads keys.
inline bool MayBeRepeated(const CommandRow& row) {
  return (row.flags & (kReadonly | kBlocking | kRunsScript | kBarrier)) == kReadonly &&
         row.keys[0].first != 0;
}

// The size that the answer names if it is a refusal (commands/reply_bound.h), or else 0.
inline uint64_t RefusedBytes(const Answer& answer) {
  const auto* const program = std::get_if<ProgramAnswer>(&answer.result);
  return program != nullptr ? RefusedBytes(program->outcome.reply) : 0;
}

// A call is finished when its handler or a continuation returns, and no operation is outstanding.
// By then the handler must have written the whole reply. The connection's later replies wait for
// it. Answers arrive after the handler has returned, in any order.
class Call {
 public:
  // --- the request; the views are valid only until the handler returns ---
  std::span<const std::string_view> args() const { return args_; }
  std::string_view arg(size_t index) const {
    CHECK(index < args_.size());
    return args_[index];
  }
  size_t arg_count() const { return args_.size(); }
  const Command& command() const { return *command_; }
  bool HasCommandWith(CommandFlag flag) const {
    return command_ != nullptr && (command_->flags & flag) != 0;
  }
  uint32_t db() const { return db_; }  // the one selected when the call began
  Key KeyAt(size_t index) const { return Key{db_, std::string(arg(index))}; }
  // An argument that becomes a value. A large one shares the connection's buffer.
  Bytes ValueAt(size_t index) const;
  std::string CopyOf(size_t index) const { return std::string(arg(index)); }

  Session& session() const { return *session_; }
  Server& server() const { return *server_; }
  const Now& now() const { return server_->now; }
  CallOwner& owner() const { return *owner_; }
  bool is_abandoned() const { return owner_ == nullptr; }
  // Whether EXEC runs this call. Such a call must not wait for other clients.
  bool in_transaction() const { return replayed_; }
  // Whether its programs note keyspace events. NOLOOP learns from them which keys were written.
  bool wants_events() const {
    return KeyspaceEventsWanted(*server_) || session_->tracking.mode.no_loop;
  }
  // Whether the homes of its scripts must report the keys that those read.
  bool tracks_scripts() const { return tracked_ != nullptr && tracked_->asks_for_reads; }
  bool imports() const { return !session_->import.empty(); }
  // The times by which this call judges the keys of a database.
  View ViewOf(uint32_t db) const {
    return server_->node->keys().ViewOf(db, now(), !is_abandoned() && imports());
  }
  // The quorums that DYN.QUORUM set for this connection. 0 means the default.
  uint8_t r() const { return bounded_.words.empty() ? session_->r : bounded_.r; }
  uint8_t w() const { return session_->w; }
  // The call's next writes are answered when so many sites have them.
  void set_sites(uint8_t sites) { sites_ = sites; }
  uint8_t sites() const { return sites_; }

  // --- operations of the core ---
  void Start(AnyOperation&& operation, Continuation then);
  // Keeps the answer in answers()[index]. Runs `done` once, when no operation is outstanding. Do
  // not mix Join with Start. At most kMostUnderWay operations run at a time, and kMostMovedBytes
  // limits the total size of their values.
  void Join(AnyOperation operation, Joined done);
  // As Join, for reads whose values are not needed.
  void JoinHead(ReadOperation operation, Joined done) {
    heads_only_ = true;
    Join(std::move(operation), done);
  }
  // As Start, for work outside the core. Returns the id that the answer must carry.
  uint64_t Await(Continuation then);
  std::vector<Answer>& answers() { return answers_; }
  size_t joined_bytes() const { return joined_bytes_; }
  size_t outstanding() const { return outstanding_; }

  // Runs `then` after the delay. Until then the call is outstanding. SLOWLOG and LATENCY count the
  // delay only if `works` is set.
  void Later(int64_t delay_us, Joined then, bool works = false);

  // --- scratch: empty at the start ---
  int64_t counter = 0;
  std::string scratch;
  std::unique_ptr<CallState> state;
  template <typename T>
  T& StateAs() {
    return static_cast<T&>(*state);
  }

  // --- the reply, in the protocol version in force when the call began ---
  ReplyWriter Reply() { return ReplyWriter(reply_.text(), resp_); }
  void Error(std::string_view line);  // Reply().Error, counted
  // CLIENT REPLY: whether this call's own reply is sent.
  void Mute(bool muted) { reply_.Mute(muted); }
  // HELLO: this reply and all later ones of the connection are in `version`.
  void SwitchTo(Resp version) { session_->resp = resp_ = version; }

  // Returns the answer as a T. If it is a failure, writes the error reply and returns nullptr.
  template <typename T>
  T* Expect(Answer& answer) {
    T* result = std::get_if<T>(&answer.result);
    if (result == nullptr) ReplyFailure(answer);
    return result;
  }
  // After Join: returns true if every answer is a T. Otherwise replies with the first failure.
  template <typename T>
  bool ExpectAll() {
    for (Answer& answer : answers_) {
      if (Expect<T>(answer) == nullptr) return false;
    }
    return true;
  }
  // Replies with the FailureText.
  void ReplyFailure(const Answer& answer);
  // The command fails through no fault of its own. If it is a write of an EXEC, that breaks off.
  void NoteRingFailed();

  // --- for the pipeline and the pool; handlers use none of this ---
  explicit Call(uint32_t pool_index) : pool_index_(pool_index) {}
  // `command` is nullptr if the pipeline writes the reply itself. `replayed`: EXEC runs the call.
  void Begin(Server* server, CallOwner* owner, Session* session, const Command* command,
             bool replayed, int64_t now_us) {
    server_ = server;
    session_ = session;
    owner_ = owner;
    command_ = command;
    resp_ = session->resp;
    db_ = session->db;
    no_touch_ = session->no_touch;
    sites_ = session->sites;
    replayed_ = replayed;
    begun_us_ = now_us;
    reply_.Mute(session->reply_off || std::exchange(session->skip_next_reply, false));
  }
  // Begin, for one command of the run whose place that call holds.
  void BeginLike(const Call& run, const Command* command) {
    server_ = run.server_;
    session_ = run.session_;
    owner_ = run.owner_;
    command_ = command;
    resp_ = run.resp_;
    db_ = run.db_;
    no_touch_ = false;
    sites_ = run.sites_;
    begun_us_ = run.begun_us_;
  }
  // Runs the handler. If the command has run elsewhere, `reply` takes the handler's place.
  void Run(std::span<const std::string_view> words, const std::string* reply) {
    args_ = words;
    if (session_->tracking.on)
      tracked_ = server_->tracking.Begin({*session_, *command_, words, replayed_});
    in_handler_ = true;
    if (reply != nullptr) {
      failed_ = reply->starts_with('-');
      reply_.text()->append(*reply);
    } else if (server_->options.IsStandalone() && command_->group == "cluster") {
      Error("ERR This instance has cluster support disabled");
    } else {
      command_->handler(*this);
    }
    in_handler_ = false;
    args_ = {};
  }
  // For a continuation whose command has done nothing: runs the handler once more.
  void RunAgain(std::span<const std::string_view> words) {
    place_.at_home = false;
    args_ = words;
    command_->handler(*this);
    args_ = {};
  }
  // Runs the continuation of an operation. After the last answer, the call may be back in the pool.
  void Deliver(Answer&& answer);
  // Its only operation, `id`, waits for keys. The client counts as blocked until the answer.
  void NoteBlocked(uint64_t id);
  bool blocked() const { return blocked_; }
  // For a blocked call: ends the wait with -NOPERM if its user may no longer run the command.
  void CheckRightToWait();
  // The client is gone. The call returns to the pool after its last answer.
  void Abandon();
  // The call outlives its words, so it keeps what the statistics need of them.
  void KeepForStats(std::span<const std::string_view> words);
  // Counts the finished call, and returns its duration. `words` is empty after KeepForStats.
  int64_t NoteDuration(int64_t now_us, std::span<const std::string_view> words,
                       uint64_t reply_bytes);
  // For the call that holds the place of a run: the keys that the run has read.
  void set_tracked(std::unique_ptr<TrackedCall> tracked) { tracked_ = std::move(tracked); }
  // The reply is in the client's output, so invalidations of the keys that it read may follow.
  void EndTracking() {
    if (tracked_ != nullptr) server_->tracking.End(session_, *tracked_);
  }
  void Reset();

  // --- large reads (server/execution/call_repeats.cc) ---
  // Before Run, for a command that MayBeRepeated: each of its operations gets this bound.
  void Bound(ReplyBound bound) {
    bounded_.is_on = true;
    bounded_.bound = bound;
  }
  bool is_bounded() const { return bounded_.is_on; }
  // A bounded call that waits needs its words for a second run.
  void KeepForRepeat(std::span<const std::string_view> words);
  bool is_deferred() const { return bounded_.must_repeat && outstanding_ == 0; }
  // Each of these takes a deferred call, and may finish it.
  void Repeat(ReplyBound bound);
  void Refuse(std::string_view line);

  CallReply& reply_buffer() { return reply_; }
  QueuePlace& place() { return place_; }
  size_t read_bytes() const { return read_bytes_; }

 private:
  static constexpr size_t kMostUnderWay = 128;

  struct Bounded {
    bool is_on = false;
    bool must_repeat = false;  // its answers are dropped
    ReplyBound bound;
    uint8_t r = 0;
    uint64_t bytes = 0;    // of the values that its operations have read, or were refused
    uint64_t largest = 0;  // of those that were refused or dropped
    std::string words;
  };

  void ApplyBound(AnyOperation* operation);
  bool Drops(const Answer& answer);
  bool TakesRefusal(std::string_view line);
  void End();
  void KeepJoined(Answer&& answer);
  void RefuseJoined();
  void BeginGroup();
  void SubmitNext();
  void EndWait(WaitEnd how);
  void NoteUnblocked(Answer* answer);
  void Submit(AnyOperation&& operation);

  const uint32_t pool_index_;
  Server* server_ = nullptr;
  Session* session_ = nullptr;
  CallOwner* owner_ = nullptr;        // nullptr once the client is gone
  const Command* command_ = nullptr;  // nullptr: its reply is an error that no handler wrote
  std::span<const std::string_view> args_;
  Resp resp_ = Resp::k2;
  uint32_t db_ = 0;

  uint32_t next_index_ = 0;
  size_t outstanding_ = 0;
  absl::InlinedVector<Continuation, 2> then_;  // by index
  std::vector<ExpectedEvent> events_;          // by index; only if keyspace events are wanted
  std::unique_ptr<TrackedCall> tracked_;       // only if its client caches
  Joined joined_ = nullptr;
  std::vector<Answer> answers_;
  std::deque<AnyOperation> to_submit_;  // joined, in order
  bool heads_only_ = false;
  size_t joined_bytes_ = 0;  // of the answers
  size_t loaded_bytes_ = 0;  // for large values, since no operation was under way
  size_t read_bytes_ = 0;    // of the largest object that was read

  Bounded bounded_;

  bool in_handler_ = false;
  bool failed_ = false;
  bool replayed_ = false;
  bool no_touch_ = false;
  uint8_t sites_ = 0;
  bool blocked_ = false;
  int64_t blocked_from_us_ = 0;
  std::string denial_;  // the error for a wait that CheckRightToWait has ended
  int64_t begun_us_ = 0;
  KeptWords kept_words_;
  CallReply reply_;
  QueuePlace place_;
};

}  // namespace cartwheel
