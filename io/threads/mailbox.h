// Mailbox: carries letters from one thread to another, in order. The sender collects a turn's
// letters in a Mail of its own, and posts them together. So a turn takes the lock once.
#pragma once

#include <algorithm>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <mutex>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "io/process/loop_waker.h"

namespace cartwheel {

// Each letter is for an `Addressee`, and has a kind, a number and some bytes. One thread at a time.
template <typename Addressee, typename Kind>
class Mail {
 public:
  bool empty() const { return letters_.empty(); }
  // The memory that Deliver frees.
  size_t passing_bytes() const { return bytes_.capacity() > kKeptBytes ? bytes_.capacity() : 0; }
  void Add(Addressee* to, Kind kind, int64_t number = 0, std::string_view bytes = {}) {
    letters_.push_back({to, number, static_cast<uint32_t>(bytes.size()), kind});
    bytes_.append(bytes);
  }
  // Takes all letters of `later`.
  void Append(Mail* later) {
    if (empty()) {
      letters_.swap(later->letters_);
      bytes_.swap(later->bytes_);
      return;
    }
    letters_.insert(letters_.end(), later->letters_.begin(), later->letters_.end());
    bytes_.append(later->bytes_);
    later->Clear();
  }
  // Hands each letter to its addressee. That must add none to this mail.
  void Deliver() {
    std::string_view rest = bytes_;
    for (const Letter& letter : letters_) {
      letter.to->Receive(letter.kind, letter.number, rest.substr(0, letter.size));
      rest.remove_prefix(letter.size);
    }
    Clear();
  }

 private:
  // Under maxmemory, more would take the room of keys.
  static constexpr size_t kKeptBytes = 32 << 10;

  struct Letter {
    Addressee* to;
    int64_t number;
    uint32_t size;
    Kind kind;
  };

  void Clear() {
    letters_.clear();
    bytes_.clear();
    if (bytes_.capacity() > kKeptBytes) bytes_.shrink_to_fit();
  }

  std::vector<Letter> letters_;
  std::string bytes_;
};

template <typename Mail>
class Mailbox {
 public:
  explicit Mailbox(const LoopWaker* receiver) : receiver_(receiver) {}

  // --- the sender
  Mail& outgoing() { return outgoing_; }
  bool has_outgoing() const { return !outgoing_.empty(); }
  void Post(int64_t stamp = 0) {
    if (outgoing_.empty()) return;
    std::unique_lock<std::mutex> lock(mutex_);
    const bool is_awake = !posted_.empty();
    if (!is_awake) posted_stamp_ = stamp;
    posted_.Append(&outgoing_);
    lock.unlock();
    if (!is_awake) receiver_->Wake();
  }
  // The stamp of the first post that is not yet delivered in full, or INT64_MAX.
  int64_t OldestStamp() {
    const std::lock_guard<std::mutex> lock(mutex_);
    return std::min(posted_stamp_, incoming_stamp_.load(std::memory_order_acquire));
  }
  // The memory that is free once all posts are delivered.
  size_t PassingBytes() {
    const std::lock_guard<std::mutex> lock(mutex_);
    const bool delivers = incoming_stamp_.load(std::memory_order_acquire) != INT64_MAX;
    return posted_.passing_bytes() + (delivers ? incoming_bytes_ : 0);
  }

  // --- the receiver, after each wake
  void Deliver() {
    std::unique_lock<std::mutex> lock(mutex_);
    if (posted_.empty()) return;
    incoming_.Append(&posted_);
    incoming_bytes_ = incoming_.passing_bytes();
    incoming_stamp_.store(std::exchange(posted_stamp_, INT64_MAX), std::memory_order_relaxed);
    lock.unlock();
    incoming_.Deliver();
    incoming_stamp_.store(INT64_MAX, std::memory_order_release);
  }

 private:
  // The two threads write their own mail without sharing a line of the cache.
  static constexpr size_t kApart = 64;

  const LoopWaker* const receiver_;
  alignas(kApart) Mail outgoing_;
  alignas(kApart) std::mutex mutex_;
  Mail posted_;
  int64_t posted_stamp_ = INT64_MAX;
  size_t incoming_bytes_ = 0;
  alignas(kApart) Mail incoming_;
  std::atomic<int64_t> incoming_stamp_ = INT64_MAX;
};

}  // namespace cartwheel
