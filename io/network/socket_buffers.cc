#include "io/network/socket_buffers.h"

#include <linux/sockios.h>
#include <poll.h>
#include <sys/ioctl.h>
#include <sys/socket.h>

namespace cartwheel {
namespace {

// The kernel doubles these sizes for its own bookkeeping.
constexpr int kSmallBytes = 8 << 10;
constexpr int kUsualBytes = 64 << 10;  // the kernel's initial size; less would grow slowly

// Linux before 5.14 keeps a size for ever once somebody has set it.
bool CanBeFreed(int fd) {
  int locks = 0;
  socklen_t size = sizeof(locks);
  return getsockopt(fd, SOL_SOCKET, SO_BUF_LOCK, &locks, &size) == 0;
}

void SetBoth(int fd, int bytes) {
  setsockopt(fd, SOL_SOCKET, SO_SNDBUF, &bytes, sizeof(bytes));
  setsockopt(fd, SOL_SOCKET, SO_RCVBUF, &bytes, sizeof(bytes));
}

}  // namespace

void KeepSocketBuffersSmall(int fd) {
  if (CanBeFreed(fd)) SetBoth(fd, kSmallBytes);
}

void FreeSocketBuffers(int fd) {
  if (!CanBeFreed(fd)) return;
  SetBoth(fd, kUsualBytes);
  const int none = 0;
  setsockopt(fd, SOL_SOCKET, SO_BUF_LOCK, &none, sizeof(none));
}

size_t UntakenSocketBytes(int fd) {
  int bytes = 0;
  return ioctl(fd, SIOCOUTQ, &bytes) == 0 ? static_cast<size_t>(bytes) : 0;
}

SentBytes CheckSentBytes(int fd) {
  if (UntakenSocketBytes(fd) == 0) return SentBytes::kTaken;
  pollfd state{.fd = fd, .events = 0, .revents = 0};
  const bool is_broken = poll(&state, 1, 0) == 1;
  return is_broken ? SentBytes::kRefused : SentBytes::kUnderWay;
}

bool HasHungUp(int fd) {
  pollfd state{.fd = fd, .events = POLLRDHUP, .revents = 0};
  return poll(&state, 1, 0) == 1;
}

size_t UnreadSocketBytes(int fd) {
  int bytes = 0;
  return ioctl(fd, FIONREAD, &bytes) == 0 ? static_cast<size_t>(bytes) : 0;
}

}  // namespace cartwheel
