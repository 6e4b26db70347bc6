#include "io/network/listener.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <grp.h>
#include <netdb.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>
#include <utility>

#include "base/check.h"

namespace cartwheel {
namespace {

// Listens on the address. On failure, returns -1 and sets errno.
int BindOne(const addrinfo& address, int backlog) {
  const int fd = socket(address.ai_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
  if (fd < 0) return -1;
  const int on = 1;
  setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof(on));
  if (address.ai_family == AF_INET6) {
    setsockopt(fd, IPPROTO_IPV6, IPV6_V6ONLY, &on, sizeof(on));
  }
  if (bind(fd, address.ai_addr, address.ai_addrlen) == 0 && listen(fd, backlog) == 0) return fd;
  const int error = errno;
  close(fd);
  errno = error;
  return -1;
}

void CloseAll(const std::vector<int>& descriptors) {
  for (const int fd : descriptors) close(fd);
}

Result<void> SetAccess(const std::string& path, uint32_t mode, const std::string& group_name) {
  const auto bad = [](std::string_view option, std::string_view value, std::string_view why) {
    return Error(ErrorCode::kIo,
                 fmt::format("option '{}': bad value '{}': {}", option, value, why));
  };
  if (!group_name.empty()) {
    const group* const found = getgrnam(group_name.c_str());
    if (found == nullptr) return bad("unixsocketgroup", group_name, "there is no such group");
    if (chown(path.c_str(), static_cast<uid_t>(-1), found->gr_gid) != 0) {
      return bad("unixsocketgroup", group_name, std::strerror(errno));
    }
  }
  if (mode == 0 || chmod(path.c_str(), mode) == 0) return {};
  const char* const why = std::strerror(errno);
  return bad("unixsocketperm", fmt::format("{:o}", mode), why);
}

std::string Format(const sockaddr_storage& address) {
  char host[INET6_ADDRSTRLEN] = "";
  if (address.ss_family == AF_INET6) {
    const auto* v6 = reinterpret_cast<const sockaddr_in6*>(&address);
    uv_ip6_name(v6, host, sizeof(host));
    return fmt::format("[{}]:{}", host, ntohs(v6->sin6_port));
  }
  const auto* v4 = reinterpret_cast<const sockaddr_in*>(&address);
  uv_ip4_name(v4, host, sizeof(host));
  return fmt::format("{}:{}", host, ntohs(v4->sin_port));
}

}  // namespace

Result<std::vector<int>> BindAll(const std::vector<std::string>& hosts, uint16_t port,
                                 std::string_view option, int backlog) {
  std::vector<int> descriptors;
  for (const std::string& host : hosts) {
    addrinfo hints{};
    hints.ai_socktype = SOCK_STREAM;
    hints.ai_flags = AI_PASSIVE;
    addrinfo* found = nullptr;
    const int failed = getaddrinfo(host.c_str(), std::to_string(port).c_str(), &hints, &found);
    if (failed != 0) {
      CloseAll(descriptors);
      return Error(ErrorCode::kIo,
                   fmt::format("option 'bind': bad value '{}': {}", host, gai_strerror(failed)));
    }
    const int fd = BindOne(*found, backlog);
    const int error = errno;
    freeaddrinfo(found);
    if (fd < 0) {
      CloseAll(descriptors);
      return Error(ErrorCode::kIo, fmt::format("option '{}': bad value '{}': {}: {}", option, port,
                                               host, std::strerror(error)));
    }
    descriptors.push_back(fd);
  }
  return descriptors;
}

Result<int> BindPath(const std::string& path, uint32_t mode, const std::string& group,
                     int backlog) {
  sockaddr_un address{};
  address.sun_family = AF_UNIX;
  CHECK(path.size() < sizeof(address.sun_path));  // the option's bound
  path.copy(address.sun_path, path.size());
  const auto* name = reinterpret_cast<const sockaddr*>(&address);
  const int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
  // Remove a socket file only if no process serves it.
  const bool served = fd >= 0 && (connect(fd, name, sizeof(address)) == 0 || errno == EAGAIN);
  if (served) errno = EADDRINUSE;
  if (!served) unlink(path.c_str());
  if (fd >= 0 && !served && bind(fd, name, sizeof(address)) == 0) {
    // Nobody can connect before the socket listens, so the mode holds for every client.
    const Result<void> guarded = SetAccess(path, mode, group);
    if (guarded && listen(fd, backlog) == 0) return fd;
    if (!guarded) {
      close(fd);
      unlink(path.c_str());
      return std::unexpected(guarded.error());
    }
  }
  const int error = errno;
  if (fd >= 0) close(fd);
  return Error(ErrorCode::kIo,
               fmt::format("option 'unixsocket': bad value '{}': {}", path, std::strerror(error)));
}

int AcceptWithin(uv_stream_t* listener, uv_stream_t* connection, FileUse use) {
  const int error = uv_accept(listener, connection);
  if (error != 0) return error;
  uv_os_fd_t descriptor = -1;
  uv_fileno(reinterpret_cast<uv_handle_t*>(connection), &descriptor);
  return MayKeep(descriptor, use) ? 0 : UV_EMFILE;
}

// libuv gives a connection only to a handle of the listener's loop, and closes it with that handle.
int AcceptDescriptor(uv_stream_t* listener, FileUse use) {
  auto* const any = new uv_any_handle;
  const bool is_tcp = listener->type == UV_TCP;
  uv_loop_t* const loop = listener->loop;
  CHECK((is_tcp ? uv_tcp_init(loop, &any->tcp) : uv_pipe_init(loop, &any->pipe, 0)) == 0);
  int result = uv_accept(listener, &any->stream);
  if (result == 0) {
    uv_os_fd_t accepted = -1;
    uv_fileno(&any->handle, &accepted);
    result = fcntl(accepted, F_DUPFD_CLOEXEC, 0);
    if (result >= 0 && !MayKeep(result, use)) close(std::exchange(result, -1));
    if (result < 0) result = UV_EMFILE;
  }
  uv_close(&any->handle, [](uv_handle_t* done) { delete reinterpret_cast<uv_any_handle*>(done); });
  return result;
}

void Listener::Listen(int backlog) {
  handle_.any.data = this;
  const int error = uv_listen(stream(), backlog, [](uv_stream_t* listening, int status) {
    auto* self = static_cast<Listener*>(listening->data);
    if (status == 0) self->accept_(listening, self->context_);
  });
  CHECK(error == 0);  // it has been listening since it was bound
}

std::unique_ptr<Listener> Listener::OnTcp(uv_loop_t* loop, int fd, int backlog, Accept accept,
                                          void* context) {
  std::unique_ptr<Listener> listener(new Listener(accept, context));
  CHECK(uv_tcp_init(loop, &listener->handle_.tcp) == 0);
  CHECK(uv_tcp_open(&listener->handle_.tcp, fd) == 0);
  listener->Listen(backlog);
  return listener;
}

std::unique_ptr<Listener> Listener::OnUnix(uv_loop_t* loop, int fd, int backlog, Accept accept,
                                           void* context) {
  std::unique_ptr<Listener> listener(new Listener(accept, context));
  CHECK(uv_pipe_init(loop, &listener->handle_.pipe, 0) == 0);
  CHECK(uv_pipe_open(&listener->handle_.pipe, fd) == 0);
  listener->Listen(backlog);
  return listener;
}

void Listener::Close() {
  if (!uv_is_closing(&handle_.any)) uv_close(&handle_.any, nullptr);
}

void Listener::Discard(std::unique_ptr<Listener> listener) {
  uv_close(&listener.release()->handle_.any,
           [](uv_handle_t* closed) { delete static_cast<Listener*>(closed->data); });
}

std::string PeerAddress(int socket) {
  sockaddr_storage address{};
  socklen_t length = sizeof(address);
  getpeername(socket, reinterpret_cast<sockaddr*>(&address), &length);
  return Format(address);
}

std::string LocalAddress(int socket) {
  sockaddr_storage address{};
  socklen_t length = sizeof(address);
  getsockname(socket, reinterpret_cast<sockaddr*>(&address), &length);
  return Format(address);
}

bool PeerIsLoopback(int socket) {
  const std::string address = PeerAddress(socket);
  return address.starts_with("127.") || address.starts_with("[::1]");
}

void TuneClientSocket(int socket, int keepalive_s) {
  constexpr int kProbes = 10;  // one a second
  const auto set = [socket](int level, int name, int value) {
    setsockopt(socket, level, name, &value, sizeof(value));
  };
  set(IPPROTO_TCP, TCP_NODELAY, 1);
  if (keepalive_s == 0) return;
  set(SOL_SOCKET, SO_KEEPALIVE, 1);
  set(IPPROTO_TCP, TCP_KEEPIDLE, keepalive_s);
  set(IPPROTO_TCP, TCP_KEEPINTVL, 1);
  set(IPPROTO_TCP, TCP_KEEPCNT, kProbes);
}

}  // namespace cartwheel
