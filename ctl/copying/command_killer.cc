#include "ctl/copying/command_killer.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <poll.h>
#include <unistd.h>

#include <algorithm>
#include <csignal>
#include <filesystem>
#include <fstream>
#include <set>
#include <sstream>
#include <string>
#include <system_error>
#include <vector>

#include "base/decimal.h"
#include "ctl/frame/stop.h"

namespace cartwheel::ctl {
namespace {

constexpr int kKillerLookMs = 20;
constexpr int kKillerGraceMs = 5000;  // between SIGTERM and SIGKILL
constexpr int kKillerLastMs = 1000;   // after the first SIGKILL

// The processes in /proc, or the descriptors of one. They may vanish meanwhile.
std::vector<int> NumbersIn(const std::string& folder) {
  std::vector<int> numbers;
  std::error_code error;
  for (std::filesystem::directory_iterator entry(folder, error), end; !error && entry != end;
       entry.increment(error)) {
    const auto number = ParseUnsigned(entry->path().filename().string());
    if (number) numbers.push_back(static_cast<int>(*number));
  }
  return numbers;
}

struct ListedProcess {
  pid_t id = 0;
  pid_t parent = 0;
  pid_t session = 0;
};

// See proc(5). The name in parentheses may have any characters.
std::vector<ListedProcess> ListLiveProcesses() {
  std::vector<ListedProcess> processes;
  for (const pid_t id : NumbersIn("/proc")) {
    std::string line;
    std::getline(std::ifstream(fmt::format("/proc/{}/stat", id)), line, '\0');
    std::istringstream fields(line.substr(line.rfind(')') + 1));
    ListedProcess process{.id = id};
    char state = 0;
    pid_t group = 0;
    if (fields >> state >> process.parent >> group >> process.session && state != 'Z')
      processes.push_back(process);
  }
  return processes;
}

class CommandKiller {
 public:
  CommandKiller(pid_t session, int input) : sessions_{session} {
    // Pipes such as our standard error lead out of the command.
    for (const int fd : NumbersIn("/proc/self/fd")) pipes_.insert(TargetOf(PathOf(getpid(), fd)));
    if (input >= 0) held_.push_back(input);
  }

  // Returns false if the command has no process left.
  bool Signal(int number) {
    const std::set<pid_t> processes = FindProcesses();
    if (number != 0) {
      for (const pid_t id : processes) HoldPipesOf(id);
      for (const pid_t id : processes) kill(id, number);
    }
    return !processes.empty();
  }

  bool HasReaders() const {
    return std::ranges::any_of(held_, [](int fd) { return !AwaitNoReader(fd, 0); });
  }

  // Whoever waits for our output must not wait for those readers.
  void OutliveReaders() const {
    for (const int fd : NumbersIn("/proc/self/fd")) {
      if (std::ranges::count(held_, fd) == 0) close(fd);
    }
    for (const int fd : held_) {
      while (!AwaitNoReader(fd, -1)) continue;
    }
  }

 private:
  static std::string PathOf(pid_t id, int fd) { return fmt::format("/proc/{}/fd/{}", id, fd); }

  static std::string TargetOf(const std::string& link) {
    std::error_code error;
    return std::filesystem::read_symlink(link, error).string();
  }

  static bool AwaitNoReader(int fd, int timeout_ms) {
    pollfd end{fd, 0, 0};
    return poll(&end, 1, timeout_ms) > 0;
  }

  // A process keeps its session when its parent dies. So this remembers sessions, and no parents.
  std::set<pid_t> FindProcesses() {
    const std::vector<ListedProcess> all = ListLiveProcesses();
    std::set<pid_t> found;
    for (bool grows = true; grows;) {
      grows = false;
      for (const ListedProcess& process : all) {
        if (!sessions_.contains(process.session) && !found.contains(process.parent)) continue;
        sessions_.insert(process.session);
        grows = found.insert(process.id).second || grows;
      }
    }
    return found;
  }

  // A pipe does not end while any process has it open for writing.
  void HoldPipesOf(pid_t id) {
    for (const int fd : NumbersIn(fmt::format("/proc/{}/fd", id))) {
      const std::string path = PathOf(id, fd);
      const std::string target = TargetOf(path);
      if (!target.starts_with("pipe:") || pipes_.contains(target)) continue;
      const int end = open(path.c_str(), O_WRONLY | O_NONBLOCK | O_CLOEXEC);
      if (end < 0) continue;
      pipes_.insert(target);
      held_.push_back(end);
    }
  }

  std::set<pid_t> sessions_;
  std::set<std::string> pipes_;  // that need no further holding
  std::vector<int> held_;
};

}  // namespace

void KillCommandAndExit(pid_t session, int input) {
  CommandKiller killer(session, input);
  const int64_t kill_ms = SteadyMs() + kKillerGraceMs;
  for (int number = SIGTERM; killer.Signal(number) && SteadyMs() < kill_ms + kKillerLastMs;) {
    SleepMs(kKillerLookMs);
    number = SteadyMs() < kill_ms ? 0 : SIGKILL;
  }
  if (killer.HasReaders() && fork() == 0) killer.OutliveReaders();
  _exit(0);
}

}  // namespace cartwheel::ctl
