#include "server/pipeline/call_queue.h"

#include <algorithm>
#include <utility>

#include "server/execution/programs.h"
#include "server/execution/server.h"

namespace cartwheel {

CallQueue::CallQueue(Server* server, ClientOutput* output)
    : pool_(&server->calls), output_(output), keys_(server) {}

CallQueue::Run CallQueue::RunOf(const Command& command) {
  if ((command.flags & kPubSub) == 0 || (command.flags & kBarrier) == 0) return Run::kNone;
  return command.name.ends_with("unsubscribe") ? Run::kUnsubscribes : Run::kSubscribes;
}

// Messages wait for the end of a run of subscribes, so the run stops growing when one comes.
bool CallQueue::JoinsRun(const Command& command) const {
  return RunOf(command) == run_ && size_ < kLongestRun && !pool_->Full() &&
         !output_->holds_pushes();
}

void CallQueue::SetRunOrBarrier(const Call* call) {
  run_ = call->in_transaction() ? Run::kNone : RunOf(call->command());
  if (run_ == Run::kNone) barrier_ = call;
}

void CallQueue::NoteWaiting(Call* call, std::span<const std::string_view> words) {
  QueuePlace& place = call->place();
  place.waits = true;
  keys_.Claim({call->command(), call->db(), words}, &place);
  for (const std::string_view word : words) place.held_bytes += word.size();
  if (!MayWrite(call->command())) place.reserved_bytes = expected_reply_;
  bytes_ += place.held_bytes + place.reserved_bytes;
}

void CallQueue::Finish(Call* call) {
  QueuePlace& place = call->place();
  if (place.waits) keys_.Release(call->command(), place);
  if (barrier_ == call) barrier_ = nullptr;
  if (place.reserved_bytes != 0) NoteReplySize(call);
  place.finished = true;
  if (call == oldest_) return Retire();
  place.held_bytes += call->reply_buffer().buffered_bytes();
  bytes_ += call->reply_buffer().buffered_bytes();
}

void CallQueue::NoteReplySize(Call* call) {
  bytes_ -= std::exchange(call->place().reserved_bytes, 0);
  const uint64_t reply =
      call == oldest_ ? output_->position() - oldest_from_ : call->reply_buffer().buffered_bytes();
  const uint64_t bytes = std::max<uint64_t>(reply, call->read_bytes());  // GETBIT of a large value
  expected_reply_ = std::max<size_t>({bytes, expected_reply_ - expected_reply_ / 8, 1});
}

// Passes on the replies of the oldest calls, as far as they are finished.
void CallQueue::Retire() {
  while (oldest_ != nullptr) {
    Call* const call = oldest_;
    CallReply& reply = call->reply_buffer();
    if (!reply.direct()) {
      oldest_from_ = output_->position();
      reply.MoveTo(output_->replies(), call->session().resp);
    }
    const QueuePlace& place = call->place();
    if (!place.finished) return;
    output_->HoldUntil(reply.after());
    call->EndTracking();
    if (place.ends_array) output_->CloseArray();
    oldest_ = place.next;
    --size_;
    bytes_ -= place.held_bytes;
    pool_->Return(call);
    // No message may go before the reply that confirms its subscription.
    if (run_ != Run::kSubscribes || oldest_ == nullptr) output_->ReleasePushes();
  }
  newest_ = nullptr;
  run_ = Run::kNone;
}

void CallQueue::Abandon() {
  while (oldest_ != nullptr) {
    Call* const call = std::exchange(oldest_, oldest_->place().next);
    if (call->place().finished) {
      pool_->Return(call);
    } else {
      call->Abandon();
    }
  }
}

}  // namespace cartwheel
