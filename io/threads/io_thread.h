// IoThread: a thread with a loop of its own, which serves the sockets of some clients. All public
// functions are for the main loop's thread.
#pragma once

#include <uv.h>

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <thread>

#include "io/process/loop_waker.h"
#include "io/threads/letters.h"
#include "io/threads/socket_end.h"

namespace cartwheel {

class IoThread {
 public:
  IoThread(size_t number, const LoopWaker* main_loop, void (*begin)());
  ~IoThread() { Stop(); }
  IoThread(const IoThread&) = delete;
  IoThread& operator=(const IoThread&) = delete;

  const SocketEnd::Place* place() const { return &place_; }
  SocketMail& outgoing() { return to_sockets_.outgoing(); }
  bool has_outgoing() const { return to_sockets_.has_outgoing(); }
  void Post(int64_t now_us) { to_sockets_.Post(now_us); }
  size_t PassingBytes() { return to_sockets_.PassingBytes(); }
  int64_t UnsentSinceUs() { return to_sockets_.OldestStamp(); }
  // Hands the thread's letters to their streams.
  void Deliver() { to_loop_.Deliver(); }
  // Waits until the thread has carried out all letters, and has ended. All streams must be closing.
  void Stop();

  size_t streams = 0;

 private:
  static constexpr size_t kRoomBytes = 64 << 10;

  void Run(size_t number);

  LoopWaker waker_;
  Mailbox<SocketMail> to_sockets_{&waker_};
  Mailbox<LoopMail> to_loop_;
  uv_loop_t loop_{};
  const std::unique_ptr<char[]> room_{new char[kRoomBytes]};
  const SocketEnd::Place place_{&loop_, &to_loop_.outgoing(), {room_.get(), kRoomBytes}};
  std::atomic<bool> stops_ = false;
  std::thread thread_;
};

}  // namespace cartwheel
