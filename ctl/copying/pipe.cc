#include "ctl/copying/pipe.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <poll.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <system_error>
#include <utility>

#include "ctl/frame/stop.h"

namespace cartwheel::ctl {
namespace {

constexpr int kPipeLookMs = 100;

bool IsNamedPipe(const std::string& path) {
  struct stat named {};
  return stat(path.c_str(), &named) == 0 && S_ISFIFO(named.st_mode);
}

std::unexpected<Status> PipeFailure(std::string_view verb, std::string_view name,
                                    std::string_view way_out = {}) {
  const std::string why = std::generic_category().message(errno);
  return Error(ErrorCode::kInvalid, fmt::format("cannot {} {}: {}{}", verb, name, why, way_out));
}

}  // namespace

Pipe::Pipe(int fd, std::string name) : fd_(fd), name_(std::move(name)) {}

Pipe::~Pipe() {
  if (fd_ > STDERR_FILENO) close(fd_);
}

bool Pipe::IsStandardOutput(const std::string& path) {
  return path == "-" || path == "/dev/stdout" || path == "/dev/fd/1" || path == "/proc/self/fd/1";
}

Result<std::unique_ptr<Pipe>> Pipe::ForReading(const std::string& path) {
  if (path == "-") {
    if (isatty(STDIN_FILENO) == 1) {
      return Error(ErrorCode::kInvalid, "standard input is a terminal: pipe an RDB file into it");
    }
    return std::unique_ptr<Pipe>(new Pipe(STDIN_FILENO, "standard input"));
  }
  if (!IsNamedPipe(path)) return nullptr;
  const int fd = open(path.c_str(), O_RDONLY | O_CLOEXEC | O_NONBLOCK);
  if (fd < 0) return PipeFailure("read", path);
  return std::unique_ptr<Pipe>(new Pipe(fd, path));
}

Result<std::unique_ptr<Pipe>> Pipe::ForWriting(const std::string& path) {
  if (IsStandardOutput(path)) {
    if (isatty(STDOUT_FILENO) == 1) {
      return Error(ErrorCode::kInvalid,
                   "standard output is a terminal: redirect it, and give `kubectl exec` or "
                   "`docker exec` no -t");
    }
    return std::unique_ptr<Pipe>(new Pipe(STDOUT_FILENO, "standard output"));
  }
  if (!IsNamedPipe(path)) return nullptr;
  for (; !StopRequested(); SleepMs(kPipeLookMs)) {
    const int fd = open(path.c_str(), O_WRONLY | O_CLOEXEC | O_NONBLOCK);
    if (fd >= 0) return std::unique_ptr<Pipe>(new Pipe(fd, path));
    if (errno != ENXIO) return PipeFailure("write to", path);  // ENXIO: it has no reader yet
  }
  return Interrupted();
}

Result<void> Pipe::Await(short event) const {
  for (pollfd wanted{fd_, event, 0}; !StopRequested();) {
    if (poll(&wanted, 1, kPipeLookMs) > 0) return {};
  }
  return Interrupted();
}

Result<size_t> Pipe::Read(std::span<char> room) const {
  for (;;) {
    if (auto ready = Await(POLLIN); !ready) return std::unexpected(ready.error());
    const ssize_t count = read(fd_, room.data(), room.size());
    if (count >= 0) return static_cast<size_t>(count);
    if (errno != EAGAIN && errno != EINTR) return PipeFailure("read", name_);
  }
}

Result<void> Pipe::Write(std::string_view bytes) const {
  while (!bytes.empty()) {
    if (auto ready = Await(POLLOUT); !ready) return ready;
    const ssize_t count = write(fd_, bytes.data(), bytes.size());
    if (count < 0 && errno != EAGAIN && errno != EINTR) return WriteFailure();
    if (count > 0) bytes.remove_prefix(static_cast<size_t>(count));
  }
  return {};
}

Result<void> Pipe::Sync() const {
  if (fsync(fd_) == 0 || errno == EINVAL || errno == EROFS) return {};  // these are no files
  return WriteFailure();
}

std::unexpected<Status> Pipe::WriteFailure() const {
  return PipeFailure("write to", name_,
                     errno == EPIPE
                         ? "; its reader has ended, and has no whole backup: take another"
                         : "; the backup there is not whole: make room, and take another");
}

}  // namespace cartwheel::ctl
