#include "ctl/copying/command_input.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <poll.h>
#include <spawn.h>
#include <sys/ioctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <csignal>
#include <cstdlib>
#include <system_error>
#include <utility>
#include <vector>

#include "ctl/copying/command_killer.h"
#include "ctl/frame/endpoint.h"
#include "ctl/frame/stop.h"

namespace cartwheel::ctl {
namespace {

constexpr int kCommandLookMs = 20;

// Runs $1. `bash -e` goes on after a line such as `upload && echo done`, whose upload has failed.
// It does not after an `eval` of that line. So this collects lines until they are a whole command.
constexpr char kLineByLine[] = R"bash(
mapfile -t cartwheel_lines <<< "$1"
set --
cartwheel_part=
for cartwheel_line in "${cartwheel_lines[@]}"; do
  cartwheel_part+=$cartwheel_line$'\n'
  if [[ $cartwheel_line != *\\ && -z $("$BASH" -n <<< "$cartwheel_part" 2>&1 || echo open) ]]; then
    eval "$cartwheel_part"
    cartwheel_part=
  fi
done
eval "$cartwheel_part"
)bash";

std::unexpected<Status> CannotRunCommand(int error) {
  return Error(ErrorCode::kIo, "cannot run the command: " + std::generic_category().message(error));
}

std::unexpected<Status> CommandFailure(int wait_status) {
  std::string how = "has ended before it had read the whole backup";
  if (WIFSIGNALED(wait_status)) {
    how = fmt::format("was killed by signal {}", WTERMSIG(wait_status));
  } else if (WEXITSTATUS(wait_status) != 0) {
    how = fmt::format("has failed with status {}", WEXITSTATUS(wait_status));
  }
  return Error(ErrorCode::kIo, fmt::format("the command {}, so this backup does not count", how));
}

// Returns an errno, or 0. The command's own session tells which processes belong to it.
int SpawnShell(std::vector<std::string> words, int input, pid_t* shell) {
  posix_spawn_file_actions_t files;
  posix_spawn_file_actions_init(&files);
  posix_spawn_file_actions_adddup2(&files, input, STDIN_FILENO);
  posix_spawn_file_actions_adddup2(&files, STDERR_FILENO, STDOUT_FILENO);
  sigset_t ignored_here;
  sigemptyset(&ignored_here);
  sigaddset(&ignored_here, SIGPIPE);
  sigaddset(&ignored_here, SIGXFSZ);
  posix_spawnattr_t how;
  posix_spawnattr_init(&how);
  posix_spawnattr_setsigdefault(&how, &ignored_here);
  posix_spawnattr_setflags(&how, POSIX_SPAWN_SETSID | POSIX_SPAWN_SETSIGDEF);
  std::vector<char*> pointers(words.size() + 1);
  for (size_t index = 0; index < words.size(); ++index) pointers[index] = words[index].data();
  const int error = posix_spawnp(shell, words[0].c_str(), &files, &how, pointers.data(), environ);
  posix_spawnattr_destroy(&how);
  posix_spawn_file_actions_destroy(&files);
  return error;
}

// The guard is a process that holds the command's input open, even if this program gets SIGKILL.
// The first byte from `orders` closes that input, and the second ends the guard. If `orders` closes
// earlier, the guard kills the command.
[[noreturn]] void GuardCommand(int orders, int input, pid_t session) {
  setsid();
  std::signal(SIGINT, SIG_IGN);
  std::signal(SIGTERM, SIG_IGN);
  char order = 0;
  if (read(orders, &order, 1) == 1) {
    close(std::exchange(input, -1));
    if (read(orders, &order, 1) == 1) _exit(0);
  }
  KillCommandAndExit(session, input);
}

}  // namespace

Result<std::unique_ptr<CommandInput>> CommandInput::Start(const std::string& command) {
  std::array<int, 2> ends{};
  if (pipe2(ends.data(), O_CLOEXEC) != 0) return CannotRunCommand(errno);
  std::unique_ptr<CommandInput> input(new CommandInput());
  input->read_fd_ = ends[0];
  input->write_fd_ = ends[1];
  fcntl(input->write_fd_, F_SETFL, O_NONBLOCK);
  std::signal(SIGCHLD, SIG_DFL);  // if our parent ignores it, the command's status would be lost
  unsetenv(kRingPassword);
  unsetenv(kSourcePassword);
  unsetenv(kTargetPassword);
  // Without these options, a shell reports only its last program. Debian 12's sh has no pipefail.
  const int error = SpawnShell(
      {"bash", "-e", "-o", "pipefail", "-O", "inherit_errexit", "-c", kLineByLine, "bash", command},
      ends[0], &input->shell_);
  if (error == ENOENT) return Error(ErrorCode::kIo, "--to-command needs bash, which PATH lacks");
  if (error != 0) return CannotRunCommand(error);
  if (auto guarded = input->StartGuard(); !guarded) {
    kill(-input->shell_, SIGKILL);
    return std::unexpected(guarded.error());
  }
  return input;
}

Result<void> CommandInput::StartGuard() {
  std::array<int, 2> orders{};
  if (pipe2(orders.data(), O_CLOEXEC) != 0) return CannotRunCommand(errno);
  guard_fd_ = orders[1];
  guard_ = fork();
  if (guard_ == 0) {
    close(guard_fd_);
    close(read_fd_);
    GuardCommand(orders[0], write_fd_, shell_);
  }
  const int error = errno;
  close(orders[0]);
  if (guard_ < 0) return CannotRunCommand(error);
  return {};
}

CommandInput::~CommandInput() {
  close(read_fd_);
  if (guard_fd_ >= 0) close(guard_fd_);
  if (guard_ > 0) waitpid(guard_, nullptr, 0);
  if (shell_ > 0) HasEnded();
  if (write_fd_ >= 0) close(write_fd_);
}

// This fails only if somebody has killed the guard. It then holds nothing open.
void CommandInput::AdvanceGuard() const {
  [[maybe_unused]] const ssize_t count = write(guard_fd_, "+", 1);
}

bool CommandInput::HasEnded() {
  int status = 0;
  if (!wait_status_ && waitpid(shell_, &status, WNOHANG) == shell_) wait_status_ = status;
  return wait_status_.has_value();
}

Result<void> CommandInput::Write(std::string_view bytes) {
  while (!bytes.empty()) {
    if (StopRequested()) return Interrupted();
    if (HasEnded()) return CommandFailure(wait_status_.value_or(0));
    pollfd wanted{write_fd_, POLLOUT, 0};
    if (poll(&wanted, 1, kCommandLookMs) <= 0) continue;
    const ssize_t count = write(write_fd_, bytes.data(), bytes.size());
    if (count < 0 && errno != EAGAIN && errno != EINTR) return CannotRunCommand(errno);
    if (count > 0) bytes.remove_prefix(static_cast<size_t>(count));
  }
  return {};
}

Result<void> CommandInput::Finish() {
  close(std::exchange(write_fd_, -1));
  AdvanceGuard();
  for (; !HasEnded(); SleepMs(kCommandLookMs)) {
    if (StopRequested()) return Interrupted();
  }
  // A small backup fits into the pipe, so its writes succeed even if nobody reads.
  int unread = 0;
  ioctl(read_fd_, FIONREAD, &unread);
  if (wait_status_ != 0 || unread != 0) return CommandFailure(wait_status_.value_or(0));
  AdvanceGuard();
  return {};
}

}  // namespace cartwheel::ctl
