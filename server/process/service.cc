#include "server/process/service.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cerrno>
#include <csignal>
#include <cstddef>
#include <cstdlib>
#include <cstring>
#include <utility>

#include "base/text.h"
#include "io/log/log.h"

namespace cartwheel {
namespace {

std::string_view FromEnvironment(const char* name) {
  const char* const value = std::getenv(name);  // NOLINT(concurrency-mt-unsafe): nobody sets any
  return value != nullptr ? value : "";
}

// The supervisor that is really there.
Supervised FindSupervisor(Supervised wanted) {
  const auto allows = [wanted](Supervised one) {
    return wanted == one || wanted == Supervised::kAuto;
  };
  if (allows(Supervised::kSystemd) && !FromEnvironment("NOTIFY_SOCKET").empty()) {
    return Supervised::kSystemd;
  }
  const bool has_upstart = allows(Supervised::kUpstart) && !FromEnvironment("UPSTART_JOB").empty();
  return has_upstart ? Supervised::kUpstart : Supervised::kNo;
}

[[noreturn]] void AwaitChild(pid_t child, int from_child) {
  char started = 0;
  ssize_t count = 0;
  while ((count = read(from_child, &started, 1)) < 0 && errno == EINTR) continue;
  if (count == 1) _exit(0);
  int status = 0;
  _exit(waitpid(child, &status, 0) == child && WIFEXITED(status) ? WEXITSTATUS(status) : 1);
}

}  // namespace

Service::Service(const Options& options)
    : supervised_(FindSupervisor(options.supervised)),
      detaches_(options.daemonize && supervised_ == Supervised::kNo),
      pid_path_(options.pidfile) {}

Service::~Service() {
  if (has_pid_file_) unlink(pid_path_.c_str());
}

Result<void> Service::Detach() {
  if (!detaches_) return {};
  int ends[2] = {-1, -1};
  const pid_t child = pipe2(ends, O_CLOEXEC) == 0 ? fork() : -1;
  if (child < 0) {
    return Error(ErrorCode::kIo, fmt::format("option 'daemonize': {}", std::strerror(errno)));
  }
  close(ends[child == 0 ? 0 : 1]);
  if (child > 0) AwaitChild(child, ends[0]);
  to_parent_ = ends[1];
  setsid();
  return {};
}

void Service::NoteStarted() {
  if (!pid_path_.empty()) WritePidFile();
  if (to_parent_ < 0) return;
  DrainLog();
  const int null = open("/dev/null", O_RDWR | O_CLOEXEC);
  for (const int standard : {STDIN_FILENO, STDOUT_FILENO, STDERR_FILENO}) {
    if (null >= 0) dup2(null, standard);
  }
  if (null > STDERR_FILENO) close(null);
  [[maybe_unused]] const ssize_t written = write(to_parent_, "", 1);
  close(std::exchange(to_parent_, -1));
}

// As in Redis, a node serves without the file: the stock files name a folder that only root writes.
void Service::WritePidFile() {
  const std::string text = fmt::format("{}\n", getpid());
  const int file = open(pid_path_.c_str(), O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0644);
  // A full disk may leave an empty file, which must go too. A device must stay.
  struct stat attributes {};
  has_pid_file_ = file >= 0 && fstat(file, &attributes) == 0 && S_ISREG(attributes.st_mode);
  if (file < 0 || write(file, text.data(), text.size()) != std::ssize(text)) {
    LogEvent(LogLevel::kWarning, "option 'pidfile': '{}' cannot be written: {}", pid_path_,
             std::strerror(errno));
  }
  if (file >= 0) close(file);
}

void Service::NoteProgress(std::string_view status) const {
  Notify(fmt::format("STATUS={}\nEXTEND_TIMEOUT_USEC=90000000\n", WithoutControls(status)));
}

void Service::NoteReady() const {
  Notify("STATUS=Ready to accept connections\nREADY=1\n");
  if (supervised_ == Supervised::kUpstart) raise(SIGSTOP);
}

void Service::NoteStopping() const { Notify("STOPPING=1\n"); }

std::string_view Service::supervisor() const {
  if (supervised_ == Supervised::kNo) return "no";
  return supervised_ == Supervised::kSystemd ? "systemd" : "upstart";
}

// The protocol of sd_notify(3) is one datagram. A name with '@' is an abstract one.
void Service::Notify(std::string_view message) const {
  if (supervised_ != Supervised::kSystemd) return;
  const std::string_view path = FromEnvironment("NOTIFY_SOCKET");
  sockaddr_un address{};
  address.sun_family = AF_UNIX;
  const size_t length = path.copy(address.sun_path, sizeof(address.sun_path));
  if (path.starts_with('@')) address.sun_path[0] = '\0';
  const int sender = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
  if (sender < 0 || sendto(sender, message.data(), message.size(), MSG_NOSIGNAL,
                           reinterpret_cast<const sockaddr*>(&address),
                           static_cast<socklen_t>(offsetof(sockaddr_un, sun_path) + length)) < 0) {
    LogEvent(LogLevel::kWarning, "option 'supervised': NOTIFY_SOCKET '{}': {}", path,
             std::strerror(errno));
  }
  if (sender >= 0) close(sender);
}

}  // namespace cartwheel
