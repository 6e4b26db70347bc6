// ByteStream: an accepted connection, as the loop sees it. NetStream keeps the socket on the loop
// (io/network/stream.h), and ThreadStream on another thread (io/threads/thread_stream.h). The
// loop's thread only.
#pragma once

#include <uv.h>

#include <cstddef>
#include <memory>
#include <span>
#include <string>
#include <string_view>

#include "io/network/tls_session.h"

namespace cartwheel {

class ByteStream {
 public:
  // Errors are libuv's. Explain turns them into text.
  class Owner {
   public:
    // Returns room for the next bytes.
    virtual std::span<char> Room() = 0;
    // These bytes have come into the room.
    virtual void OnRead(std::string_view bytes) = 0;
    // No more bytes come. The error is UV_EOF if the peer has only closed its side.
    virtual void OnReadEnd(int error) = 0;
    // The kept bytes are no longer passing: they wait for the peer.
    virtual void OnSocketFull() {}
    // The stream is no longer busy.
    virtual void OnWritten(int error) = 0;
    // The loop has let go of the stream. The owner may destroy or reopen it.
    virtual void OnClosed() = 0;
    virtual void OnConnected(int /*error*/) {}
    // The TLS handshake is done, so the owner may write.
    virtual void OnSecured() {}

   protected:
    ~Owner() = default;
  };

  ByteStream() = default;
  ByteStream(const ByteStream&) = delete;
  ByteStream& operator=(const ByteStream&) = delete;
  virtual ~ByteStream() = default;

  // Takes the waiting connection of a client. `tls` may be null. Returns 0 or an error.
  virtual int Accept(uv_stream_t* listener, std::unique_ptr<TlsSession> tls) = 0;
  // For options and questions only. It is valid until Close.
  virtual int fd() const = 0;
  virtual bool securing() const = 0;
  // From OnSecured on: those of TlsSession.
  virtual std::string PeerNames() const = 0;
  // How many bytes may be on their way between the owner and the socket, in each direction.
  virtual void SetWindows(size_t input_bytes, size_t output_bytes) = 0;

  virtual int StartReading() = 0;
  virtual void StopReading() = 0;

  // While true, the owner must not begin another write.
  bool busy() const { return writing_; }
  // Returns how many bytes the stream took, or an error. The owner passes the rest to Keep.
  virtual ssize_t TryWrite(std::string_view bytes) = 0;
  // Keeps `bytes` from `offset` on until they are written. Returns 0 or an error.
  virtual int Keep(std::string bytes, size_t offset) = 0;
  // The memory of the kept bytes.
  virtual size_t kept_bytes() const = 0;
  // Whether those are still on their way to the socket, which may take them at once.
  virtual bool passing() const { return false; }
  // Falls whenever the socket takes kept bytes. The news may take until the next call.
  virtual size_t UnsentBytes() const = 0;
  // Whether the kernel has all that was written. If not, the stream is busy until it has.
  virtual bool Drain() = 0;

  virtual void Close() = 0;
  bool closing() const { return closing_; }
  // From OnClosed on: whether the kernel had all bytes at the end, and the peer had refused none.
  bool has_sent_all() const { return has_sent_all_; }
  virtual std::string Explain(int error) const = 0;

 protected:
  bool writing_ = false;
  bool closing_ = false;
  bool has_sent_all_ = false;
};

}  // namespace cartwheel
