#include "server/connections/client.h"

#include <algorithm>
#include <utility>

#include "base/check.h"
#include "server/connections/listener.h"
#include "server/connections/socket_buffers.h"

namespace cartwheel {
namespace {

// The most that a turn reads from one client: a few thousand small commands.
constexpr size_t kTurnBytes = 256 << 10;
constexpr size_t kLittleTurnBytes = 16 << 10;  // before AUTH, too

}  // namespace

Client::Client(uv_loop_t* loop, Server* server, const ClientEvents* events, bool unix_socket)
    : server_(server),
      events_(events),
      unix_socket_(unix_socket),
      pipeline_(server, [this] { events_->woken(this); }),
      warm_up_(loop),
      writer_(stream(), [this](int error) {
        session().kept_bytes = 0;
        if (error == 0) return events_->woken(this);
        Close();
      }) {
  const int error =
      unix_socket ? uv_pipe_init(loop, &handle_.pipe, 0) : uv_tcp_init(loop, &handle_.tcp);
  CHECK(error == 0);
  handle_.any.data = this;
}

int Client::Accept(uv_stream_t* listener) {
  return AcceptWithin(listener, stream(), FileUse::kClient);
}

void Client::Start(uint64_t id) {
  Session& own = session();
  own.id = id;
  own.connected_at_us = own.last_command_at_us = server_->now.mono_us;
  uv_os_fd_t fd = -1;
  uv_fileno(&handle_.any, &fd);
  own.fd = fd;
  own.unix_socket = unix_socket_;
  if (unix_socket_) {
    own.local = true;
    own.address = own.local_address = server_->options.unixsocket + ":0";
  } else {
    own.local = PeerIsLoopback(&handle_.tcp);
    own.address = PeerAddress(&handle_.tcp);
    own.local_address = LocalAddress(&handle_.tcp);
    uv_tcp_nodelay(&handle_.tcp, 1);
    const int64_t delay = server_->options.tcp_keepalive_s;
    if (delay > 0) uv_tcp_keepalive(&handle_.tcp, 1, static_cast<unsigned>(delay));
  }
  NoteStranger();
  StartReading();
}

void Client::NoteStranger() {
  const bool stranger = server_->NeedsAuth(session());
  if (stranger == (stranger_since_us_ != 0)) return;
  stranger_since_us_ = stranger ? server_->now.mono_us : 0;
  if (!unix_socket_) (stranger ? KeepSocketBuffersSmall : FreeSocketBuffers)(session().fd);
}

int64_t Client::StrangerForUs() const {
  return stranger_since_us_ == 0 ? 0 : server_->now.mono_us - stranger_since_us_;
}

void Client::Refuse(std::string_view line) {
  const std::string text = std::string(line) + "\r\n";
  writer_.TryWrite(text);
  Close();
}

void Client::StartReading() {
  const auto allocate = [](uv_handle_t* handle, size_t, uv_buf_t* buffer) {
    const std::span<char> space = static_cast<Client*>(handle->data)->pipeline_.Prepare();
    *buffer = uv_buf_init(space.data(),
                          static_cast<unsigned>(std::min<size_t>(space.size(), size_t{1} << 30)));
  };
  const auto on_read = [](uv_stream_t* stream, ssize_t count, const uv_buf_t*) {
    static_cast<Client*>(stream->data)->OnRead(count);
  };
  if (uv_read_start(stream(), allocate, on_read) != 0) return Close();
  reading_ = true;
}

void Client::StopReading() {
  if (reading_) uv_read_stop(stream());
  reading_ = false;
}

void Client::OnRead(ssize_t count) {
  if (count == 0) return;  // nothing there after all
  if (count == UV_EOF) {
    end_of_input_ = true;
    pipeline_.pops().DoubtClient();
    StopReading();
    return events_->woken(this);
  }
  if (count < 0) return Close();
  server_->counters.input_bytes += static_cast<uint64_t>(count);
  pipeline_.Commit(static_cast<size_t>(count));
  read_bytes_ += static_cast<size_t>(count);
  const bool reads_little = stranger_since_us_ != 0 || reading == Reading::kLittle;
  if (read_bytes_ >= (reads_little ? kLittleTurnBytes : kTurnBytes)) {
    StopReading();  // until this turn's end
    if (reading == Reading::kLittle) reading = Reading::kFreely;
  }
  events_->woken(this);
}

void Client::Grant(size_t commands) {
  pipeline_.Grant(commands);
  read_bytes_ = 0;
}

void Client::Process() {
  pipeline_.Process();
  if (running_out_) return;
  NoteStranger();
  if (!pipeline_.WantsInput()) StopReading();
  WarmUpForLarge();
}

// A command with a large value is coming: the rest of it waits for memory.
void Client::WarmUpForLarge() {
  const size_t awaited = session().input_allocated_bytes;
  const bool large = awaited >= WarmUp::kLeastBytes;
  if (!large || warmed_up_) {
    warmed_up_ = large;
    return;
  }
  warmed_up_ = true;
  StopReading();
  warm_up_.Begin(awaited, [this] { events_->woken(this); });
}

bool Client::Flush(uint64_t stored) {
  if (closing() || writer_.busy()) return true;
  if (end_of_input_ && pipeline_.HeldUp()) {  // a blocked client has disconnected
    Close();
    return true;
  }
  const std::string_view ready = pipeline_.Writable(stored);
  const bool all = ready.size() == pipeline_.output_bytes();
  if (!ready.empty()) {
    const ssize_t written = writer_.TryWrite(ready);
    if (written < 0) {
      Close();
      return true;
    }
    server_->counters.output_bytes += ready.size();
    const size_t count = static_cast<size_t>(written);
    if (count == ready.size()) {
      pipeline_.Consume(count);
    } else {
      std::string rest;
      size_t offset = 0;
      if (all) {
        pipeline_.Swap(&rest);
        offset = count;
      } else {
        rest = ready.substr(count);
        pipeline_.Consume(ready.size());
      }
      if (writer_.Keep(std::move(rest), offset) != 0) Close();
      session().kept_bytes = writer_.kept_bytes();
      return true;
    }
  }
  if ((end_of_input_ || pipeline_.closing()) && Quiet()) {
    // The next sweep looks again.
    if (!HasUnconfirmedPops() || CheckSentBytes(session().fd) != SentBytes::kUnderWay) Close();
    return true;
  }
  const bool wants_input = pipeline_.WantsInput() && !warm_up_.busy() && reading != Reading::kWaits;
  if (!reading_ && !end_of_input_ && wants_input) StartReading();
  return all;
}

bool Client::Quiet() const {
  return pipeline_.Idle() && pipeline_.output_bytes() == 0 && !writer_.busy();
}

void Client::Finish() {
  if (closing()) return;
  StopReading();
  end_of_input_ = true;
  if (Quiet()) Close();
}

void Client::Close() {
  if (closing()) return;
  if (HasUnconfirmedPops() && output_bytes() == 0 &&
      CheckSentBytes(session().fd) != SentBytes::kRefused) {
    pipeline_.pops().Confirm();
  }
  pipeline_.pops().DoubtClient();
  reading_ = false;
  uv_close(&handle_.any, [](uv_handle_t* handle) {
    auto* self = static_cast<Client*>(handle->data);
    self->events_->closed(self);
  });
}

}  // namespace cartwheel
