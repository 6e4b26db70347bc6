#include "server/http/http_exchange.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "base/check.h"

namespace cartwheel {
namespace {

// A close with unread bytes resets the connection, and the client may then miss the response.
constexpr uint64_t kLingerMs = 1'000;

}  // namespace

HttpExchange::Side::Side(HttpExchange* exchange, bool is_inner)
    : stream(exchange->loop_, this, is_inner), exchange_(*exchange), is_inner_(is_inner) {}

void HttpExchange::Side::Write(std::string bytes) {
  waiting_ = waiting_.empty() ? std::move(bytes) : std::move(waiting_) + bytes;
  Flush();
}

void HttpExchange::Side::Flush() {
  if (stream.busy()) return;
  std::string bytes = std::exchange(waiting_, {});
  if (bytes.empty() || is_broken_ || stream.closing()) return;
  const ssize_t taken = stream.TryWrite(bytes);
  is_broken_ = taken < 0 || (taken < std::ssize(bytes) &&
                             stream.Keep(std::move(bytes), static_cast<size_t>(taken)) != 0);
  // The inner side may have refused the rest of a body. Its reply then says why.
  if (is_broken_ && !is_inner_) exchange_.Close();
}

void HttpExchange::Side::OnRead(std::string_view bytes) {
  if (is_inner_) {
    exchange_.OnInnerBytes(bytes);
  } else {
    exchange_.OnBrowserBytes(bytes);
  }
  exchange_.GoOn();
}

void HttpExchange::Side::OnReadEnd(int error) {
  if (is_inner_) {
    exchange_.OnInnerEnd();
  } else if (error == UV_EOF && exchange_.phase_ == Phase::kAnswered) {
    exchange_.input_ended_ = true;
  } else {
    exchange_.Close();
  }
  exchange_.GoOn();
}

void HttpExchange::Side::OnWritten(int error) {
  is_broken_ = is_broken_ || error != 0;
  if (is_broken_ && !is_inner_) exchange_.Close();
  Flush();
  exchange_.GoOn();
}

void HttpExchange::Side::OnClosed() {
  is_closed = true;
  HttpExchange& exchange = exchange_;
  if (!exchange.browser_.is_closed || (exchange.inner_ && !exchange.inner_->is_closed)) return;
  std::exchange(exchange.closed_, nullptr)(&exchange);
}

HttpExchange::HttpExchange(uv_loop_t* loop, const HttpHandler* handler,
                           std::function<void(HttpExchange*)> closed)
    : loop_(loop),
      handler_(*handler),
      closed_(std::move(closed)),
      deadline_ms_(uv_now(loop) + kHeadMs),
      browser_(this, false) {}

void HttpExchange::Start() {
  uv_tcp_nodelay(browser_.stream.tcp(), 1);
  GoOn();
}

void HttpExchange::OnBrowserBytes(std::string_view bytes) {
  if (closing()) return;
  if (phase_ == Phase::kHead) {
    bytes = reader_.Feed(bytes);
    if (const auto& refusal = reader_.refusal()) {
      body_left_ = UINT64_MAX;
      return Respond(*refusal);
    }
    if (!reader_.has_head()) return;
    body_left_ = request().body_bytes;
    Answer();
  }
  bytes = bytes.substr(0, body_left_);
  body_left_ -= bytes.size();
  if (phase_ == Phase::kRelay) inner_->Write(std::string(bytes));
}

void HttpExchange::Answer() {
  const TlsSession* const tls = browser_.stream.tls();
  request().has_certificate = tls != nullptr && tls->HasCertifiedPeer();
  HttpAnswer answer = handler_(request());
  if (auto* const response = std::get_if<HttpResponse>(&answer)) {
    return Respond(std::move(*response));
  }
  relay_ = std::move(*std::get_if<HttpRelay>(&answer));
  if (relay_.responder) return AwaitResponse();
  inner_.emplace(this, true);
  CHECK(uv_pipe_open(reinterpret_cast<uv_pipe_t*>(inner_->stream.handle()), relay_.socket) == 0);
  BeginRelay();
}

void HttpExchange::AwaitResponse() {
  phase_ = Phase::kWait;
  deadline_ms_ = uv_now(loop_) + kUpstreamMs;
  *relay_.responder = [this](HttpResponse response) {
    if (phase_ != Phase::kWait || closing()) return;
    Respond(std::move(response));
    GoOn();
  };
}

void HttpExchange::BeginRelay() {
  // Without it, nginx holds back the messages of SUBSCRIBE and MONITOR.
  constexpr std::string_view kUnbuffered = "X-Accel-Buffering: no\r\n";
  phase_ = Phase::kRelay;
  deadline_ms_ = uv_now(loop_) + kWholeMs;
  browser_.Write(HttpHead({200, {}, relay_.type, kUnbuffered}, std::nullopt));
}

void HttpExchange::OnInnerBytes(std::string_view bytes) {
  browser_.Write(fmt::format("{:x}\r\n{}\r\n", bytes.size(), bytes));
}

void HttpExchange::Respond(HttpResponse response) {
  phase_ = Phase::kAnswered;
  deadline_ms_ = uv_now(loop_) + (body_left_ > 0 ? kLingerMs : kWholeMs);
  browser_.Write(HttpHead(response, response.body.size()));
  if (request().method != "HEAD") browser_.Write(std::move(response.body));
}

void HttpExchange::OnInnerEnd() {
  if (phase_ == Phase::kAnswered || closing()) return;
  inner_->stream.Close();
  phase_ = Phase::kAnswered;
  browser_.Write("0\r\n\r\n");
}

void HttpExchange::GoOn() {
  if (closing()) return;
  if (phase_ == Phase::kAnswered && browser_.is_drained() && (body_left_ == 0 || input_ended_)) {
    return Close();
  }
  const auto read_if = [this](bool has_room, NetStream* from) {
    if (!has_room) return from->StopReading();
    if (from->StartReading() != 0) Close();
  };
  if (phase_ == Phase::kRelay) read_if(browser_.is_drained(), &inner_->stream);
  if (closing()) return;
  read_if(!input_ended_ && (phase_ != Phase::kRelay || inner_->is_drained()), &browser_.stream);
}

void HttpExchange::CloseIfLate() {
  if (closing() || uv_now(loop_) < deadline_ms_) return;
  if (phase_ == Phase::kWait) {
    Respond(HttpLine(504, fmt::format("It has not answered within {} s.", kUpstreamMs / 1000)));
    return GoOn();
  }
  if (phase_ != Phase::kHead || browser_.stream.securing()) return Close();
  body_left_ = UINT64_MAX;
  Respond(HttpLine(408, fmt::format("the request's head took over {} s", kHeadMs / 1000)));
}

void HttpExchange::Close() {
  if (closing()) return;
  browser_.stream.Close();
  if (inner_ && !inner_->stream.closing()) inner_->stream.Close();
}

}  // namespace cartwheel
