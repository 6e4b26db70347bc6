// ReadBudget: the memory that the large reads of all clients may take, from their start until the
// sockets have their replies (docs/internals/large-reads.md). A small read needs nothing from it,
// and so never waits. Connections that find no room get it in their order. The loop's thread only.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <utility>

#include "commands/reply_bound.h"
#include "server/options/options.h"
#include "server/session/outlet.h"

namespace cartwheel {

class ReadBudget {
 public:
  static constexpr ReplyBound kSmall{14};
  static constexpr uint64_t kModestBytes = 128 << 10;

  explicit ReadBudget(const Options* options) : options_(*options) {}

  uint64_t MostUnreadBytes() const { return options_.budgets().UnreadReplies(); }
  // It also bounds a turn.
  uint64_t MostReservedBytes() const { return options_.budgets().Reads(); }
  uint64_t MostJoinedBytes() const { return options_.budgets().JoinedReads(); }

  // --- reads in flight ---
  bool IsIdle() const { return reserved_ == 0; }
  // What a connection may reserve without waiting for its turn.
  uint64_t SpareBytes() const { return waiting_.empty() ? FreeBytes() : 0; }
  // Returns the bytes that the connection may reserve now. It may always begin one command, however
  // large. After 0 it gets a Wake, and must then ask again or Leave.
  uint64_t TakeTurn(Outlet* connection);
  // Modest reads pass those that wait for other clients to read their replies. A socket takes such
  // a reply at once. Returns the bytes that the connection may reserve for them.
  uint64_t RoomForModestReads() const {
    return unread_ >= MostUnreadBytes() && reserved_ < MostReservedBytes() ? kModestBytes : 0;
  }
  void Leave(Outlet* connection);
  void Reserve(uint64_t bytes) { reserved_ += bytes; }
  // The bytes are free from the next turn on. By then their replies count as unread.
  void Release(uint64_t bytes) { released_ += bytes; }
  void BeginTurn() {
    reserved_ -= std::exchange(released_, 0);
    WakeNext();
  }
  void WakeNext() const {
    if (!waiting_.empty() && FreeBytes() > 0) waiting_.front()->Wake();
  }
  bool WantsNextTurn() const { return released_ > 0 && !waiting_.empty(); }

  // --- unread replies ---
  // Takes what a client has counted so far, and returns what it counts now. No client alone can
  // make others wait.
  size_t CountUnread(size_t counted, size_t unread_bytes) {
    if (counted == 0 && unread_bytes <= kSmall.bytes()) return 0;
    const size_t bytes = std::min<uint64_t>(unread_bytes, MostUnreadBytes() / 4);
    unread_ = unread_ - counted + bytes;
    return bytes;
  }
  // A client with unread replies should begin no command now.
  bool IsShort() const { return unread_ != 0 && unread_ >= MostUnreadBytes() / 2; }
  bool WaitsForReaders() const { return !waiting_.empty() && unread_ >= MostUnreadBytes(); }

  // The reads of all connections that wait for their repeat.
  size_t deferred = 0;

 private:
  uint64_t FreeBytes() const {
    const uint64_t most = MostReservedBytes();
    return unread_ >= MostUnreadBytes() ? 0 : most - std::min(most, reserved_);
  }

  const Options& options_;
  uint64_t reserved_ = 0;
  uint64_t released_ = 0;  // a part of reserved_
  uint64_t unread_ = 0;
  std::deque<Outlet*> waiting_;
};

inline uint64_t ReadBudget::TakeTurn(Outlet* connection) {
  const bool is_next = waiting_.empty() || waiting_.front() == connection;
  const uint64_t bytes = is_next ? FreeBytes() : 0;
  if (bytes > 0 && !waiting_.empty()) waiting_.pop_front();
  if (bytes == 0 && std::ranges::find(waiting_, connection) == waiting_.end())
    waiting_.push_back(connection);
  return bytes;
}

inline void ReadBudget::Leave(Outlet* connection) {
  if (std::erase(waiting_, connection) > 0) WakeNext();
}

}  // namespace cartwheel
