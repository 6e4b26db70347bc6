// CallQueue: the calls in flight of one connection, oldest first. Calls finish in any order, and
// the queue passes their replies to the output in the order of the commands. It says whether the
// next command must wait for them. The loop's thread only.
#pragma once

#include <algorithm>
#include <cstdint>
#include <span>
#include <string_view>

#include "server/execution/call_pool.h"
#include "server/execution/command.h"
#include "server/pipeline/client_output.h"
#include "server/pipeline/deferred_reads.h"
#include "server/pipeline/key_order.h"

namespace cartwheel {

class CallQueue {
 public:
  // The assumed size of a read's reply, until the first one is known.
  static constexpr size_t kFirstReplyBytes = 256 << 10;

  // The same for a read without a ReplyBound, whatever the replies before it were.
  static constexpr size_t kUnboundedReplyBytes = 128 << 10;

  // All three outlive this. The queue returns each call to the pool when its reply is in the
  // output.
  CallQueue(Server* server, Outlet* connection, ClientOutput* output);
  CallQueue(const CallQueue&) = delete;
  CallQueue& operator=(const CallQueue&) = delete;

  bool empty() const { return oldest_ == nullptr; }
  size_t size() const { return size_; }
  // The words and replies of the calls, and the replies that they are expected to get.
  size_t bytes() const { return bytes_; }
  // The same, if each call gets a reply like the last read's. bytes() assumes the worst.
  size_t likely_bytes() const {
    return bytes_ - reserved_bytes_ + std::min(reserved_bytes_, size_ * last_reply_);
  }
  const Call* oldest() const { return oldest_; }
  // While this call is in flight, no other call begins.
  const Call* barrier() const { return barrier_; }
  // Whether this command must wait for calls of the queue.
  KeyOrder::Verdict Judge(const KeyOrder::Request& request) {
    if (binding_ > 0 && CouldPassRepeat(request)) return KeyOrder::Verdict::kWaits;
    if (unclaimed_ != nullptr) ClaimRun();
    if ((request.command.flags & kBarrier) == 0 || request.in_run) return keys_.Judge(request);
    return empty() || series_ != Series::kNone ? KeyOrder::Verdict::kBegins
                                               : KeyOrder::Verdict::kWaits;
  }
  // Commands that subscribe may wait for the peers together, and so may those that unsubscribe. Any
  // other command waits for such a series. Ask this before Judge.
  bool SeriesHoldsUp(const Command& command) const {
    return series_ != Series::kNone && !JoinsSeries(command);
  }

  // Takes a call that has just begun. With `ends_array`, its reply is the last of an EXEC.
  void Append(Call* call, bool ends_array) {
    call->place().ends_array = ends_array;
    call->place().number = ++last_number_;
    if (oldest_ == nullptr) {
      call->reply_buffer().WriteTo(output_->replies());
      oldest_ = call;
      oldest_from_ = output_->position();
    } else {
      newest_->place().next = call;
    }
    newest_ = call;
    ++size_;
  }
  // The same for the call that holds the place of a run. Its commands wait for their answers.
  void AppendRun(Call* call, RunInFlight* run, size_t reads, size_t unbounded_reads);
  // Whether a new run may begin with writes that wait for the calls: all open ones must be runs.
  bool MayRunWait(uint32_t db) const;
  // Lets such a run wait. Call it before AppendRun.
  void LetWait(RunInFlight* run) const;
  // The call reads a strict database, and may be repeated. Only other such reads may pass it.
  void Bind(Call* call) {
    call->place().binds = true;
    ++binding_;
  }
  DeferredReads& deferred() { return deferred_; }
  const DeferredReads& deferred() const { return deferred_; }
  // Repeats deferred reads, as far as the budget allows. `is_heard`: the client gets replies.
  // Returns whether it has begun or ended any.
  bool RepeatReads(bool is_heard);
  // How many reads may still begin, as far as their replies decide that.
  size_t RoomForReads() const;
  bool ExpectsLargeReplies() const { return expected_reply_ >= kFirstReplyBytes; }
  // For a call with kBarrier that waits. Its series goes on, or it becomes the barrier.
  void SetSeriesOrBarrier(const Call* call);
  void SetBarrier(const Call* call) { barrier_ = call; }
  // The call's operations were not answered at once. It now holds up other commands on its keys.
  void NoteWaiting(Call* call, std::span<const std::string_view> words);
  // The size of the call's reply so far.
  uint64_t ReplyBytes(Call* call) const {
    return call == oldest_ ? output_->position() - oldest_from_
                           : call->reply_buffer().buffered_bytes();
  }
  // The call's reply is complete. The caller must not use the call afterwards.
  void Finish(Call* call);
  // The client is gone. Unfinished calls return to the pool after their last answers.
  void Abandon();

 private:
  enum class Series : uint8_t { kNone, kSubscribes, kUnsubscribes };
  // A silent peer keeps the calls of a series in the core, where they take the room of others.
  static constexpr size_t kLongestSeries = 128;

  static bool CouldPassRepeat(const KeyOrder::Request& request);
  static Series SeriesOf(const Command& command);
  bool JoinsSeries(const Command& command) const;
  void ClaimRun();
  void NoteReplySize(Call* call);
  void Retire();

  CallPool* const pool_;
  ClientOutput* const output_;
  Call* oldest_ = nullptr;
  Call* newest_ = nullptr;
  const Call* barrier_ = nullptr;
  // A run holds up other commands only once one asks. Most clients wait for its replies first.
  Call* unclaimed_ = nullptr;
  Series series_ = Series::kNone;  // of the calls in flight
  size_t size_ = 0;
  size_t bytes_ = 0;
  uint64_t last_number_ = 0;
  size_t binding_ = 0;  // calls with QueuePlace::binds
  // A read in flight counts as much as the largest recent reply. So few reads are refused.
  size_t expected_reply_ = kFirstReplyBytes;
  size_t last_reply_ = 0;
  size_t reserved_bytes_ = 0;  // the part of bytes_ that is for expected replies
  uint64_t oldest_from_ = 0;   // the output's position where the oldest call's reply begins
  KeyOrder keys_;
  DeferredReads deferred_;
};

}  // namespace cartwheel
