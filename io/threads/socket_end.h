// SocketEnd: the part of a connection that lives on an I/O thread. It owns the socket and the TLS
// session, and does what the loop's letters say. The loop makes it, and destroys it after kClosed.
// In between only the thread touches it, except for `kept`.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "io/network/stream.h"
#include "io/threads/letters.h"

namespace cartwheel {

class SocketEnd final : NetStream::Owner {
 public:
  // What the sockets of one thread share.
  struct Place {
    uv_loop_t* loop;
    LoopMail* mail;
    std::span<char> room;
  };

  SocketEnd(const Place* place, ThreadStream* other_end, int fd, bool unix_socket,
            std::unique_ptr<TlsSession> tls);

  void Receive(ToSocket kind, int64_t number, std::string_view bytes);

  // Bytes that travel without a copy. They belong to the thread from kConfirm to kWritten.
  std::string kept;

 private:
  std::span<char> Room() override;
  void OnRead(std::string_view bytes) override;
  void OnReadEnd(int error) override;
  void OnWritten(int error) override;
  void OnClosed() override {
    Tell(ToLoop::kClosed, write_error_ == 0 && stream_->has_sent_all() ? 1 : 0);
  }
  void OnSecured() override { Tell(ToLoop::kSecured, 0, stream_->PeerNames()); }

  void Tell(ToLoop kind, int64_t number = 0, std::string_view bytes = {}) {
    place_.mail->Add(other_end_, kind, number, bytes);
  }
  void Open();
  void FollowCredit();
  void Write(std::string_view bytes);
  // Returns how many bytes are done with. After an error, all are.
  size_t TryWrite(std::string_view bytes);
  void WriteAll(std::string bytes);
  void GoOnWriting();

  const Place& place_;
  ThreadStream* const other_end_;
  const int fd_;
  const bool unix_socket_;
  std::unique_ptr<TlsSession> tls_;  // until kOpen
  std::optional<NetStream> stream_;
  int64_t credit_ = 0;
  bool reads_ = false;
  bool has_read_all_ = false;
  bool must_confirm_ = false;
  int write_error_ = 0;
  std::string waiting_;  // came while the stream was busy
};

}  // namespace cartwheel
