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
        error == 0 ? events_->woken(this) : NoteGone();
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
    auto* const self = static_cast<Client*>(handle->data);
    const std::span<char> space =
        self->spools_ ? self->spool_.Prepare() : self->pipeline_.Prepare();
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
  if (count < 0) {
    end_of_input_ = true;
    pipeline_.pops().DoubtClient();
    StopReading();
    return count == UV_EOF ? events_->woken(this) : NoteGone();
  }
  server_->counters.input_bytes += static_cast<uint64_t>(count);
  spools_ ? spool_.Commit(static_cast<size_t>(count))
          : pipeline_.Commit(static_cast<size_t>(count));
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
  WarmUpForLarge();
  if (!spool_.empty()) FeedFromSpool();
  if (!WantsSocketInput()) StopReading();
}

void Client::FeedFromSpool() {
  session().input_bytes += spool_.size();
  session().input_allocated_bytes += spool_.size();
  if (!CanFeed()) return;
  pipeline_.Commit(spool_.MoveTo(pipeline_.Prepare()));
  events_->woken(this);
}

// Also decides where that input goes.
bool Client::WantsSocketInput() {
  spools_ = writer_.busy() && pipeline_.AwaitsReader();
  if (spools_) return spool_.size() < server_->options.MostSpooledBytes();
  return spool_.empty() && PipelineTakesInput();
}

void Client::FollowInputWish() {
  if (end_of_input_ || !WantsSocketInput()) return StopReading();
  if (!reading_) StartReading();
}

int64_t Client::StuckForUs() {
  const uint64_t taken = written_bytes_ - uv_stream_get_write_queue_size(stream());
  const bool is_full = spools_ && spool_.size() >= server_->options.MostSpooledBytes();
  if (std::exchange(taken_bytes_, taken) != taken || !is_full) taken_at_us_ = server_->now.mono_us;
  return server_->now.mono_us - taken_at_us_;
}

// The kernel may still hold commands, so reading goes on to their end.
void Client::NoteGone() {
  if (closing()) return;
  gone_ = true;
  pipeline_.pops().DoubtClient();
  events_->woken(this);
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
  if (closing()) return true;
  if (!writer_.busy() && (end_of_input_ || gone_) && pipeline_.HeldUp()) {
    Close();  // a blocked client has disconnected
    return true;
  }
  const bool is_done = writer_.busy() || Write(stored);
  if (CanFeed()) events_->woken(this);
  if ((end_of_input_ || pipeline_.closing()) && Quiet()) {
    // The next sweep looks again.
    if (gone_ || !HasUnconfirmedPops() || CheckSentBytes(session().fd) != SentBytes::kUnderWay)
      Close();
    return true;
  }
  FollowInputWish();
  return is_done;
}

bool Client::Write(uint64_t stored) {
  const std::string_view ready = pipeline_.Writable(stored);
  const bool all = ready.size() == pipeline_.output_bytes();
  if (ready.empty()) return all;
  const ssize_t written = gone_ ? 0 : writer_.TryWrite(ready);
  if (written < 0) NoteGone();
  if (!gone_) server_->counters.output_bytes += ready.size();
  written_bytes_ += ready.size();
  const auto count = static_cast<size_t>(written);
  if (gone_ || count == ready.size()) {
    pipeline_.Consume(ready.size());
    return all;
  }
  std::string rest;
  if (all) {
    pipeline_.Swap(&rest);
  } else {
    rest = ready.substr(count);
    pipeline_.Consume(ready.size());
  }
  if (writer_.Keep(std::move(rest), all ? count : 0) != 0) NoteGone();
  session().kept_bytes = writer_.kept_bytes();
  return true;
}

bool Client::Quiet() const {
  return (spool_.empty() || pipeline_.closing()) && pipeline_.Idle() &&
         pipeline_.output_bytes() == 0 && !writer_.busy();
}

void Client::Finish() {
  if (closing()) return;
  StopReading();
  end_of_input_ = true;
  if (Quiet()) Close();
}

void Client::Close() {
  if (closing()) return;
  if (HasUnconfirmedPops() && !gone_ && output_bytes() == 0 &&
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
