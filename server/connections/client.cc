#include "server/connections/client.h"

#include <algorithm>
#include <utility>

#include "io/network/listener.h"
#include "io/network/socket_buffers.h"
#include "io/network/stream.h"
#include "server/connections/authentication.h"

namespace cartwheel {
namespace {

constexpr size_t kStrangerWindowBytes = 2 << 10;
constexpr size_t kLargeOutputWindowBytes = 256 << 10;

}  // namespace

Client::Client(uv_loop_t* loop, Server* server, const ClientEvents* events, InputBudget* budget,
               ClientPort port, IoThreads* threads)
    : server_(server),
      events_(events),
      port_(port),
      allowance_(budget),
      pipeline_(server, [this] { events_->woken(this); }),
      warm_up_(loop) {
  Owner* const owner = this;
  if (threads == nullptr) {
    stream_ = std::make_unique<NetStream>(loop, owner, port == ClientPort::kUnixSocket);
    return;
  }
  stream_ = threads->NewStream(owner);
  // One thread may report a push before another reports that the waiting client has left.
  pipeline_.pops().DoubtClientIf([this] { return HasHungUp(fd()); });
}

Client::Client(uv_loop_t* loop, Server* server, const ClientEvents* events, InputBudget* budget,
               int socket)
    : Client(loop, server, events, budget, ClientPort::kUnixSocket, nullptr) {
  static_cast<NetStream&>(*stream_).Adopt(socket);
}

int Client::Accept(uv_stream_t* listener) {
  Session& own = session();
  own.connected_at_us = own.last_command_at_us = server_->now.mono_us;
  own.sentinel = port_ == ClientPort::kSentinel;
  own.tls = port_ == ClientPort::kTls || (own.sentinel && server_->options.port == 0);
  if (!own.tls) return stream_->Accept(listener, nullptr);
  std::unique_ptr<TlsSession> tls = TlsSession::Accept(server_->tls.clients);
  tls->set_name_field(server_->options.tls.auth_clients_user);
  return stream_->Accept(listener, std::move(tls));
}

void Client::Start(uint64_t id) {
  Session& own = session();
  own.id = id;
  own.fd = stream_->fd();
  own.unix_socket = port_ == ClientPort::kUnixSocket;
  if (own.unix_socket) {
    own.local = true;
    own.address = own.local_address = server_->options.unixsocket + ":0";
  } else {
    own.local = PeerIsLoopback(own.fd);
    own.address = PeerAddress(own.fd);
    own.local_address = LocalAddress(own.fd);
    TuneClientSocket(own.fd, static_cast<int>(server_->options.tcp_keepalive_s));
  }
  NoteStranger();
  FollowWindows();
  StartReading();
}

void Client::NoteStranger() {
  const bool stranger = server_->NeedsAuth(session());
  if (stranger == (stranger_since_us_ != 0)) return;
  stranger_since_us_ = stranger ? server_->now.mono_us : 0;
  if (!session().unix_socket) (stranger ? KeepSocketBuffersSmall : FreeSocketBuffers)(session().fd);
}

int64_t Client::StrangerForUs() const {
  return stranger_since_us_ == 0 ? 0 : server_->now.mono_us - stranger_since_us_;
}

void Client::Refuse(std::string_view line) {
  refusal_ = line;
  securing() ? StartReading() : OnSecured();
}

void Client::OnSecured() {
  if (refusal_.empty()) {
    CheckCertificate(server_, &session(), stream_->PeerNames());
    NoteStranger();
    return FollowWindows();
  }
  if (!stream_->busy()) stream_->TryWrite(std::string(refusal_) + "\r\n");
  Close();
}

// The bytes of a turn, for a client that is not held to reading little.
size_t Client::FreeTurnBytes() {
  // While input waits in the buffer, a smaller allowance would free no memory.
  if (is_renewal_due_ && WantsSocketInput()) {
    is_renewal_due_ = false;
    allowance_.Renew();
  }
  const size_t awaited = awaited_bytes();
  if (awaited < InputBudget::kOwnBytes) return allowance_.bytes();
  // The rest of a begun command needs no allowance. With many arguments, we can only guess it.
  const size_t rest = std::max(awaited - std::min(awaited, session().input_bytes), awaited / 8);
  return std::min(allowance_.bytes() + rest, InputBudget::kMostBytes);
}

void Client::FollowWindows() {
  turn_bytes_ = InputBudget::kOwnBytes;
  std::pair windows(turn_bytes_, turn_bytes_);
  if (stranger_since_us_ != 0) {
    windows = {kStrangerWindowBytes, kStrangerWindowBytes};
  } else if (reading == Reading::kFreely || reading == Reading::kAdmitted) {
    turn_bytes_ = FreeTurnBytes();
    windows = {turn_bytes_, kLargeOutputWindowBytes};
  }
  if (windows_ == windows) return;
  windows_ = windows;
  stream_->SetWindows(windows.first, windows.second);
}

void Client::ReturnUnusedAllowance() {
  if (!allowance_.borrows() || std::exchange(has_used_allowance_, false) || !spool_.empty()) return;
  pipeline_.ReleaseInput();
  if (session().input_allocated_bytes > 2 * InputBudget::kOwnBytes) return;
  is_renewal_due_ = false;
  allowance_.GiveBack();
  FollowWindows();
}

// A buffer may wait for the next large command only if neither keys nor clients lack its memory.
void Client::ReleaseSpareInput() {
  if (allowance_.IsCrowded() && !allowance_.borrows()) return pipeline_.ReleaseInput();
  if (session().input_allocated_bytes <= 2 * allowance_.bytes()) return;
  if (allowance_.bytes() < InputBudget::kMostBytes || server_->options.BoundsProcess()) {
    pipeline_.ReleaseInput();
  }
}

std::span<char> Client::Room() {
  if (spools_) return spool_.Prepare();
  const bool is_last_read = read_bytes_ + InputBuffer::kMinReadBytes >= turn_bytes_;
  return pipeline_.Prepare(is_last_read ? InputBuffer::kMinReadBytes : turn_bytes_ - read_bytes_);
}

void Client::StartReading() {
  if (stream_->StartReading() != 0) return Close();
  reading_ = true;
}

void Client::StopReading() {
  if (reading_) stream_->StopReading();
  reading_ = false;
}

void Client::OnSocketFull() {
  session().kept_bytes = stream_->kept_bytes();
  CountUnread();
}

// The output of subscribers and monitors has bounds of its own.
void Client::CountUnread() {
  const Session& own = session();
  size_t bytes = pipeline_.output_bytes() + own.kept_bytes;
  if (bytes != 0 && (closing() || own.Subscriptions() > 0 || own.monitor)) bytes = 0;
  unread_bytes_ = server_->reads.CountUnread(unread_bytes_, bytes);
}

void Client::OnWritten(int error) {
  session().kept_bytes = 0;
  error == 0 ? events_->woken(this) : NoteGone();
}

void Client::OnReadEnd(int error) {
  if (error == UV_EPROTO) events_->tls_failed(this, stream_->Explain(error));
  if (securing()) return Close();
  end_of_input_ = true;
  pipeline_.pops().DoubtClient();
  StopReading();
  error == UV_EOF ? events_->woken(this) : NoteGone();
}

void Client::OnRead(std::string_view bytes) {
  // Such a client would wait for ever for the other half of its handshake.
  if (!std::exchange(has_spoken_, true) && port_ != ClientPort::kUnixSocket && !session().tls &&
      TlsSession::Begins(bytes)) {
    events_->tls_failed(this, "it speaks TLS, and this port is for plain text: see tls-port");
    return Close();
  }
  server_->counters.input_bytes += bytes.size();
  session().received_bytes += bytes.size();
  spools_ ? spool_.Commit(bytes.size()) : pipeline_.Commit(bytes.size());
  read_bytes_ += bytes.size();
  if (read_bytes_ >= InputBudget::kOwnBytes) {
    is_renewal_due_ = has_used_allowance_ = true;
    // If another read does not fit, reading stops until this turn's end.
    if (read_bytes_ + InputBuffer::kMinReadBytes > turn_bytes_) StopReading();
    if (reading == Reading::kLittle) reading = Reading::kFreely;
  }
  events_->woken(this);
}

void Client::Grant(size_t commands) {
  pipeline_.Grant(commands);
  read_bytes_ = 0;
}

void Client::ProcessWithoutSocket() {
  if (CanFeed()) pipeline_.Commit(spool_.MoveTo(pipeline_.Prepare(turn_bytes_)));
  pipeline_.Process();
  if (const size_t bytes = pipeline_.Writable(UINT64_MAX).size()) pipeline_.Consume(bytes);
  if (CanFeed()) events_->woken(this);
}

void Client::Process() {
  if (running_out_ && leaves_) return ProcessWithoutSocket();
  pipeline_.Process();
  ReleaseSpareInput();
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
  pipeline_.Commit(spool_.MoveTo(pipeline_.Prepare(turn_bytes_)));
  events_->woken(this);
}

// Also decides where that input goes.
bool Client::WantsSocketInput() {
  spools_ = leaves_ || (stream_->busy() && pipeline_.AwaitsReader());
  if (spools_) return leaves_ || !IsSpoolFull();
  return spool_.empty() && PipelineTakesInput();
}

void Client::FollowInputWish() {
  FollowWindows();
  if (end_of_input_ || !WantsSocketInput()) return StopReading();
  if (!reading_) StartReading();
}

int64_t Client::StuckForUs() {
  const bool is_full = (spools_ && !leaves_ && IsSpoolFull()) ||
                       (unread_bytes_ != 0 && stream_->busy() && server_->reads.WaitsForReaders());
  // The kernel takes more only when a third of its buffer is free, which may be megabytes.
  const uint64_t taken =
      session().sent_bytes - stream_->UnsentBytes() - (is_full ? UntakenSocketBytes(fd()) : 0);
  if (std::exchange(taken_bytes_, taken) != taken || !is_full) taken_at_us_ = server_->now.mono_us;
  return server_->now.mono_us - taken_at_us_;
}

// The kernel may still hold commands, so reading goes on to their end.
void Client::NoteGone() {
  if (closing()) return;
  gone_ = true;
  pipeline_.NoteGone();
  pipeline_.pops().DoubtClient();
  events_->woken(this);
}

bool Client::HasLeftCommands() const {
  return !closing() && !leaves_ && !reading_ && !stream_->busy() &&
         (!Quiet() || reading == Reading::kWaits) && (end_of_input_ || HasHungUp(fd()));
}

void Client::Leave() {
  leaves_ = true;
  reading = Reading::kLittle;
  NoteGone();
}

bool Client::HasLeftUnseen() const {
  return !reading_ && !end_of_input_ && !leaves_ && pipeline_.HeldUp() && HasHungUp(fd());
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
  if (!stream_->busy() && (end_of_input_ || gone_) && pipeline_.HeldUp()) {
    // A blocked client has disconnected. It may still read the replies before that command.
    if (!gone_ && !Write(stored)) return false;
    CloseOnceSent();
    return true;
  }
  if (leaves_ && end_of_input_) {
    Close();
    return true;
  }
  const bool is_done = stream_->busy() || Write(leaves_ ? UINT64_MAX : stored);
  if (allowance_.IsCrowded()) pipeline_.ReleaseOutput();
  if (CanFeed()) events_->woken(this);
  if ((end_of_input_ || pipeline_.closing()) && Quiet()) {
    CloseOnceSent();
    return true;
  }
  FollowInputWish();
  return is_done;
}

// If it must wait, the stream's word or the next sweep makes Flush try again.
void Client::CloseOnceSent() {
  if (gone_) return Close();
  if (!stream_->Drain()) return;
  if (!HasUnconfirmedPops() || CheckSentBytes(session().fd) != SentBytes::kUnderWay) Close();
}

bool Client::Write(uint64_t stored) {
  const std::string_view ready = pipeline_.Writable(stored);
  const bool all = ready.size() == pipeline_.output_bytes();
  if (ready.empty()) return all;
  const ssize_t written = gone_ ? 0 : stream_->TryWrite(ready);
  if (written < 0) NoteGone();
  if (!gone_) server_->counters.output_bytes += ready.size();
  session().sent_bytes += ready.size();
  const auto count = static_cast<size_t>(written);
  if (gone_ || count == ready.size()) {
    pipeline_.Consume(ready.size());
    session().kept_bytes = stream_->kept_bytes();
    return all;
  }
  std::string rest;
  if (all) {
    pipeline_.Swap(&rest);
  } else {
    rest = ready.substr(count);
    pipeline_.Consume(ready.size());
  }
  if (stream_->Keep(std::move(rest), all ? count : 0) != 0) NoteGone();
  session().kept_bytes = stream_->passing() ? 0 : stream_->kept_bytes();
  return true;
}

bool Client::Quiet() const {
  return (spool_.empty() || pipeline_.closing()) && pipeline_.Idle() &&
         pipeline_.output_bytes() == 0 && !stream_->busy();
}

void Client::Finish() {
  if (closing()) return;
  StopReading();
  end_of_input_ = true;
  if (Quiet() && Drain()) Close();
}

void Client::Close() {
  if (closing()) return;
  if (!gone_ && pipeline_.output_bytes() == 0) pipeline_.pops().NoteWritten();
  pipeline_.pops().DoubtClient();
  reading_ = false;
  stream_->Close();
  if (!leaves_ || spool_.empty()) spool_.Clear();
  CountUnread();
  pipeline_.AbandonWait();  // the socket closes only later
}

void Client::OnClosed() {
  if (stream_->has_sent_all()) pipeline_.pops().ConfirmWritten();
  events_->closed(this);
}

}  // namespace cartwheel
