#include "server/pipeline/call_queue.h"

#include <algorithm>
#include <utility>

#include "base/memory_budgets.h"
#include "server/execution/programs.h"
#include "server/execution/run_in_flight.h"
#include "server/execution/server.h"

namespace cartwheel {
namespace {

// For a read without a ReplyBound. The reply of KEYS grows with the database, so nothing begins
// behind it. That of a search may have many whole keys, so only a few run together.
size_t AssumedReplyBytes(const Command& command) {
  constexpr size_t kMostSearches = 4;
  if (command.name == "keys") return kMostCallBytes;
  return command.group == "search" ? kMostCallBytes / kMostSearches
                                   : CallQueue::kUnboundedReplyBytes;
}

}  // namespace

CallQueue::CallQueue(Server* server, Outlet* connection, ClientOutput* output)
    : pool_(&server->calls), output_(output), keys_(server), deferred_(server, connection) {}

bool CallQueue::CouldPassRepeat(const KeyOrder::Request& request) {
  const bool uses_data =
      (request.command.flags & (kWrite | kReadonly | kRunsScript | kMayReplicate)) != 0;
  return request.counts_as_write || (uses_data && !MayBeRepeated(request.command));
}

// An open read may have an older answer than the repeat would get. So the repeat waits for it.
bool CallQueue::RepeatReads(bool is_heard) {
  for (Call* call = oldest_; call != nullptr; call = call->place().next) {
    const QueuePlace& place = call->place();
    if (place.finished || (place.run != nullptr ? place.run->is_deferred() : call->is_deferred()))
      continue;
    deferred_.StepAside();
    return false;
  }
  if (is_heard) return deferred_.RepeatSome();
  deferred_.RefuseAll();
  return true;
}

CallQueue::Series CallQueue::SeriesOf(const Command& command) {
  if ((command.flags & kPubSub) == 0 || (command.flags & kBarrier) == 0) return Series::kNone;
  return command.name.ends_with("unsubscribe") ? Series::kUnsubscribes : Series::kSubscribes;
}

// Messages wait for the end of a series of subscribes, so that stops growing when one comes.
bool CallQueue::JoinsSeries(const Command& command) const {
  return SeriesOf(command) == series_ && size_ < kLongestSeries && !pool_->Full() &&
         !output_->holds_pushes();
}

void CallQueue::SetSeriesOrBarrier(const Call* call) {
  series_ = call->in_transaction() ? Series::kNone : SeriesOf(call->command());
  if (series_ == Series::kNone) barrier_ = call;
}

void CallQueue::NoteWaiting(Call* call, std::span<const std::string_view> words) {
  QueuePlace& place = call->place();
  place.waits = true;
  keys_.Claim({call->command(), call->db(), words}, &place);
  for (const std::string_view word : words) place.held_bytes += word.size();
  const Command& command = call->command();
  if (!MayWrite(command)) place.reserved_bytes = expected_reply_;
  if ((command.flags & (kReadonly | kRunsScript | kShowsValues)) != 0 && !call->is_bounded())
    place.reserved_bytes = std::max(expected_reply_, AssumedReplyBytes(command));
  // Such replies cannot wait for the budget of reads. If that is small, fewer of them begin.
  if (place.reserved_bytes != 0 && !call->is_bounded())
    place.reserved_bytes *= kMostCallBytes / call->server().reads.MostReservedBytes();
  bytes_ += place.held_bytes + place.reserved_bytes;
  reserved_bytes_ += place.reserved_bytes;
}

void CallQueue::AppendRun(Call* call, RunInFlight* run, size_t reads, size_t unbounded_reads) {
  CHECK(unclaimed_ == nullptr);
  Append(call, false);
  QueuePlace& place = call->place();
  place.run = run;
  place.commands = static_cast<uint32_t>(run->run().commands.size());
  place.reads = static_cast<uint32_t>(reads);
  place.held_bytes = run->word_bytes();
  place.reserved_bytes = std::max(expected_reply_ * reads, kUnboundedReplyBytes * unbounded_reads);
  size_ += place.commands - 1;
  bytes_ += place.held_bytes + place.reserved_bytes;
  reserved_bytes_ += place.reserved_bytes;
  unclaimed_ = call;
}

bool CallQueue::MayRunWait(uint32_t db) const {
  for (Call* call = oldest_; call != nullptr; call = call->place().next) {
    if (!call->place().finished && call->place().run == nullptr) return false;
  }
  return binding_ == 0 && keys_.KnowsSlotsOf(db);
}

void CallQueue::LetWait(RunInFlight* run) const {
  for (Call* call = oldest_; call != nullptr; call = call->place().next) {
    if (!call->place().finished) run->WaitFor(call->place().run);
  }
}

size_t CallQueue::RoomForReads() const {
  return (kMostCallBytes - std::min(bytes_, kMostCallBytes)) / expected_reply_;
}

// A later write may follow only those writes to their home that have left already.
void CallQueue::ClaimRun() {
  QueuePlace* const place = &std::exchange(unclaimed_, nullptr)->place();
  place->waits = true;
  const CommandRun& run = place->run->run();
  for (size_t i = 0; i < run.commands.size(); ++i) {
    const CommandRun::Command& command = run.commands[i];
    place->at_home = command.GoesHome() && !command.only_reads && place->run->plan().IsSent(i);
    run.ForEachPart(command, [&](const CommandRow& row, CommandRun::Words words) {
      keys_.Claim({.command = AsCommand(row),
                   .db = command.db,
                   .words = words,
                   .counts_as_write = command.Has(CommandRun::kTransaction)},
                  place);
    });
  }
}

void CallQueue::Finish(Call* call) {
  QueuePlace& place = call->place();
  if (unclaimed_ == call) unclaimed_ = nullptr;
  if (place.waits) keys_.Release(place);
  if (barrier_ == call) barrier_ = nullptr;
  if (place.binds) --binding_;
  deferred_.Release(place);
  // Under a lease no read waits, and the first guess would stay.
  if (place.reserved_bytes != 0 || (ExpectsLargeReplies() && call->HasCommandWith(kReadonly)))
    NoteReplySize(call);
  place.finished = true;
  if (call == oldest_) return Retire();
  place.held_bytes += call->reply_buffer().buffered_bytes();
  bytes_ += call->reply_buffer().buffered_bytes();
}

void CallQueue::NoteReplySize(Call* call) {
  reserved_bytes_ -= call->place().reserved_bytes;
  bytes_ -= std::exchange(call->place().reserved_bytes, 0);
  const uint64_t bytes = std::max<uint64_t>(ReplyBytes(call) / call->place().reads,
                                            call->read_bytes());  // GETBIT of a large value
  last_reply_ = bytes;
  deferred_.NoteReply(bytes);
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
    size_ -= place.commands;
    bytes_ -= place.held_bytes;
    pool_->Return(call);
    // No message may go before the reply that confirms its subscription.
    if (series_ != Series::kSubscribes || oldest_ == nullptr) output_->ReleasePushes();
  }
  newest_ = nullptr;
  series_ = Series::kNone;
}

void CallQueue::Abandon() {
  barrier_ = unclaimed_ = nullptr;
  binding_ = 0;
  deferred_.Clear();
  while (oldest_ != nullptr) {
    Call* const call = std::exchange(oldest_, oldest_->place().next);
    if (call->place().finished || call->is_deferred()) {
      pool_->Return(call);
    } else if (call->place().run != nullptr) {
      call->place().run->Abandon();
      pool_->Return(call);
    } else {
      call->Abandon();
    }
  }
}

}  // namespace cartwheel
