#include "ctl/frame/connection.h"

#include <fmt/format.h>
#include <netinet/tcp.h>

#include <algorithm>
#include <utility>

#include "base/check.h"
#include "ctl/frame/level.h"
#include "io/network/hosts.h"
#include "protocol/reply_writer.h"

namespace cartwheel::ctl {
namespace {

constexpr int64_t kDialTimeoutMs = 10'000;
constexpr int64_t kReplyTimeoutMs = 60'000;
constexpr unsigned kKeepAliveSeconds = 15;
// The kernel ends a connection whose other machine has acknowledged nothing for this long.
constexpr unsigned kDeadMachineMs = 90'000;
constexpr size_t kMostLineBytes = 64 << 10;
// libuv reads on while the socket has bytes, and a fast sender must not fill the memory.
constexpr size_t kReadAheadBytes = 1 << 20;

}  // namespace

Connection::Connection(Endpoint endpoint) : endpoint_(std::move(endpoint)) {
  CHECK(uv_loop_init(&loop_) == 0 && uv_timer_init(&loop_, &timer_) == 0);
  stream_.emplace(&loop_, static_cast<NetStream::Owner*>(this));
}

Connection::~Connection() {
  stream_->Close();
  uv_close(reinterpret_cast<uv_handle_t*>(&timer_), nullptr);
  uv_run(&loop_, UV_RUN_DEFAULT);
  uv_loop_close(&loop_);
}

Result<std::unique_ptr<Connection>> Connection::Open(const Endpoint& endpoint,
                                                     std::optional<int64_t> timeout_ms) {
  const auto ips = LookUpHost(endpoint.host);
  Status failure{ErrorCode::kIo, fmt::format("{}: cannot find the host: {}", endpoint.Name(),
                                             ips ? "no address" : ips.error().message)};
  for (const std::string& ip : ips.value_or(std::vector<std::string>())) {
    std::unique_ptr<Connection> connection(new Connection(endpoint));
    connection->timeout_ms_ = timeout_ms.value_or(kDialTimeoutMs);
    auto opened = connection->Dial(ip).and_then([&] { return connection->LogIn(); });
    if (opened && endpoint.checks_level) opened = CheckRingLevel(connection.get());
    connection->timeout_ms_ = timeout_ms.value_or(kReplyTimeoutMs);
    if (opened) return connection;
    failure = opened.error();
    if (connection->is_connected_) break;
  }
  return std::unexpected(failure);
}

Result<void> Connection::Dial(const std::string& ip) {
  sockaddr_storage address{};
  int error =
      IsIpv6(ip)
          ? uv_ip6_addr(ip.c_str(), endpoint_.port, reinterpret_cast<sockaddr_in6*>(&address))
          : uv_ip4_addr(ip.c_str(), endpoint_.port, reinterpret_cast<sockaddr_in*>(&address));
  if (error == 0) error = stream_->Connect(reinterpret_cast<const sockaddr*>(&address));
  if (error != 0) OnConnected(error);
  if (auto connected = Await([this] { return is_connected_; }); !connected) return connected;
  uv_tcp_nodelay(stream_->tcp(), 1);
  uv_tcp_keepalive(stream_->tcp(), 1, kKeepAliveSeconds);
  setsockopt(stream_->fd(), IPPROTO_TCP, TCP_USER_TIMEOUT, &kDeadMachineMs, sizeof(kDeadMachineMs));
  if (endpoint_.tls == nullptr) return {};
  const bool has_name = ip != endpoint_.host;
  const auto context = endpoint_.tls->ContextFor(endpoint_.host);
  if (!context) return std::unexpected(context.error());
  stream_->Secure(TlsSession::Dial(*context, "", has_name ? endpoint_.host : ""));
  return Await([this] { return !stream_->securing(); });
}

Result<void> Connection::LogIn() {
  const auto& password = endpoint_.password;
  if (!password) {
    Send({"PING"});
  } else if (endpoint_.user.empty()) {
    Send({"AUTH", *password});
  } else {
    Send({"AUTH", endpoint_.user, *password});
  }
  const auto reply = Receive();
  if (!reply && endpoint_.tls == nullptr) {
    return Error(ErrorCode::kIo, reply.error().message + " (is this port for TLS?)");
  }
  if (!reply) return std::unexpected(reply.error());
  // Other errors of PING, such as -LOADING, say nothing against the login.
  if (!reply->is_error() || (!password && !reply->text.starts_with("NOAUTH"))) return {};
  return Error(ErrorCode::kInvalid,
               password ? fmt::format("{} refuses the login: {}", endpoint_.Name(), reply->text)
                        : fmt::format("{} needs a password: {} (set {})", endpoint_.Name(),
                                      reply->text, endpoint_.password_variable));
}

void Connection::Send(std::span<const std::string_view> command) {
  WriteCommand(command, &output_);
}

void Connection::StartWriting() {
  if (output_.empty() || stream_->busy() || failure_) return;
  const ssize_t taken = stream_->TryWrite(output_);
  int error = static_cast<int>(std::min<ssize_t>(taken, 0));
  if (error == 0 && taken < std::ssize(output_)) {
    error = stream_->Keep(std::move(output_), static_cast<size_t>(taken));
  }
  output_.clear();
  OnWritten(error);
}

Result<void> Connection::Flush() {
  return Await([this] { return output_.empty() && !stream_->busy() && !failure_; });
}

Result<Reply> Connection::Receive() {
  Reply reply;
  StartWriting();
  for (;;) {
    const ReplyParser::Outcome outcome = parser_.Next(&reply);
    if (outcome == ReplyParser::Outcome::kReply) {
      const bool has_left =
          endpoint_.is_of_ring && reply.is_error() && reply.text.starts_with("MOVED ");
      if (!has_left) return reply;
      failure_ = Status{ErrorCode::kIo, endpoint_.Name() + ": it has left its ring"};
      return std::unexpected(*failure_);
    }
    if (outcome == ReplyParser::Outcome::kError) {
      Fail("it does not speak Redis's protocol: " + parser_.error());
      input_.Consume(input_.size());
    }
    const auto bytes = Peek();
    if (!bytes) return std::unexpected(bytes.error());
    parser_.Feed(*bytes);
    Consume(bytes->size());
  }
}

Result<Reply> Connection::Call(std::span<const std::string_view> command) {
  Send(command);
  auto reply = Receive();
  if (!reply || !reply->is_error()) return reply;
  return Error(ErrorCode::kInvalid,
               fmt::format("{} refuses {}: {}", endpoint_.Name(), command[0], reply->text));
}

Result<std::string> Connection::ReadLine() {
  for (size_t least = 1;;) {
    const auto bytes = Peek(least);
    if (!bytes) return std::unexpected(bytes.error());
    const size_t end = bytes->find('\n');
    if (end == std::string_view::npos) {
      if (bytes->size() > kMostLineBytes) Fail("it sends a line without an end");
      least = bytes->size() + 1;
      continue;
    }
    std::string line(bytes->substr(0, end));
    Consume(end + 1);
    if (line.ends_with('\r')) line.pop_back();
    if (!line.empty()) return line;
    least = 1;
  }
}

Result<std::string_view> Connection::Peek(size_t least) {
  return Await([&] { return input_.size() >= least; }).transform([this] { return input(); });
}

Result<std::string_view> Connection::PeekFor(int64_t wait_ms) {
  return Turn([this] { return input_.size() > 0; }, std::max<int64_t>(wait_ms, 1))
      .transform([this](bool) { return input(); });
}

Result<void> Connection::Await(const std::function<bool()>& done) {
  const auto in_time = Turn(done, timeout_ms_);
  if (!in_time) return std::unexpected(in_time.error());
  if (*in_time) return {};
  Fail(fmt::format("no answer within {} s", timeout_ms_ / 1000));
  return Await([] { return false; });
}

Result<bool> Connection::Turn(const std::function<bool()>& done, int64_t silence_ms) {
  const auto activity = [this] { return std::pair(bytes_moved_, stream_->UnsentBytes()); };
  uv_update_time(&loop_);
  uint64_t active_ms = uv_now(&loop_);
  for (;;) {
    StartWriting();
    if (done()) return true;
    if (failure_) return std::unexpected(*failure_);
    const int64_t left_ms = silence_ms - static_cast<int64_t>(uv_now(&loop_) - active_ms);
    if (silence_ms > 0 && left_ms <= 0) return false;
    // The timer only ends the wait. It repeats, because it may fire before the loop polls.
    const auto period_ms = static_cast<uint64_t>(silence_ms > 0 ? left_ms : kReplyTimeoutMs);
    uv_timer_start(
        &timer_, [](uv_timer_t*) {}, period_ms, period_ms);
    if (is_connected_) stream_->StartReading();
    const auto before = activity();
    uv_run(&loop_, UV_RUN_ONCE);
    if (activity() != before) active_ms = uv_now(&loop_);
  }
}

void Connection::Fail(std::string_view why) {
  if (!failure_) failure_ = Status{ErrorCode::kIo, fmt::format("{}: {}", endpoint_.Name(), why)};
}

void Connection::OnRead(std::string_view bytes) {
  input_.Commit(bytes.size());
  bytes_moved_ += bytes.size();
  if (input_.size() >= kReadAheadBytes) stream_->StopReading();
}

void Connection::OnReadEnd(int error) {
  stream_->StopReading();
  Fail(error == UV_EOF ? "it closed the connection" : stream_->Explain(error));
}

void Connection::OnWritten(int error) {
  if (error != 0) Fail(stream_->Explain(error));
}

void Connection::OnConnected(int error) {
  is_connected_ = error == 0;
  if (error != 0) Fail(fmt::format("cannot connect: {}", uv_strerror(error)));
}

}  // namespace cartwheel::ctl
