// Listener: sockets that accept connections. The process binds them first, so a start that fails on
// a taken port leaves nothing on disk. Serving begins later.
#pragma once

#include <uv.h>

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "base/status.h"
#include "io/process/file_limit.h"

namespace cartwheel {

// Returns a listening descriptor for each of `hosts`. An error names the option, port and address.
Result<std::vector<int>> BindAll(const std::vector<std::string>& hosts, uint16_t port,
                                 std::string_view option, int backlog);

// A bound and listening Unix socket. A file left at the path by a process that died is replaced.
// Mode 0 and an empty group leave the file as the system makes it.
Result<int> BindPath(const std::string& path, uint32_t mode, const std::string& group, int backlog);

// Calls uv_accept. Returns UV_EMFILE if the connection would use a reserved descriptor.
int AcceptWithin(uv_stream_t* listener, uv_stream_t* connection, FileUse use);
// The same for a connection that no handle of this loop will own. Returns its descriptor, or an
// error.
int AcceptDescriptor(uv_stream_t* listener, FileUse use);

// One listening socket on the loop. It calls `accept` for each waiting connection. That function
// takes the connection with AcceptWithin.
class Listener {
 public:
  using Accept = void (*)(uv_stream_t* listener, void* context);

  static std::unique_ptr<Listener> OnTcp(uv_loop_t* loop, int fd, int backlog, Accept accept,
                                         void* context);
  static std::unique_ptr<Listener> OnUnix(uv_loop_t* loop, int fd, int backlog, Accept accept,
                                          void* context);

  // Stops listening. The loop must run once more before the listener is destroyed.
  void Close();
  // Stops listening. The loop destroys the listener.
  static void Discard(std::unique_ptr<Listener> listener);

 private:
  Listener(Accept accept, void* context) : accept_(accept), context_(context) {}
  void Listen(int backlog);
  uv_stream_t* stream() { return reinterpret_cast<uv_stream_t*>(&handle_); }

  union {
    uv_handle_t any;
    uv_tcp_t tcp;
    uv_pipe_t pipe;
  } handle_{};
  Accept accept_;
  void* context_;
};

// "127.0.0.1:50000", "[::1]:50000", of the far or the near end of a TCP connection.
std::string PeerAddress(int socket);
std::string LocalAddress(int socket);
bool PeerIsLoopback(int socket);

// Small replies leave at once. With `keepalive_s`, the kernel probes a peer that is silent so long.
void TuneClientSocket(int socket, int keepalive_s);

}  // namespace cartwheel
