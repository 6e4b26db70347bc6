// Connection: a client's connection to one server, with blocking calls. Send only queues a command,
// so many commands travel together, and Receive returns their replies in order. It speaks RESP2.
// It does not reconnect. Each connection has a loop of its own, and one thread at a time uses it.
//
// If the connection breaks or times out, this call and all later ones fail with ErrorCode::kIo. An
// error reply that Call meets is ErrorCode::kInvalid. Each message names the server.
// A node of the ring sends MOVED here only after it has left. That counts as a broken connection.
#pragma once

#include <uv.h>

#include <cstddef>
#include <cstdint>
#include <functional>
#include <initializer_list>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "base/status.h"
#include "ctl/frame/endpoint.h"
#include "io/network/stream.h"
#include "protocol/input_buffer.h"
#include "protocol/reply_parser.h"

namespace cartwheel::ctl {

using Words = std::initializer_list<std::string_view>;

class Connection final : NetStream::Owner {
 public:
  // Dials, shakes hands, logs in, and checks the ring's level if the endpoint asks for that. A
  // refused login is ErrorCode::kInvalid. `timeout_ms` holds for these steps, and for all later
  // waits.
  static Result<std::unique_ptr<Connection>> Open(const Endpoint& endpoint,
                                                  std::optional<int64_t> timeout_ms = {});

  Connection(const Connection&) = delete;
  Connection& operator=(const Connection&) = delete;
  ~Connection();

  const Endpoint& endpoint() const { return endpoint_; }
  // A wait fails if no byte moves for this long: a minute at first. With 0, it lasts for as long as
  // the server's machine answers.
  void set_timeout_ms(int64_t timeout_ms) { timeout_ms_ = timeout_ms; }

  void Send(std::span<const std::string_view> command);
  void Send(Words command) { Send(std::span(command.begin(), command.size())); }
  // Queues commands that are RESP already.
  void SendEncoded(std::string_view commands) { output_ += commands; }
  size_t queued_bytes() const { return output_.size(); }
  // Writes what is queued. Every call that waits does so too.
  Result<void> Flush();
  // The next reply. An error reply is a reply like any other.
  Result<Reply> Receive();
  // Sends one command, and returns its reply. No earlier reply may be outstanding.
  Result<Reply> Call(std::span<const std::string_view> command);
  Result<Reply> Call(Words command) { return Call(std::span(command.begin(), command.size())); }

  // These read bytes that are no replies, such as the file after SYNC. Use them only when no reply
  // to an earlier command is outstanding.
  // The next line that is not empty, without its end.
  Result<std::string> ReadLine();
  // The unconsumed bytes, at least `least` of them. The view lasts until the next wait.
  Result<std::string_view> Peek(size_t least = 1);
  // The same, but it waits at most `wait_ms`, and may return no bytes.
  Result<std::string_view> PeekFor(int64_t wait_ms);
  void Consume(size_t bytes) { input_.Consume(bytes); }

 private:
  explicit Connection(Endpoint endpoint);

  Result<void> Dial(const std::string& ip);
  Result<void> LogIn();
  void StartWriting();
  // Turns the loop until `done`. Returns false if no byte moves for `silence_ms`, unless that is 0.
  Result<bool> Turn(const std::function<bool()>& done, int64_t silence_ms);
  Result<void> Await(const std::function<bool()>& done);
  void Fail(std::string_view why);
  std::string_view input() const { return {input_.data(), input_.size()}; }

  std::span<char> Room() override { return input_.Prepare(0); }
  void OnRead(std::string_view bytes) override;
  void OnReadEnd(int error) override;
  void OnWritten(int error) override;
  void OnClosed() override {}
  void OnConnected(int error) override;

  Endpoint endpoint_;
  int64_t timeout_ms_ = 0;
  uv_loop_t loop_{};
  uv_timer_t timer_{};
  std::optional<NetStream> stream_;
  bool is_connected_ = false;
  std::optional<Status> failure_;
  uint64_t bytes_moved_ = 0;
  std::string output_;
  InputBuffer input_;
  ReplyParser parser_;
};

}  // namespace cartwheel::ctl
