#include "server/connections/ports.h"

#include <unistd.h>

#include <utility>

#include "server/connections/bus.h"
#include "server/connections/clients.h"

namespace cartwheel {

Result<void> Ports::Bind(const Options& options) {
  Result<std::vector<int>> clients = BindAll(options.bind, options.port, "port");
  if (!clients) return tl::unexpected(std::move(clients.error()));
  client_descriptors_ = std::move(*clients);
  Result<std::vector<int>> bus = BindAll(options.bind, options.bus_port, "bus-port");
  if (!bus) return tl::unexpected(std::move(bus.error()));
  bus_descriptors_ = std::move(*bus);
  if (!options.unixsocket.empty()) {
    const Result<int> bound = BindPath(options.unixsocket);
    if (!bound) return tl::unexpected(bound.error());
    unix_descriptor_ = *bound;
    unix_path_ = options.unixsocket;
  }
  return {};
}

void Ports::Listen(uv_loop_t* loop, Clients* clients, Bus* bus) {
  const auto accept_client = [](uv_stream_t* listener, void* context) {
    static_cast<Clients*>(context)->Accept(listener, listener->type == UV_NAMED_PIPE);
  };
  const auto accept_peer = [](uv_stream_t* listener, void* context) {
    static_cast<Bus*>(context)->Accept(listener);
  };
  for (const int fd : std::exchange(client_descriptors_, {})) {
    listeners_.push_back(Listener::OnTcp(loop, fd, accept_client, clients));
  }
  for (const int fd : std::exchange(bus_descriptors_, {})) {
    listeners_.push_back(Listener::OnTcp(loop, fd, accept_peer, bus));
  }
  if (unix_path_.empty()) return;
  const int fd = std::exchange(unix_descriptor_, -1);
  listeners_.push_back(Listener::OnUnix(loop, fd, accept_client, clients));
}

void Ports::StopListening() {
  for (const auto& listener : listeners_) listener->Close();
}

void Ports::Unbind() {
  for (const int fd : client_descriptors_) close(fd);
  for (const int fd : bus_descriptors_) close(fd);
  if (unix_descriptor_ >= 0) close(unix_descriptor_);
  if (!unix_path_.empty()) unlink(unix_path_.c_str());
}

}  // namespace cartwheel
