// ThreadStream: the loop's end of a connection whose socket is on an I/O thread. To its owner it
// looks like a socket whose buffers are larger by the windows. So a small request costs two
// letters, and none has to be acknowledged. The loop's thread only.
//
// - The thread reads only as far as its credit goes. Bytes that come while the owner does not read
//   wait here, and earn no new credit.
// - TryWrite takes bytes as far as the output window goes. Then the owner must Keep, and waits
//   until the kernel has all.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "io/network/byte_stream.h"
#include "io/threads/io_thread.h"

namespace cartwheel {

class IoThreads;

class ThreadStream final : public ByteStream {
 public:
  ThreadStream(IoThreads* threads, IoThread* thread, Owner* owner);

  int Accept(uv_stream_t* listener, std::unique_ptr<TlsSession> tls) override;
  int fd() const override { return fd_; }
  bool securing() const override { return securing_; }
  std::string PeerNames() const override { return peer_names_; }
  void SetWindows(size_t input_bytes, size_t output_bytes) override;
  int StartReading() override;
  void StopReading() override { reads_ = false; }
  ssize_t TryWrite(std::string_view bytes) override;
  int Keep(std::string bytes, size_t offset) override;
  size_t kept_bytes() const override { return kept_bytes_; }
  bool passing() const override { return passing_bytes_ > 0; }
  size_t UnsentBytes() const override;
  bool Drain() override;
  void Close() override;
  std::string Explain(int error) const override;

  // --- for the mail, and for IoThreads. Each may destroy the stream.
  void Receive(ToLoop kind, int64_t number, std::string_view bytes);
  void Resume();

 private:
  static constexpr int64_t kFirstWindow = 2 << 10;

  void Tell(ToSocket kind, int64_t number = 0, std::string_view bytes = {}) const {
    thread_.outgoing().Add(other_end_.get(), kind, number, bytes);
  }
  // Returns the bytes that the owner has not taken.
  std::string_view HandOver(std::string_view bytes);
  void HandOverHeld();
  void RenewCredit();
  void Confirm();
  void SetPassing(size_t bytes);
  void End();

  IoThreads& threads_;
  IoThread& thread_;
  Owner& owner_;
  std::unique_ptr<SocketEnd> other_end_;  // null if Accept has failed
  int fd_ = -1;
  bool securing_ = false;
  std::string peer_names_;
  int64_t input_window_ = kFirstWindow;
  int64_t output_window_ = kFirstWindow;

  bool reads_ = false;
  bool resumes_ = false;  // IoThreads will call Resume
  int64_t granted_ = 0;   // credit for which the owner has got no bytes yet
  std::string held_;
  int read_end_ = 0;  // the error that follows held_
  std::string failure_;

  int64_t unconfirmed_ = 0;  // bytes since the last kConfirm
  size_t kept_bytes_ = 0;
  size_t passing_bytes_ = 0;  // their memory, until the thread answers
  size_t unsent_bytes_ = 0;
};

}  // namespace cartwheel
