#include "server/connections/ports.h"

#include <unistd.h>

#include <utility>

#include "server/connections/bus.h"
#include "server/connections/clients.h"
#include "server/connections/http_clients.h"

namespace cartwheel {
namespace {

constexpr int kBusBacklog = 511;

}  // namespace

Result<void> Ports::Bind(const Options& options) {
  backlog_ = options.tcp_backlog;
  const auto bind = [&options](uint16_t port, std::string_view name, std::vector<int>* into) {
    if (port == 0) return Result<void>();
    return BindAll(options.bind, port, name, options.tcp_backlog)
        .transform([into](std::vector<int> bound) { *into = std::move(bound); });
  };
  if (Result<void> bound = bind(options.port, "port", &client_descriptors_); !bound) return bound;
  if (auto bound = bind(options.tls_port, "tls-port", &tls_descriptors_); !bound) return bound;
  if (auto bound = bind(options.http_port, "http-port", &http_descriptors_); !bound) return bound;
  if (auto bound = bind(options.sentinel_port, "sentinel-port", &sentinel_descriptors_); !bound) {
    return bound;
  }
  if (!options.KeepsBusClosed()) {
    if (Result<void> bound = BindBus(options); !bound) return bound;
  }
  if (!options.unixsocket.empty()) {
    const Result<int> bound =
        BindPath(options.unixsocket, options.unixsocket_mode, options.unixsocket_group, backlog_);
    if (!bound) return std::unexpected(bound.error());
    unix_descriptor_ = *bound;
    unix_path_ = options.unixsocket;
  }
  return {};
}

Result<void> Ports::BindBus(const Options& options) {
  Result<std::vector<int>> bus = BindAll(options.bind, options.bus_port, "bus-port", kBusBacklog);
  if (!bus) return std::unexpected(std::move(bus.error()));
  bus_descriptors_ = std::move(*bus);
  return {};
}

void Ports::ListenToPeers(uv_loop_t* loop, Bus* bus) {
  const auto accept_peer = [](uv_stream_t* listener, void* context) {
    static_cast<Bus*>(context)->Accept(listener);
  };
  for (const int fd : std::exchange(bus_descriptors_, {})) {
    bus_listeners_.push_back(Listener::OnTcp(loop, fd, kBusBacklog, accept_peer, bus));
  }
}

void Ports::CloseBus() {
  for (auto& listener : std::exchange(bus_listeners_, {})) Listener::Discard(std::move(listener));
}

void Ports::Listen(uv_loop_t* loop, Clients* clients, Bus* bus) {
  const auto accept_client = [](uv_stream_t* listener, void* context) {
    static_cast<Clients*>(context)->Accept(
        listener, listener->type == UV_NAMED_PIPE ? ClientPort::kUnixSocket : ClientPort::kPlain);
  };
  const auto accept_tls = [](uv_stream_t* listener, void* context) {
    static_cast<Clients*>(context)->Accept(listener, ClientPort::kTls);
  };
  const auto accept_sentinel = [](uv_stream_t* listener, void* context) {
    static_cast<Clients*>(context)->Accept(listener, ClientPort::kSentinel);
  };
  for (const int fd : std::exchange(sentinel_descriptors_, {})) {
    listeners_.push_back(Listener::OnTcp(loop, fd, backlog_, accept_sentinel, clients));
  }
  for (const int fd : std::exchange(tls_descriptors_, {})) {
    listeners_.push_back(Listener::OnTcp(loop, fd, backlog_, accept_tls, clients));
  }
  for (const int fd : std::exchange(client_descriptors_, {})) {
    listeners_.push_back(Listener::OnTcp(loop, fd, backlog_, accept_client, clients));
  }
  ListenToPeers(loop, bus);
  if (unix_path_.empty()) return;
  const int fd = std::exchange(unix_descriptor_, -1);
  listeners_.push_back(Listener::OnUnix(loop, fd, backlog_, accept_client, clients));
}

void Ports::ListenToHttp(uv_loop_t* loop, HttpClients* clients) {
  const auto accept = [](uv_stream_t* listener, void* context) {
    static_cast<HttpClients*>(context)->Accept(listener);
  };
  for (const int fd : std::exchange(http_descriptors_, {})) {
    http_listeners_.push_back(Listener::OnTcp(loop, fd, backlog_, accept, clients));
  }
}

void Ports::CloseHttp() {
  for (const auto& listener : http_listeners_) listener->Close();
}

void Ports::StopListening() {
  for (const auto& listener : listeners_) listener->Close();
  CloseBus();
}

void Ports::Unbind() {
  for (const int fd : client_descriptors_) close(fd);
  for (const int fd : tls_descriptors_) close(fd);
  for (const int fd : sentinel_descriptors_) close(fd);
  for (const int fd : bus_descriptors_) close(fd);
  for (const int fd : http_descriptors_) close(fd);
  if (unix_descriptor_ >= 0) close(unix_descriptor_);
  if (!unix_path_.empty()) unlink(unix_path_.c_str());
}

}  // namespace cartwheel
