// NetStream: one connection that reads, writes and closes, plain or through TLS. Clients, bus links
// and MIGRATE use it. It writes at once, and keeps the bytes that the socket does not take yet. A
// write usually costs one system call. Only the thread of its loop.
#pragma once

#include <uv.h>

#include <cstddef>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/rope.h"
#include "io/network/byte_stream.h"
#include "io/network/tls_session.h"

namespace cartwheel {

class NetStream final : public ByteStream {
 public:
  NetStream(uv_loop_t* loop, Owner* owner, bool unix_socket = false);

  int Connect(const sockaddr* address);
  int Accept(uv_stream_t* listener, std::unique_ptr<TlsSession> tls) override;
  // Takes an open socket.
  void Adopt(int socket);
  // After OnClosed: makes a new TCP socket.
  void Reopen();
  // All later bytes go through TLS. `first` are those of its bytes that the owner has read.
  void Secure(std::unique_ptr<TlsSession> session, std::string_view first = {});

  // Only TLS has bytes on their way. With a small input window, it reads one record at a time.
  void SetWindows(size_t input_bytes, size_t output_bytes) override;
  int StartReading() override;
  // With TLS, the owner still gets the bytes that have left the socket.
  void StopReading() override { uv_read_stop(handle()); }

  ssize_t TryWrite(std::string_view bytes) override;
  int Keep(std::string bytes, size_t offset) override;
  int Keep(Rope bytes);
  // Plain and encrypted. With 0, the kernel has all that was written.
  size_t kept_bytes() const override { return kept_.size() + cipher_.size(); }
  size_t UnsentBytes() const override;
  bool Drain() override { return !writing_; }

  void Close() override { Close(false); }
  // With `resets`, the port is free at once, and the peer may lose unread bytes.
  void Close(bool resets);
  std::string Explain(int error) const override;

  const TlsSession* tls() const { return tls_.get(); }
  bool securing() const override { return tls_ != nullptr && !tls_->established(); }
  std::string PeerNames() const override { return tls_ != nullptr ? tls_->PeerNames() : ""; }
  uv_stream_t* handle() { return &handle_.stream; }
  uv_tcp_t* tcp() { return &handle_.tcp; }
  int fd() const override;

 private:
  void OnCipher(std::string_view bytes);
  ssize_t SendNow(std::string_view bytes) const;
  int SendCipher();
  int EncryptPiece();
  int WriteLater(std::span<const uv_buf_t> buffers);
  void OnWriteDone(int error);
  void Drop();

  uv_loop_t* loop_;
  Owner* owner_;
  union {
    uv_handle_t any;
    uv_stream_t stream;
    uv_tcp_t tcp;
    uv_pipe_t pipe;
  } handle_{};
  uv_connect_t connect_{};
  uv_write_t write_{};
  Rope kept_;

  std::unique_ptr<TlsSession> tls_;
  bool has_small_window_ = false;
  std::unique_ptr<char[]> read_room_;          // only during a read
  std::vector<std::string_view> unencrypted_;  // the rest of kept_, last part first
  std::string cipher_;                         // on its way into the socket
};

}  // namespace cartwheel
