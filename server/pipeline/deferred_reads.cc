#include "server/pipeline/deferred_reads.h"

#include <fmt/format.h>

#include <string>

#include "server/execution/run_in_flight.h"

namespace cartwheel {

ReplyBound DeferredReads::ReserveLikely(size_t reads, QueuePlace* place) {
  const ReplyBound bound = ReplyBound::Above(WithMargin(likely_bytes_));
  if (!bound || reads * likely_bytes_ > budget_.SpareBytes()) return ReadBudget::kSmall;
  Reserve(reads * likely_bytes_, place);
  return bound;
}

void DeferredReads::Reserve(uint64_t bytes, QueuePlace* place) {
  budget_.Reserve(bytes);
  reserved_ += bytes;
  place->budget_bytes += bytes;
  has_reserved_ = true;
}

// The connection may have released a call's bytes before that call ends.
void DeferredReads::Release(uint64_t bytes) {
  bytes = std::min(bytes, reserved_);
  reserved_ -= bytes;
  budget_.Release(bytes);
}

void DeferredReads::Defer(const DeferredRead& read) {
  CHECK(deferred_.emplace(Order(read.call->place().number, read.step), read).second);
  ++budget_.deferred;
  paid_ = 0;
  connection_->Wake();
}

DeferredRead DeferredReads::Pop() {
  --budget_.deferred;
  return deferred_.extract(deferred_.begin()).mapped();
}

DeferredReads::Need DeferredReads::FirstNeed() const {
  const DeferredRead& first = deferred_.begin()->second;
  Need need;
  for (const auto& [order, read] : deferred_) {
    if (read.call != first.call || read.command != first.command) break;
    ++need.reads;
    need.bytes += read.bytes;
  }
  need.is_too_large = first.is_joined && need.bytes > budget_.MostJoinedBytes();
  return need;
}

// Reserves for whole commands. Otherwise many MGETs could each hold a part of their values.
bool DeferredReads::Pay() {
  Release(reserved_);
  const Need first = FirstNeed();
  uint64_t room = budget_.RoomForModestReads();
  const bool passes = first.bytes < room;
  is_alone_ = !passes && budget_.IsIdle();
  if (passes) {
    StepAside();
  } else {
    room = budget_.TakeTurn(connection_);
    waits_ = room == 0;
    if (waits_) return false;
  }
  uint64_t bytes = 0;
  for (const auto& [order, read] : deferred_) {
    bytes += BytesOf(read);
    // A later MGET gets a turn of its own, which checks its sum.
    if (paid_ >= first.reads && (bytes > room || (read.is_joined && read.bytes != 0))) break;
    Reserve(BytesOf(read), &read.call->place());
    ++paid_;
  }
  is_alone_ = is_alone_ && paid_ == 1;
  budget_.WakeNext();
  return true;
}

bool DeferredReads::RepeatSome() {
  if (paid_ == 0) {
    if (const Need need = FirstNeed(); need.is_too_large) {
      StepAside();
      for (size_t i = 0; i < need.reads; ++i) RefuseFirst();
      return true;
    }
    if (!Pay()) return false;
  }
  has_reserved_ = true;
  // The parts of a huge MGET would overfill the links if they all came at once.
  for (uint64_t bytes = 0; paid_ > 0 && bytes < budget_.MostReservedBytes();) {
    --paid_;
    const DeferredRead read = Pop();
    bytes += BytesOf(read);
    Repeat(read);
  }
  return true;
}

// A program's refusal may name too low a size. If no other large read is under way, the repeat
// needs no bound but that of one reply.
void DeferredReads::Repeat(const DeferredRead& read) {
  constexpr uint64_t kMostLearnedBytes = 256 << 10;
  NoteReply(std::min(read.largest, kMostLearnedBytes));
  ReplyBound bound =
      ReplyBound::Above(std::max<uint64_t>(read.largest, ReadBudget::kSmall.bytes() - 1));
  if (is_alone_ && read.bytes != 0 && read.bytes == read.largest)
    bound = ReplyBound::Above(std::max(read.largest, budget_.MostJoinedBytes() / 2));
  RunInFlight* const run = read.call->place().run;
  run != nullptr ? run->Repeat(read.step, bound) : read.call->Repeat(bound);
}

void DeferredReads::RefuseFirst() {
  std::string line = "ERR the values of this command are too large together";
  if (budget_.MostJoinedBytes() < kMostMovedBytes)
    line += fmt::format(": maxmemory allows {} bytes", budget_.MostJoinedBytes());
  const DeferredRead read = Pop();
  RunInFlight* const run = read.call->place().run;
  run != nullptr ? run->Refuse(read.step, line) : read.call->Refuse(line);
}

void DeferredReads::RefuseAll() {
  StepAside();
  paid_ = 0;
  while (has_any()) RefuseFirst();
}

void DeferredReads::Clear() {
  StepAside();
  budget_.deferred -= deferred_.size();
  deferred_.clear();
  paid_ = 0;
  Release(reserved_);
}

}  // namespace cartwheel
