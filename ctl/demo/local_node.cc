#include "ctl/demo/local_node.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <netinet/in.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cerrno>
#include <csignal>
#include <cstring>
#include <fstream>
#include <string_view>

namespace cartwheel::ctl {
namespace {

// A server that fails begins the line of the cause with this (PrintFailure in io/log/log.h).
constexpr std::string_view kServerFailure = "cartwheel: ";

}  // namespace

bool IsPortFree(uint16_t port) {
  const int probe = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
  if (probe < 0) return false;
  const int on = 1;
  setsockopt(probe, SOL_SOCKET, SO_REUSEADDR, &on, sizeof(on));
  sockaddr_in address{};
  address.sin_family = AF_INET;
  address.sin_port = htons(port);
  address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  const bool is_free =
      bind(probe, reinterpret_cast<const sockaddr*>(&address), sizeof(address)) == 0;
  close(probe);
  return is_free;
}

LocalNode::~LocalNode() {
  AskToStop();
  while (runs() && waitpid(pid_, nullptr, 0) < 0 && errno == EINTR) continue;
}

void LocalNode::AskToStop() const {
  if (!runs()) return;
  kill(pid_, SIGTERM);
  kill(pid_, SIGCONT);  // its user may have paused it, to play a cut link
}

Result<void> LocalNode::Start(std::vector<std::string> words) {
  const int log = open(log_path_.c_str(), O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0600);
  if (log >= 0) {
    log_begin_ = lseek(log, 0, SEEK_END);
    // The nodes may fill the disk as they start. If possible, this keeps room to say so.
    constexpr off_t kCauseBytes = 4096;
    fallocate(log, FALLOC_FL_KEEP_SIZE, log_begin_, kCauseBytes);
  }
  const pid_t parent = getpid();
  const pid_t child = log < 0 ? -1 : fork();
  if (child == 0) {
    std::signal(SIGTERM, SIG_DFL);
    // In a session of its own, the node gets no Ctrl-C. Its parent stops it instead.
    setsid();
    if (prctl(PR_SET_PDEATHSIG, SIGTERM) != 0 || getppid() != parent) _exit(1);
    if (const int null = open("/dev/null", O_RDONLY | O_CLOEXEC); null >= 0)
      dup2(null, STDIN_FILENO);
    dup2(log, STDOUT_FILENO);
    dup2(log, STDERR_FILENO);
    std::vector<char*> pointers(words.size() + 1);
    for (size_t index = 0; index < words.size(); ++index) pointers[index] = words[index].data();
    execvp(words[0].c_str(), pointers.data());
    dprintf(STDERR_FILENO, "%scannot run %s: %s (see --server)\n", kServerFailure.data(),
            words[0].c_str(), std::strerror(errno));
    _exit(1);
  }
  const int error = errno;
  if (log >= 0) close(log);
  if (child < 0)
    return Error(ErrorCode::kIo, fmt::format("{}: {}", log_path_, std::strerror(error)));
  pid_ = child;
  return {};
}

std::optional<std::string> LocalNode::TakeEnd() {
  int status = 0;
  if (!runs() || waitpid(pid_, &status, WNOHANG) != pid_) return std::nullopt;
  pid_ = 0;
  if (WIFSIGNALED(status)) {
    return fmt::format("the server got signal {} ({})", WTERMSIG(status),
                       strsignal(WTERMSIG(status)));
  }
  if (WEXITSTATUS(status) == 0) return "the server was stopped, or has left its ring";
  std::ifstream log(log_path_);
  log.seekg(log_begin_);
  std::string last;
  for (std::string line; std::getline(log, line);) {
    if (line.starts_with(kServerFailure)) return line.substr(kServerFailure.size());
    if (!line.empty()) last = ": " + line;
  }
  return fmt::format("the server ended with status {}{}", WEXITSTATUS(status), last);
}

}  // namespace cartwheel::ctl
