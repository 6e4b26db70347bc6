#include "server/connections/http_clients.h"

#include <algorithm>

#include "io/network/listener.h"

namespace cartwheel {

HttpClients::HttpClients(uv_loop_t* loop, const Server* server, HttpHandler handler)
    : loop_(loop), server_(*server) {
  handler_ = [this, routes = std::move(handler)](const HttpRequest& request) {
    HttpAnswer answer = routes(request);
    if (std::holds_alternative<HttpRelay>(answer)) MakeRoom(true, kMostRelays);
    return answer;
  };
}

void HttpClients::MakeRoom(bool for_relay, size_t most) {
  const auto counts = [for_relay](const HttpExchange& exchange) {
    return !exchange.closing() && exchange.relays() == for_relay;
  };
  if (static_cast<size_t>(std::ranges::count_if(exchanges_, counts)) < most) return;
  std::ranges::find_if(exchanges_, counts)->Close();
}

void HttpClients::Accept(uv_stream_t* listener) {
  MakeRoom(false, kMostConnections - kMostRelays);
  HttpExchange& exchange = exchanges_.emplace_back(loop_, &handler_, [this](HttpExchange* closed) {
    exchanges_.remove_if([closed](const HttpExchange& owned) { return &owned == closed; });
  });
  NetStream& stream = exchange.stream();
  if (AcceptWithin(listener, stream.handle(), FileUse::kClient) != 0) return exchange.Close();
  HttpRequest& request = exchange.request();
  request.peer = PeerAddress(stream.fd());
  request.local = LocalAddress(stream.fd());
  request.is_loopback = PeerIsLoopback(stream.fd());
  if (server_.options.http_tls) stream.Secure(TlsSession::Accept(server_.tls.browsers));
  exchange.Start();
}

void HttpClients::Sweep() {
  for (HttpExchange& exchange : exchanges_) exchange.CloseIfLate();
}

void HttpClients::CloseAll() {
  for (HttpExchange& exchange : exchanges_) exchange.Close();
}

}  // namespace cartwheel
