// InputBudget: how far all clients together may read ahead of the commands that run. Each client
// has a small allowance of its own, so it never waits for another. A client that sends more borrows
// from the budget, which saves system calls. The rest of its input stays in its socket. The budget
// only counts: server/connections/client.h sizes its reads and its buffer. The loop's thread only.
#pragma once

#include <cstddef>

#include "protocol/input_buffer.h"
#include "server/options/options.h"

namespace cartwheel {

class InputBudget {
 public:
  // The least and the largest allowance. The largest holds a few thousand small commands.
  static constexpr size_t kOwnBytes = InputBuffer::kMinReadBytes;
  static constexpr size_t kMostBytes = InputBuffer::kMaxReadBytes;

  // The bytes that one client may read ahead. The budget must outlive it.
  class Allowance {
   public:
    explicit Allowance(InputBudget* budget) : budget_(*budget) { ++budget_.clients_; }
    ~Allowance() {
      GiveBack();
      --budget_.clients_;
    }
    Allowance(const Allowance&) = delete;
    Allowance& operator=(const Allowance&) = delete;

    size_t bytes() const { return kOwnBytes + borrowed_bytes_; }
    bool borrows() const { return borrows_; }
    // Whether there are too many clients for each to keep its empty buffers.
    bool IsCrowded() const {
      return budget_.clients_ > kFewClients && budget_.clients_ * kOwnBytes > budget_.TotalBytes();
    }
    // Borrows an equal share, as far as the others have left it free. So bytes() may also fall.
    void Renew();
    void GiveBack();

   private:
    InputBudget& budget_;
    size_t borrowed_bytes_ = 0;
    bool borrows_ = false;  // even if nothing was free: the others must then make room
  };

  explicit InputBudget(const Options* options) : options_(*options) {}

  // Whether one more borrower would get less than the largest allowance.
  bool IsShort() const { return (borrowers_ + 1) * kMostBorrowedBytes > TotalBytes(); }

 private:
  static constexpr size_t kMostBorrowedBytes = kMostBytes - kOwnBytes;
  static constexpr size_t kFewClients = 64;

  size_t TotalBytes() const;

  const Options& options_;
  size_t lent_bytes_ = 0;
  size_t borrowers_ = 0;
  size_t clients_ = 0;
};

}  // namespace cartwheel
