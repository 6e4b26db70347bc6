#include "server/connections/bus_link.h"

#include <netinet/tcp.h>

#include <algorithm>
#include <cstring>
#include <utility>

#include "base/memory_budgets.h"
#include "io/network/hosts.h"
#include "io/network/listener.h"
#include "io/process/random_bytes.h"

namespace cartwheel {
namespace {

// An idle link keeps no more of its output buffer than this.
constexpr size_t kKeptFrameBytes = 256 << 10;
constexpr unsigned kKeepaliveSeconds = 15;
// The largest batch of frames. The data for a larger one would not stay in the cache.
constexpr size_t kMostAtOnce = 32;
// Room for the rest of a message, beside its longest field or its object.
constexpr uint64_t kFrameSlackBytes = 16 << 20;

// Until the handshake is done, a peer may send only small frames.
constexpr uint64_t kHandshakeBulkBytes = 1024;
constexpr uint64_t kHandshakeInlineBytes = 4096;

ParserLimits LimitsFor(uint64_t max_bulk_bytes) {
  ParserLimits limits;
  limits.max_bulk_bytes = kHandshakeBulkBytes;
  limits.max_inline_bytes = kHandshakeInlineBytes;
  limits.max_command_bytes = 2 * max_bulk_bytes;
  limits.authenticated = false;
  return limits;
}

}  // namespace

BusLink::BusLink(uv_loop_t* loop, const BusLinkEvents* events, HelloRole role,
                 uint64_t max_value_bytes, int64_t now_us)
    : events_(events),
      role_(role),
      started_at_us_(now_us),
      handshake_(role, RandomBytes(kNonceBytes),
                 {!events->secrets->empty(), events->tls->peers != nullptr}),
      secret_(events->secrets->empty() ? "" : events->secrets->front()),
      stream_(loop, this),
      max_bulk_bytes_(max_value_bytes + kFrameSlackBytes),
      parser_(LimitsFor(max_bulk_bytes_)),
      warm_up_(loop) {}

int BusLink::Accept(uv_stream_t* listener) {
  const int error = AcceptWithin(listener, stream_.handle(), FileUse::kPeer);
  if (error != 0) return error;
  address_.host = PeerAddress(stream_.fd());
  address_.host.resize(address_.host.rfind(':'));
  greeting_ = handshake_.Open(events_->hello());
  Begin();
  return 0;
}

void BusLink::Connect(std::vector<std::string> ips) {
  ips_ = std::move(ips);
  ConnectToFirst();
}

void BusLink::ConnectToFirst() {
  state_ = LinkState::kConnecting;
  started_at_us_ = events_->now_us();
  sockaddr_storage to{};
  const char* const ip = ips_.front().c_str();
  int error = IsIpv6(ip) ? uv_ip6_addr(ip, address_.port, reinterpret_cast<sockaddr_in6*>(&to))
                         : uv_ip4_addr(ip, address_.port, reinterpret_cast<sockaddr_in*>(&to));
  if (error == 0) error = stream_.Connect(reinterpret_cast<sockaddr*>(&to));
  if (error != 0) GiveUpIp(uv_strerror(error));
}

void BusLink::OnConnected(int error) {
  if (state_ == LinkState::kConnecting) error == 0 ? Begin() : GiveUpIp(uv_strerror(error));
}

// A socket connects only once, so the next address needs another.
void BusLink::GiveUpIp(std::string_view reason) {
  if (state_ == LinkState::kReopening) return;
  if (!has_next_ip()) return Close(reason);
  events_->ip_failed(this);
  ips_.erase(ips_.begin());
  state_ = LinkState::kReopening;
  stream_.Close();
}

void BusLink::OnClosed() {
  if (closed()) return events_->released(this);
  stream_.Reopen();
  ConnectToFirst();
}

// Connected: the handshake begins.
void BusLink::Begin() {
  state_ = LinkState::kHandshake;
  const auto host_of = [](const std::string& address) {
    return address.substr(0, address.rfind(':'));
  };
  is_local_ = PeerIsLoopback(stream_.fd()) ||
              host_of(PeerAddress(stream_.fd())) == host_of(LocalAddress(stream_.fd()));
  if (const std::string own = events_->hello().address.host;
      role_ == HelloRole::kDialler && !is_local_ && IsLoopback(own)) {
    return Close("this node announces " + own +
                 ", which that machine cannot dial: see `bind` and `announce-host`");
  }
  uv_tcp_nodelay(stream_.tcp(), 1);
  uv_tcp_keepalive(stream_.tcp(), 1, kKeepaliveSeconds);
  setsockopt(stream_.fd(), IPPROTO_TCP, TCP_USER_TIMEOUT, &events_->unacknowledged_ms,
             sizeof(unsigned));
  StartReading();
  if (!closed()) events_->activity(this);
}

void BusLink::LiftKernelTimeout() {
  const unsigned none = 0;
  setsockopt(stream_.fd(), IPPROTO_TCP, TCP_USER_TIMEOUT, &none, sizeof(none));
}

void BusLink::PauseReading(bool pauses) {
  if (std::exchange(is_paused_, pauses) == pauses) return;
  pauses ? stream_.StopReading() : StartReading();
}

void BusLink::StartReading() {
  if (closed() || is_paused_) return;
  const int error = stream_.StartReading();
  if (error != 0) Close(uv_strerror(error));
}

// A frame with a large value is coming: the rest of it waits for memory.
void BusLink::WarmUpForLarge() {
  const size_t awaited = parser_.allocated_bytes();
  const bool large = awaited >= WarmUp::kLeastBytes;
  if (!large || warmed_up_) {
    warmed_up_ = large;
    return;
  }
  if (warm_up_.busy()) return;
  warmed_up_ = true;
  stream_.StopReading();
  warm_up_.Begin(awaited, [this] { StartReading(); });
}

// Returns true if these are the dialler's first bytes, and they take our offer of TLS.
bool BusLink::AcceptTls(std::string_view first) {
  const TlsContexts& tls = *events_->tls;
  const TlsContext& context = tls.peers != nullptr ? tls.peers : tls.secrets;
  if (role_ != HelloRole::kAcceptor || stream_.tls() != nullptr || context == nullptr) return false;
  if (!TlsSession::Begins(first)) return false;
  stream_.Secure(TlsSession::Accept(context, *events_->secrets), first);
  return true;
}

// The label lets a capture tell whose link this is.
void BusLink::DialTls() {
  if (!parser_.rest().empty()) return Close("it sends plain text after its offer of TLS");
  const bool by_secret = handshake_.taken().by_secret;
  if (!by_secret) secret_.clear();
  const TlsContext& context = by_secret ? events_->tls->secrets : events_->tls->peers;
  if (context == nullptr) return Close("this node's options for TLS have changed");
  stream_.Secure(TlsSession::Dial(context, secret_, FormatNodeId(events_->hello().node)));
}

void BusLink::OnSecured() {
  secret_ = stream_.tls()->secret();
  handshake_.set_taken({!secret_.empty(), secret_.empty()});
  events_->activity(this);
  started_at_us_ = events_->now_us();
}

int64_t BusLink::patience_us() const {
  if (has_next_ip()) return kNextAddressUs;
  return stream_.tls() != nullptr ? kTlsStepUs : kHandshakeTimeoutUs;
}

void BusLink::OnWritten(int error) { error == 0 ? Flush() : Close(stream_.Explain(error)); }

void BusLink::OnReadEnd(int error) {
  Close(error == UV_EOF ? kClosedByPeer : stream_.Explain(error));
}

void BusLink::OnRead(std::string_view bytes) {
  if (bytes_in_ == 0 && AcceptTls(bytes)) return;
  bytes_in_ += bytes.size();
  parser_.Commit(bytes.size());
  events_->activity(this);
  while (!closed()) {
    const RequestParser::Outcome outcome = parser_.Next();
    Bytes source;
    if (outcome == RequestParser::Outcome::kCommand) {
      const auto fields = parser_.arguments();
      if (!up()) {
        OnHandshake(fields);
        continue;
      }
      frames_.emplace_back(fields.begin(), fields.end());
      if (parser_.HoldsLarge()) source = parser_.TakeLarge();
      if (frames_.size() < kMostAtOnce && source.empty()) continue;
    }
    HandOver(source);
    warmed_up_ = warmed_up_ && source.empty();
    if (closed() || outcome == RequestParser::Outcome::kCommand) continue;
    if (outcome == RequestParser::Outcome::kNeedMore) return WarmUpForLarge();
    Close(parser_.error());
  }
}

void BusLink::HandOver(const Bytes& source) {
  if (frames_.size() > 1) events_->coming(frames_);
  for (const FrameFields& fields : frames_) {
    if (!closed()) events_->frame(this, fields, source);
  }
  frames_.clear();
}

void BusLink::OnHandshake(std::span<const std::string_view> fields) {
  Hello self = events_->hello();
  if (role_ == HelloRole::kDialler) self.address = address_;
  const Result<bool> sure = handshake_.Receive(fields, std::move(self), secret_, &greeting_);
  events_->activity(this);
  if (!sure) {
    Flush();  // send the acceptor's hello, so that the peer can log the reason too
    return Close(sure.error().message);
  }
  if (!*sure) {
    if (handshake_.taken().any()) DialTls();
    return;
  }
  parser_.set_authenticated(true);
  parser_.set_max_bulk_bytes(max_bulk_bytes_);
  state_ = LinkState::kUp;
  if (role_ == HelloRole::kDialler) greeting_ += events_->opening();
  events_->up(this);
}

void BusLink::Knock() {
  if (state_ != LinkState::kHandshake || !handshake_.awaits_challenge() || knocked_) return;
  knocked_ = true;
  greeting_ += "PING\r\n";
  Flush();
}

void BusLink::Forgive(int64_t us) {
  if (!up()) started_at_us_ = std::min(started_at_us_ + us, events_->now_us());
}

void BusLink::Send(std::string_view frame) {
  if (closed()) return;
  if (output_.size() + backlog_.size() + stream_.kept_bytes() + frame.size() > kMostLinkBytes) {
    return Close("it does not read: its queue is full");
  }
  // One growing string would take up to three times the bound while it doubles.
  if (output_.size() >= Bytes::kLarge && output_.size() + frame.size() > kBacklogPieceBytes) {
    backlog_.Append(Bytes(output_));
    output_.clear();
  }
  output_.append(frame);
}

void BusLink::Send(Rope frame) {
  if (closed()) return;
  if (shared_bytes_ + stream_.kept_bytes() + frame.size() > kMostLargeLinkBytes) {
    return Close("it does not read: its queue is full");
  }
  shared_bytes_ += frame.size();
  shared_.push_back(std::move(frame));
}

void BusLink::Flush() {
  if (closed() || state_ < LinkState::kHandshake || stream_.busy() || stream_.securing()) return;
  std::string* source = &output_;
  if (!greeting_.empty()) {
    if (up() && backlog_.empty()) {
      greeting_.append(output_);
      output_.clear();
    }
    source = &greeting_;
  } else if (!up()) {
    return;
  } else if (!backlog_.empty()) {
    return Write(std::exchange(backlog_, {}));
  }
  if (source->empty()) return FlushShared();
  const ssize_t written = stream_.TryWrite(*source);
  if (written < 0) return Close(uv_strerror(static_cast<int>(written)));
  bytes_out_ += source->size();
  const size_t count = static_cast<size_t>(written);
  if (count == source->size()) {
    source->clear();
    if (source->capacity() > kKeptFrameBytes) source->shrink_to_fit();
    return Flush();
  }
  const int error = stream_.Keep(std::exchange(*source, std::string()), count);
  if (error != 0) Close(uv_strerror(error));
}

// Starts writing the first shared frame. The next one follows when it has left.
void BusLink::FlushShared() {
  if (shared_.empty()) return;
  Rope frame = std::move(shared_.front());
  shared_.pop_front();
  shared_bytes_ -= frame.size();
  Write(std::move(frame));
}

void BusLink::Write(Rope bytes) {
  bytes_out_ += bytes.size();
  const int error = stream_.Keep(std::move(bytes));
  if (error != 0) Close(uv_strerror(error));
}

void BusLink::Close(std::string_view reason) {
  if (closed()) return;
  if (!up()) events_->ip_failed(this);
  if (std::exchange(state_, LinkState::kClosed) != LinkState::kReopening) stream_.Close();
  events_->down(this, reason);
}

}  // namespace cartwheel
