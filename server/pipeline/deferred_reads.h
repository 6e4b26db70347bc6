// DeferredReads: one connection's share of the ReadBudget, and its reads that wait for it
// (docs/internals/large-reads.md). It gives each read its bound, and repeats the refused ones in
// their order. The loop's thread only.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <utility>

#include "server/execution/call_owner.h"
#include "server/execution/command.h"
#include "server/execution/read_budget.h"

namespace cartwheel {

class DeferredReads {
 public:
  // Both outlive this.
  DeferredReads(Server* server, Outlet* connection)
      : budget_(server->reads), connection_(connection) {}
  ~DeferredReads() { Clear(); }
  DeferredReads(const DeferredReads&) = delete;
  DeferredReads& operator=(const DeferredReads&) = delete;

  // The bound for so many reads that begin now. If the connection's last replies were large and the
  // budget has room, it is a high one. That saves the round trip of a refusal.
  ReplyBound BoundFor(size_t reads, QueuePlace* place) {
    return IsSmall(likely_bytes_) ? ReadBudget::kSmall : ReserveLikely(reads, place);
  }
  void NoteReply(size_t bytes) {
    likely_bytes_ = std::max(bytes, likely_bytes_ - likely_bytes_ / 8);
  }
  // The call has finished.
  void Release(const QueuePlace& place) {
    if (place.budget_bytes != 0) Release(place.budget_bytes);
  }
  // Once a second. Reads that wait for a silent node or a long script must not hold up the others.
  void ReleaseIfStalled() {
    if (!std::exchange(has_reserved_, false)) Release(reserved_);
  }

  bool has_any() const { return !deferred_.empty(); }
  bool FollowsDeferred(Call* call, uint16_t step) const {
    return has_any() && deferred_.begin()->first < Order(call->place().number, step);
  }
  void Defer(const DeferredRead& read);
  // Call this only while no other operation of the connection is open. Repeats or refuses the first
  // deferred reads. Returns false if they wait for the budget.
  bool RepeatSome();
  // Likewise. Nobody will get their replies.
  void RefuseAll();
  // The connection cannot take its turn now.
  void StepAside() {
    if (std::exchange(waits_, false)) budget_.Leave(connection_);
  }
  // Forgets the deferred reads, because their calls are abandoned.
  void Clear();

 private:
  using Order = std::pair<uint64_t, uint16_t>;  // QueuePlace::number, and the step
  // The deferred reads of the first command.
  struct Need {
    size_t reads = 0;
    uint64_t bytes = 0;
    bool is_too_large = false;
  };

  // A record is somewhat larger than its value.
  static uint64_t WithMargin(uint64_t bytes) { return bytes + bytes / 8 + 256; }
  static bool IsSmall(uint64_t bytes) { return WithMargin(bytes) < ReadBudget::kSmall.bytes(); }
  static uint64_t BytesOf(const DeferredRead& read) {
    return std::max<uint64_t>(read.bytes, ReadBudget::kSmall.bytes());
  }

  ReplyBound ReserveLikely(size_t reads, QueuePlace* place);
  void Reserve(uint64_t bytes, QueuePlace* place);
  void Release(uint64_t bytes);
  Need FirstNeed() const;
  bool Pay();
  DeferredRead Pop();
  void Repeat(const DeferredRead& read);
  void RefuseFirst();

  ReadBudget& budget_;
  Outlet* const connection_;
  size_t likely_bytes_ = 0;  // of the next reply
  uint64_t reserved_ = 0;
  bool has_reserved_ = false;  // or repeated a read, since the last ReleaseIfStalled
  bool waits_ = false;         // in the budget's line
  bool is_alone_ = false;      // the budget was idle when the connection took its turn
  std::map<Order, DeferredRead> deferred_;
  size_t paid_ = 0;  // reserved_ covers so many of the first deferred reads
};

}  // namespace cartwheel
