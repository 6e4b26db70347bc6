// IoThreads: the threads that own the sockets and TLS sessions of clients (the option io-threads).
// The loop calls the owners of their streams while it polls, as it does for its own sockets. It
// must outlive the loop's last run. The loop's thread only.
#pragma once

#include <uv.h>

#include <cstddef>
#include <cstdint>
#include <memory>
#include <vector>

#include "io/network/byte_stream.h"
#include "io/process/loop_waker.h"

namespace cartwheel {

class IoThread;
class ThreadStream;

class IoThreads {
 public:
  // The descriptors that each thread takes: libuv's five, and its waker.
  static constexpr uint32_t kFilesEach = 6;

  // Each thread calls `begin` first.
  IoThreads(uv_loop_t* loop, size_t count, void (*begin)());
  ~IoThreads();
  IoThreads(const IoThreads&) = delete;
  IoThreads& operator=(const IoThreads&) = delete;

  // On the first thread while that has few streams, and otherwise on the one with the fewest.
  std::unique_ptr<ByteStream> NewStream(ByteStream::Owner* owner);
  // Whether the loop must call Post before it sleeps.
  bool has_outgoing() const;
  // Sends what the streams were told to do. Wakes each thread once at most.
  void Post(int64_t now_us);
  // The time of the first Post that a thread has not yet carried out, or INT64_MAX.
  int64_t UnsentSinceUs();
  // The memory of the replies on their way to a thread. The sockets may take them at once.
  size_t PassingBytes();
  // All streams must be closing. Ends the threads, and calls OnClosed of all owners.
  void Stop();

  // --- for streams
  // Calls Resume in the next turn.
  void ResumeSoon(ThreadStream* stream);
  void Forget(ThreadStream* stream) { std::erase(resuming_, stream); }
  void NotePassing(size_t before, size_t now) { passing_bytes_ += now - before; }

 private:
  void Deliver();

  LoopWaker waker_;
  std::vector<std::unique_ptr<IoThread>> threads_;
  std::vector<ThreadStream*> resuming_;
  size_t passing_bytes_ = 0;  // of the streams; the letters come on top
};

}  // namespace cartwheel
