#include "server/process/config_check.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <grp.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <filesystem>
#include <string>
#include <vector>

#include "base/text.h"
#include "io/log/log.h"
#include "io/network/hosts.h"
#include "io/process/file_limit.h"
#include "io/process/machine_memory.h"
#include "io/threads/io_threads.h"
#include "server/connections/http_clients.h"
#include "server/options/acl_file.h"
#include "server/options/node_setup.h"
#include "server/process/open_engine.h"
#include "server/users/user_bounds.h"
#include "server/users/users.h"

namespace cartwheel {
namespace {

// These return why this process could not write there, or an empty string.
std::string WhyNoAccess(const std::filesystem::path& path, int mode) {
  return faccessat(AT_FDCWD, path.c_str(), mode, AT_EACCESS) == 0 ? "" : std::strerror(errno);
}

std::string WhyNoNewFileIn(const std::filesystem::path& folder) {
  return WhyNoAccess(folder / ".", W_OK | X_OK);
}

std::string WhyNoFile(const std::filesystem::path& path) {
  std::error_code error;
  if (std::filesystem::is_directory(path, error)) return std::strerror(EISDIR);
  return std::filesystem::exists(path, error) ? WhyNoAccess(path, W_OK)
                                              : WhyNoNewFileIn(path.parent_path());
}

// A start makes the folders that are missing.
std::string WhyNoDirectory(std::filesystem::path path) {
  std::error_code error;
  while (path.has_relative_path() &&
         !std::filesystem::exists(std::filesystem::symlink_status(path, error))) {
    path = path.parent_path();
  }
  return WhyNoNewFileIn(path);
}

// The reasons for which a start would fail, apart from the state of its ports and its data.
class StartObstacles {
 public:
  void Add(std::string_view name, std::string_view value, std::string_view why) {
    if (!why.empty()) Add(fmt::format("option '{}': bad value '{}': {}", name, value, why));
  }
  void Add(std::string_view line) { lines_.push_back(WithoutControls(line)); }

  Result<void> Verdict() const {
    if (lines_.empty()) return {};
    if (lines_.size() == 1) return Error(ErrorCode::kInvalid, lines_[0]);
    return Error(ErrorCode::kInvalid, fmt::format("the options have {} mistakes:\n  {}",
                                                  lines_.size(), fmt::join(lines_, "\n  ")));
  }

 private:
  std::vector<std::string> lines_;
};

void CheckListeners(const Options& options, StartObstacles* found) {
  const bool uses_tcp =
      options.MainPort() != 0 || options.http_port != 0 || !options.KeepsBusClosed();
  for (const std::string& host : options.bind) {
    if (uses_tcp && !IsOwnAddress(host)) {
      found->Add("bind", host, "this machine has no such address");
    }
  }
  if (options.unixsocket.empty()) return;
  found->Add("unixsocket", options.unixsocket,
             WhyNoNewFileIn(std::filesystem::path(options.unixsocket).parent_path()));
  const std::string& group = options.unixsocket_group;
  if (!group.empty() && getgrnam(group.c_str()) == nullptr) {
    found->Add("unixsocketgroup", group, "there is no such group");
  }
}

void CheckWrittenPaths(const Options& options, StartObstacles* found) {
  found->Add("dir", options.dir, WhyNoDirectory(options.dir));
  if (!options.logfile.empty()) found->Add("logfile", options.logfile, WhyNoFile(options.logfile));
  // A start writes this file after it has made `dir`.
  const std::filesystem::path pidfile = options.pidfile;
  if (pidfile.empty() || pidfile.parent_path() == options.dir) return;
  if (const std::string why = WhyNoFile(pidfile); !why.empty()) {
    LogEvent(LogLevel::kWarning, "option 'pidfile': '{}' cannot be written: {}", options.pidfile,
             why);
  }
}

void CheckUsersOf(const Options& options, StartObstacles* found) {
  const Result<UserRules> users = ReadUsers(options);
  if (!users) {
    return found->Add(fmt::format("option '{}': {}", options.UsersOption(), users.error().message));
  }
  std::error_code error;
  const bool is_new = !std::filesystem::exists(options.dir + "/node.0", error);
  if (const std::string why = WhyPastBounds({}, ChangesTo({}, *users)); !why.empty()) {
    const std::string line = fmt::format("option '{}': {}", options.UsersOption(), why);
    if (is_new) return found->Add(line);
    LogEvent(LogLevel::kWarning, "{}; the node starts only if its ring has users already", line);
  }
  if (const auto own = users->find(kDefaultUser); own != users->end()) {
    WarnOfUnusedPassword(options, User::FromStored(own->first, own->second));
  }
  if (options.ProtectsBus() || !(RestrictsDefault(*users) || options.NeedsCertificates())) return;
  if (const Result<void> alone = CheckSeedsAreOwn(options); !alone) {
    is_new ? found->Add(alone.error().message) : LogText(LogLevel::kWarning, alone.error().message);
  }
}

void FitThreads(Options* options) {
  constexpr int64_t kMostThreads = 128;
  const auto limit = [options](int64_t most, std::string_view why) {
    const int64_t count = std::clamp<int64_t>(options->io_threads, 1, most);
    if (count == options->io_threads) return;
    LogEvent(LogLevel::kWarning, "io-threads {} from {} to {}: {}",
             count < options->io_threads ? "lowered" : "raised", options->io_threads, count, why);
    options->io_threads = count;
  };
  limit(kMostThreads, fmt::format("it must be between 1 and {}", kMostThreads));
  // The threads leave at least half of the clients' descriptors.
  const auto wanted = static_cast<uint32_t>(options->io_threads - 1) * 2 * IoThreads::kFilesEach;
  if (wanted == 0) return;
  limit(1 + RaiseFileLimit(wanted) / (2 * IoThreads::kFilesEach), "the limit of open files");
}

}  // namespace

uint32_t RaiseFileLimitFor(const Options& options) {
  const auto of_threads = static_cast<uint32_t>(options.io_threads - 1) * IoThreads::kFilesEach;
  const uint32_t files = RaiseFileLimit(options.maxclients + of_threads);
  if (options.http_port != 0) RaiseFileLimit(files + HttpClients::kMostFiles);
  return files > of_threads ? files - of_threads : 1;
}

void LowerOptionsToLimits(Options* options) {
  options->container_bytes = ContainerMemoryBytes();
  FitThreads(options);
  const uint32_t served = RaiseFileLimitFor(*options);
  if (served < options->maxclients) {
    LogEvent(LogLevel::kWarning, "maxclients lowered from {} to {}: the limit of open files",
             options->maxclients, served);
    options->maxclients = served;
  }
  if (options->databases > kSelectableDatabases) {
    LogEvent(LogLevel::kWarning,
             "databases lowered from {} to {}: the rest holds the ring's scripts",
             options->databases, kSelectableDatabases);
    options->databases = kSelectableDatabases;
  }
}

Result<void> CheckConfig(CommandLine command_line) {
  Options& options = command_line.options;
  if (Result<void> log = OpenLog("", LogLevel::kNotice); !log) return log;
  for (const std::string& note : command_line.notes) LogText(LogLevel::kNotice, note);
  for (const std::string& warning : command_line.warnings) LogText(LogLevel::kWarning, warning);
  LowerOptionsToLimits(&options);
  LogMaxMemory(options);
  StartObstacles found;
  if (const auto tls = MakeTlsContexts(options); !tls) found.Add(tls.error().message);
  CheckUsersOf(options, &found);
  CheckListeners(options, &found);
  CheckWrittenPaths(options, &found);
  return found.Verdict();
}

}  // namespace cartwheel
