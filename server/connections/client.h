// Client: connects one client's socket to a Pipeline. It stops reading while the pipeline wants no
// input, unless the pipeline waits for the client. The driver flushes its output at the end of the
// turn. A client that has closed its side still gets its replies. If it is gone altogether, the
// commands that have arrived still run.
#pragma once

#include <uv.h>

#include <functional>
#include <memory>
#include <string>
#include <utility>

#include "io/network/byte_stream.h"
#include "io/threads/io_threads.h"
#include "server/connections/input_budget.h"
#include "server/connections/input_spool.h"
#include "server/memory/warm_up.h"
#include "server/pipeline/pipeline.h"

namespace cartwheel {

class Client;

// The calls from a client to its owner.
struct ClientEvents {
  std::function<void(Client*)> woken;   // the owner must call Process and Flush in this turn
  std::function<void(Client*)> closed;  // the loop has let go of it: it may be destroyed
  std::function<void(Client*, std::string_view reason)> tls_failed;
};

enum class ClientPort : uint8_t { kPlain, kTls, kUnixSocket, kSentinel };

class Client final : ByteStream::Owner {
 public:
  // For Accept. Without `threads`, the socket stays on the loop.
  Client(uv_loop_t* loop, Server* server, const ClientEvents* events, InputBudget* budget,
         ClientPort port, IoThreads* threads);
  // For an open Unix socket.
  Client(uv_loop_t* loop, Server* server, const ClientEvents* events, InputBudget* budget,
         int socket);

  // Accepts the waiting connection. Returns 0 or a libuv error.
  int Accept(uv_stream_t* listener);
  // Begins to serve it.
  void Start(uint64_t id);
  // Answers with one line and closes. The line must outlive the client.
  void Refuse(std::string_view line);

  void Process();
  // Writes the output that is ready. Returns false if some must wait for the engine.
  bool Flush(uint64_t stored);
  void Close();
  bool closing() const { return stream_->closing(); }
  // Whether its TLS handshake is under way.
  bool securing() const { return stream_->securing(); }
  // Whether it has hung up, and only waits for its commands. This asks the kernel.
  bool HasLeftCommands() const;
  // Reads the rest of its input, closes the socket, and runs the commands without replies.
  void Leave();
  // Whether it waits for keys or a pause, and has hung up behind input that nobody reads.
  bool HasLeftUnseen() const;
  // An EXEC is still running, or commands after Leave. Keep calling Process, even without a socket.
  bool RunsOn() const {
    if (pipeline_.Replaying()) return true;
    return leaves_ && !pipeline_.closing() && !pipeline_.HeldUp() &&
           !(spool_.empty() && pipeline_.Idle());
  }
  void RunOut() {
    running_out_ = true;
    if (!leaves_) pipeline_.RunOut();
  }
  bool running_out() const { return running_out_; }

  int fd() const { return stream_->fd(); }
  Session& session() { return pipeline_.session(); }
  size_t output_bytes() const { return pipeline_.output_bytes() + stream_->kept_bytes(); }
  // A turn's share of commands.
  void Grant(size_t commands);
  bool Spent() const { return pipeline_.Spent(); }
  bool Starved() const { return pipeline_.Starved(); }
  bool WaitedTooLong() const { return pipeline_.WaitedTooLong(); }
  void Forgive(int64_t us) { pipeline_.Forgive(us); }
  // All commands are answered, and all replies are sent.
  bool Quiet() const;
  // For a quiet client: whether the kernel has those replies. If not, it is not quiet until then.
  bool Drain() { return stream_->Drain(); }
  // The client closed its side before a pop was answered, and may not have taken the reply.
  bool HasUnconfirmedPops() const { return !pipeline_.pops().empty(); }
  // Begins no more commands, and closes after the last reply.
  void Finish();
  // Tracks whether, and since when, the client must authenticate. Until it does, its buffers are
  // small.
  void NoteStranger();
  int64_t StrangerForUs() const;
  // For how long the client has read nothing, while the spools were full or large reads waited for
  // its replies to leave. Call it now and then.
  int64_t StuckForUs();
  // Tells the ReadBudget of its unread replies.
  void CountUnread();
  void ReleaseStalledReads() { pipeline_.ReleaseStalledReads(); }
  // Whether it has stopped reading into the spool, and may go on now.
  bool MaySpoolAgain() const { return spools_ && !reading_ && !end_of_input_ && !IsSpoolFull(); }
  // Frees the buffers of an idle connection.
  void ReleaseMemory() { pipeline_.ReleaseInput(); }
  // Gives back what the client has borrowed from the budget, if unused since the last call.
  void ReturnUnusedAllowance();

