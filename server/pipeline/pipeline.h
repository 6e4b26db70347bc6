// Pipeline: one client's commands, from input bytes to output bytes. Replies leave in the order of
// the commands. Commands run concurrently, as far as key_order.h allows. A waiting command stays in
// the input, as do all later ones.
// Between MULTI and EXEC, commands are queued. EXEC's array holds their replies: either the home
// has supplied them, or the commands run here. Pushes (published messages, MONITOR) go between
// replies.
// The pipeline parses, admits and runs the commands. Its CallQueue keeps their order, and its
// ClientOutput has their replies. It knows no sockets: server/connections/client.h feeds it and
// takes its output. The loop's thread only.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/memory_budgets.h"
#include "protocol/request_parser.h"
#include "server/execution/command.h"
#include "server/pipeline/admission.h"
#include "server/pipeline/call_queue.h"
#include "server/pipeline/client_output.h"
#include "server/pipeline/cold_keys.h"
#include "server/pipeline/import_gate.h"
#include "server/pipeline/run_starter.h"
#include "server/pipeline/unconfirmed_pops.h"
#include "server/session/session.h"

namespace cartwheel {

class Pipeline final : public CallOwner {
 public:
  // Past these limits the connection begins no command, and takes no input. Only
  // proto-max-bulk-len limits the input of a single command.
  static constexpr size_t kMaxCalls = 1024;
  static constexpr size_t kMaxHeldInputBytes = 64 << 10;
  static constexpr size_t kMaxBarrierInputBytes = 1 << 10;
  // For a client that has not authenticated. Includes bytes that its socket has not taken yet.
  static constexpr size_t kMaxStrangerOutputBytes = 4 << 10;
  // A command on data waits this long for room in the core. Then it is refused with -BUSY.
  static constexpr int64_t kMostWaitUs = 1'000'000;

  // The pipeline calls `wake` when it has output or can go on with its input, from outside of
  // Process. It may call `wake` repeatedly.
  Pipeline(Server* server, std::function<void()> wake);
  ~Pipeline();
  Pipeline(const Pipeline&) = delete;
  Pipeline& operator=(const Pipeline&) = delete;

  Session& session() { return session_; }

  // --- input ---
  // False while the input may not grow: a command waits in it, or a bound is reached.
  bool WantsInput() const {
    // Keep reading during a long wait, to notice a disconnect.
    if (session_.waits_for) return !closing_ && parser_.pending_bytes() < kMostWaiterInputBytes;
    if (HeldUp()) return !closing_ && parser_.pending_bytes() < kMaxHeldInputBytes;
    // Most clients send nothing behind a barrier. Stopping the reads would cost two system calls.
    if (const Call* const barrier = calls_.barrier()) {
      const bool may_wait = (barrier->command().flags & kBlocking) != 0;
      const size_t most = may_wait ? kMaxHeldInputBytes : kMaxBarrierInputBytes;
      return !blocked_ && !closing_ && parser_.pending_bytes() < most;
    }
    return !blocked_ && MayBegin();
  }
  // Whether an admitted client must read some replies before its next command can begin.
  bool AwaitsReader() const {
    return HasMostOutput() && !closing_ && !server_->NeedsAuth(session_);
  }
  // Whether CLIENT PAUSE or a waiting command holds the client up, for an unknown time.
  bool HeldUp() const { return session_.blocked || paused_; }
  std::span<char> Prepare(size_t wanted = InputBuffer::kMaxReadBytes) {
    return parser_.Prepare(wanted);
  }
  void Commit(size_t bytes) { parser_.Commit(bytes); }
  size_t awaited_bytes() const { return parser_.awaited_bytes(); }
  uint64_t commands_read() const { return parser_.commands(); }
  // The memory of the unanswered commands.
  size_t call_bytes() const { return calls_.bytes(); }
  const CallQueue& calls() const { return calls_; }
  // Lets this many commands begin from now on. Without a grant there is no limit.
  void Grant(size_t commands) { granted_ = commands; }
  // Runs commands as far as input, order, bounds and the grant allow.
  void Process();
  // The grant is used up, and there may be more to do.
  bool Spent() const { return granted_ == 0 && stalled_ && !blocked_ && GoesOn(); }
  // If the client leaves in the middle of an EXEC, RunOut runs the rest without replies.
  bool Replaying() const { return !replay_.empty(); }
  void RunOut();
  // No reply can reach the client, so its large reads need not run.
  void NoteGone() { is_gone_ = true; }
  void ReleaseStalledReads() { calls_.deferred().ReleaseIfStalled(); }
  // For a connection that closes: if it waits for keys, no later push may serve it.
  void AbandonWait();
  // The destructor puts back the elements that are still unconfirmed.
  UnconfirmedPops& pops() { return pops_; }
  const UnconfirmedPops& pops() const { return pops_; }

  // --- output ---
  // The output that may be written, given the engine's stored sequence.
  std::string_view Writable(uint64_t stored) { return output_.Writable(stored); }
  // The caller has written or kept the first `bytes` of the output.
  void Consume(size_t bytes);
  // Instead of Consume, when all output is writable: exchanges it for an empty string.
  void Swap(std::string* empty);

