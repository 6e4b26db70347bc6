// Ports: all sockets on which this process listens, for clients, the bus and HTTP. The process
// binds them first, so a start that fails on a taken port leaves nothing on disk. It must outlive
// the loop's last run. The loop's thread only.
#pragma once

#include <uv.h>

#include <memory>
#include <string>
#include <vector>

#include "base/status.h"
#include "io/network/listener.h"
#include "server/options/options.h"

namespace cartwheel {

class Bus;
class Clients;
class HttpClients;

class Ports {
 public:
  // Leaves out the port of a closed bus. The error names the option, the port and the address.
  Result<void> Bind(const Options& options);
  // From now on, `clients` and `bus` get the new connections.
  void Listen(uv_loop_t* loop, Clients* clients, Bus* bus);
  // The same two steps for the bus alone, after it was closed.
  Result<void> BindBus(const Options& options);
  void ListenToPeers(uv_loop_t* loop, Bus* bus);
  void CloseBus();
  void StopListening();
  // The health paths answer while the node stops, so HTTP begins and ends by itself.
  void ListenToHttp(uv_loop_t* loop, HttpClients* clients);
  void CloseHttp();
  // Closes the sockets that Listen has not taken, and removes the file of the Unix socket.
  void Unbind();

 private:
  std::vector<int> client_descriptors_;
  std::vector<int> tls_descriptors_;
  std::vector<int> sentinel_descriptors_;
  std::vector<int> bus_descriptors_;
  std::vector<int> http_descriptors_;
  int backlog_ = 0;  // for clients
  int unix_descriptor_ = -1;
  std::string unix_path_;                             // empty: no file is ours to remove
  std::vector<std::unique_ptr<Listener>> listeners_;  // for clients
  std::vector<std::unique_ptr<Listener>> bus_listeners_;
  std::vector<std::unique_ptr<Listener>> http_listeners_;
};

}  // namespace cartwheel