  // For LargeInputs. With kLittle, a turn reads only enough to see whether a large command comes.
  enum class Reading : uint8_t { kLittle, kFreely, kWaits, kAdmitted };
  void Wait() {
    reading = Reading::kWaits;
    StopReading();
  }
  size_t awaited_bytes() const { return pipeline_.awaited_bytes(); }
  size_t call_bytes() const { return pipeline_.call_bytes(); }
  uint64_t commands_read() const { return pipeline_.commands_read(); }

  // For CallBudget. A barrier does not count, because it may block for ever.
  bool HasCalls() const {
    return !pipeline_.calls().empty() && pipeline_.calls().barrier() == nullptr;
  }
  size_t LikelyCallBytes() const { return HasCalls() ? pipeline_.calls().likely_bytes() : 0; }

  Reading reading = Reading::kLittle;
  bool woken = false;         // on the owner's lists
  bool spent = false;         //
  bool starved = false;       //
  bool flush_due = false;     //
  uint64_t turn = 0;          // the last turn in which it got a share
  size_t counted_bytes = 0;   // in the CallBudget
  size_t leaver_bytes = 0;    // in Leavers
  int64_t soft_since_us = 0;  // when it passed the soft output limit; 0: it is below

 private:
  std::span<char> Room() override;
  void OnRead(std::string_view bytes) override;
  void OnReadEnd(int error) override;
  void OnSocketFull() override;
  void OnWritten(int error) override;
  void OnClosed() override;
  void OnSecured() override;

  void ProcessWithoutSocket();
  size_t FreeTurnBytes();
  void FollowWindows();
  void ReleaseSpareInput();
  void StartReading();
  void StopReading();
  bool PipelineTakesInput() const {
    return pipeline_.WantsInput() && !warm_up_.busy() && reading != Reading::kWaits;
  }
  bool CanFeed() const { return !spool_.empty() && PipelineTakesInput(); }
  bool IsSpoolFull() const { return spool_.IsFull(server_->options.MostSpooledBytes()); }
  bool WantsSocketInput();
  void FollowInputWish();
  void FeedFromSpool();
  // Returns false if some output must wait for the engine.
  bool Write(uint64_t stored);
  void CloseOnceSent();
  void NoteGone();
  void WarmUpForLarge();

  Server* server_;
  const ClientEvents* events_;
  const ClientPort port_;
  std::unique_ptr<ByteStream> stream_;
  InputBudget::Allowance allowance_;
  size_t turn_bytes_ = InputBudget::kOwnBytes;  // what a turn may read
  std::pair<size_t, size_t> windows_;           // of the stream: for input and output
  // Whether a turn has read kOwnBytes: since the last renewal, and since ReturnUnusedAllowance.
  bool is_renewal_due_ = false;
  bool has_used_allowance_ = false;
  std::string_view refusal_;  // waits for the TLS handshake
  bool has_spoken_ = false;
  bool reading_ = false;
  size_t read_bytes_ = 0;          // since the last share was granted
  int64_t stranger_since_us_ = 0;  // since when it must authenticate; 0: it need not
  bool end_of_input_ = false;
  bool gone_ = false;  // no reply can reach it
  bool leaves_ = false;
  bool running_out_ = false;
  bool spools_ = false;  // the socket's next bytes go to the spool
  InputSpool spool_{&server_->spooled_bytes};
  size_t unread_bytes_ = 0;   // in the ReadBudget
  uint64_t taken_bytes_ = 0;  // by the socket, when StuckForUs last looked
  int64_t taken_at_us_ = 0;
  Pipeline pipeline_;
  WarmUp warm_up_;
  bool warmed_up_ = false;  // for the large value that is coming
};

}  // namespace cartwheel