  // --- Outlet ---
  void Push(std::span<const std::string_view> words) override;
  void PushLine(std::string_view line) override;
  void PushEncoded(std::string_view message) override;
  bool holds_pushes() const override { return output_.holds_pushes(); }
  void ReleasePushesIfBlocked() override;
  void Wake() override { wake_(); }
  size_t output_bytes() const override { return output_.bytes(); }
  bool closing() const override { return closing_; }

  // --- CallOwner ---
  const Bytes& source() const override { return source_; }
  void Finish(Call* call) override;
  void FinishRun(Call* call) override;
  void Progress(const CallReply& reply) override;
  void HoldUpBehind(const Call* call) override { calls_.SetBarrier(call); }
  void ReleasePushesBefore(const Call* call) override {
    if (calls_.oldest() == call) output_.ReleasePushes();
  }
  void NotePop(std::string_view call, std::string_view reply) override { pops_.Note(call, reply); }
  bool FollowsDeferred(Call* call, uint16_t step) const override {
    return calls_.deferred().FollowsDeferred(call, step);
  }
  void Defer(const DeferredRead& read) override { calls_.deferred().Defer(read); }
  void RunQueued() override;
  void BreakOffExec() override { exec_broke_off_ = true; }

  // --- state ---
  // The next command waits for room in the core. The pipeline's owner wakes it when there is room,
  // or when it has waited too long.
  bool Starved() const { return blocked_ && wants_room_; }
  bool WaitedTooLong() const {
    return waits_since_us_ != 0 && server_->now.mono_us - waits_since_us_ >= kMostWaitUs;
  }
  // The node did not run for this long. That time does not count as waiting.
  void Forgive(int64_t us) {
    if (waits_since_us_ != 0) waits_since_us_ += us;
  }
  // Nothing in flight, and no complete command left in the input that may begin.
  bool Idle() const { return calls_.empty() && !Replaying() && (closing_ || !stalled_); }
  // Frees the input buffer if it is empty, and no waiting command lies in it.
  void ReleaseInput() {
    if (!blocked_) parser_.Release();
    session_.input_allocated_bytes = parser_.allocated_bytes();
  }
  void ReleaseOutput() { output_.Release(); }

 private:
  bool Full() const;
  size_t MostOutput() const;
  // Held pushes do not count: they leave only behind the commands that this would hold up.
  bool HasMostOutput() const {
    return output_.reply_bytes() != 0 && !unheard_ && output_.reply_bytes() >= MostOutput();
  }
  // An EXEC that has begun is not left half done.
  bool GoesOn() const { return !closing_ || Replaying(); }
  bool MayBegin() const {
    return GoesOn() && granted_ > 0 && calls_.barrier() == nullptr && !Full();
  }
  void RepeatReads();
  bool NextCommand();
  bool UseRealName();
  void Dispatch();
  void Refuse(std::span<const std::string_view> words);
  void Reject(const Command& command, std::string_view line);
  bool PassesSentinel(const Command* command);
  void Obey(Admission::Verdict verdict, std::string_view error, const Command& command);
  void AwaitPause();
  void AwaitCheckpoint(const Command& command);
  bool HasRoom(const Command& command);
  void Queue(const Command& command);
  bool StartRun(const Command& command, Admission* admission);
  const std::string* ReplyInExec();
  void Execute(const Command& command, bool at_home);
  void Bound(const Command& command, Call* call);
  void Show(const Command& command);
  void ShowExec();
  Call* Begin(const Command* command);
  void ReplyError(std::string_view line);
  void Pushed();
  void Consumed();

  Server* server_;
  std::function<void()> wake_;
  Session session_;
  RequestParser parser_;
  Bytes source_;
  // The next command to dispatch. It comes from the parser, or from the front of replay_.
  std::span<const std::string_view> words_;
  std::deque<QueuedCommand> replay_;
  std::vector<std::string_view> replay_words_;
  std::string real_name_;  // of a renamed command
  std::vector<std::string_view> renamed_words_;
  // A copy of the command that CLIENT PAUSE holds up. The input's bytes move when more arrive.
  std::vector<std::string> held_;
  std::vector<std::string_view> held_words_;
  std::string exec_line_;  // MONITOR's line for an unfinished EXEC
  size_t granted_ = SIZE_MAX;

  bool blocked_ = false;        // the command in words_ waits for a key, the disk, room, or a pause
  bool paused_ = false;         // the command waits for a pause to end
  bool wants_room_ = false;     // the command waits for room in the core
  int64_t waits_since_us_ = 0;  // when the wait for room began; 0: no wait
  bool stalled_ = false;        // Process stopped before the input was used up
  bool exec_broke_off_ = false;
  bool closing_ = false;
  bool unheard_ = false;  // its client is gone, and nobody takes its output
  bool is_gone_ = false;
  bool processing_ = false;
  int64_t stamp_us_ = 0;       // when the command that begins now could begin
  Call* executing_ = nullptr;  // words_ are the words of this call

  ClientOutput output_;
  CallQueue calls_;
  UnconfirmedPops pops_;
  ColdKeys cold_keys_{server_, &wake_};
  ImportGate import_gate_;
  RunStarter runs_{{server_, this, &session_, &parser_, &calls_, &output_, &pops_}};
};

}  // namespace cartwheel
