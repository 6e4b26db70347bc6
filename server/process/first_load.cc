#include "server/process/first_load.h"

#include <fmt/format.h>
#include <sys/socket.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <filesystem>
#include <system_error>

#include "cluster/api/release.h"
#include "cluster/membership/membership_image.h"
#include "cluster/node/control_image.h"
#include "io/log/log.h"
#include "io/process/thread_signals.h"
#include "server/process/data_directory.h"
#include "server/table/command_table.h"

namespace cartwheel {
namespace {

void LogNotLoaded(const RedisFiles& files, std::string_view why) {
  LogEvent(LogLevel::kNotice, "{} is not loaded, because {}: {}", files.path, why,
           files.kind == RedisFiles::Kind::kSnapshot
               ? "`cartwheelctl import` brings its keys into the ring"
               : "start Redis on it, and copy from there with `cartwheelctl import`");
}

bool WasAlone(std::string_view control) {
  const Result<ClusterState> state =
      DecodeControlImage(control, kThisRelease)
          .and_then(
              [](const ControlImage& image) { return DecodeMembershipImage(image.membership); })
          .and_then([](const MembershipImage& image) { return DecodeState(image.state); });
  return state && state->members.size() == 1;
}

// The node writes only snapshots. So append-only files count only until it has saved.
std::optional<RedisFiles> FindLastSaved(Options options) {
  if (options.appendonly == true) options.appendonly.reset();
  return FindRedisFiles(options, options.dir);
}

Result<std::vector<std::string>> KeysOfReplayed(const OwnedCommand& command) {
  const std::vector<std::string_view> words(command.begin(), command.end());
  const Command* const row = FindCommand(words);
  if (row == nullptr || row->handler == nullptr || !ArityFits(*row, words.size())) {
    return Error(ErrorCode::kInvalid, "Cartwheel lacks it, or the file is damaged");
  }
  if (row->name == "swapdb") return Error(ErrorCode::kInvalid, "a ring swaps no databases");
  if ((row->flags & (kWrite | kMayReplicate | kRunsScript)) == 0 && words[0] != "script") {
    return Error(ErrorCode::kCorrupt, "it is no write, so the file is damaged");
  }
  std::vector<std::string> keys;
  ForEachKey(*row, words, [&](size_t index) { keys.emplace_back(words[index]); });
  return keys;
}

}  // namespace

Result<std::unique_ptr<FirstLoad>> FirstLoad::Plan(const Options& options, bool had_ring,
                                                   std::string_view control) {
  const auto mark = LoadMark::Read(options.dir);
  if (!mark) return std::unexpected(mark.error());
  const bool is_reload = had_ring && !*mark && !options.save_points.empty() && WasAlone(control);
  const std::optional<RedisFiles> files =
      is_reload ? FindLastSaved(options) : FindRedisFiles(options, options.dir);
  if (!files && *mark && !(*mark)->stamp.empty()) {
    return Error(ErrorCode::kInvalid,
                 fmt::format("{} has only a part of Redis's data, and the files of that load are "
                             "gone: put them back, or start with an empty directory",
                             options.dir));
  }
  if (!files && *mark) return LoadMark::Remove(options.dir).transform([] { return nullptr; });
  if (!files) {
    // Redis's default is the working directory.
    const auto near =
        had_ring || options.Given("dir") ? std::nullopt : FindRedisFiles(options, ".");
    if (near) LogNotLoaded(*near, "`dir` is " + options.dir);
    return nullptr;
  }
  if (had_ring && !*mark && !is_reload) {
    LogNotLoaded(*files, "this node has its ring already");
    return nullptr;
  }
  FileLoadJob job;
  job.is_snapshot = files->kind == RedisFiles::Kind::kSnapshot;
  job.directory = options.dir;
  job.mark = mark->value_or(LoadMark());
  job.databases = options.databases;
  job.is_durable = options.engine == EngineKind::kLmdb;
  job.keys_of = KeysOfReplayed;
  job.log = LogText;
  job.is_reload = is_reload;
  const Result<void> marked = is_reload ? Result<void>() : job.mark.Write(options.dir);
  if (!marked) return std::unexpected(marked.error());
  return std::make_unique<FirstLoad>(*files, std::move(job));
}

// The mark goes last. Until then it makes a load begin anew.
Result<void> FirstLoad::Discard(const std::string& directory) {
  const Result<DataDirectory> lock = DataDirectory::Open(directory);
  if (!lock) return std::unexpected(lock.error());
  if (auto marked = LoadMark{"discarded", {}}.Write(directory); !marked) return marked;
  const std::filesystem::path root(directory);
  std::error_code error;
  std::vector<std::filesystem::path> paths;
  if (std::filesystem::exists(root / "store", error)) {
    for (std::filesystem::directory_iterator at(root / "store", error), end; !error && at != end;
         at.increment(error)) {
      paths.push_back(at->path());
    }
  }
  paths.insert(paths.end(), {root / "node.0", root / "node.1"});
  for (const std::filesystem::path& path : paths) {
    if (!error && !std::filesystem::is_directory(path, error)) std::filesystem::remove(path, error);
  }
  if (!error) return LoadMark::Remove(directory);
  return Error(ErrorCode::kIo,
               fmt::format("{} cannot be emptied: {}: start this node with an empty directory",
                           directory, error.message()));
}

FirstLoad::~FirstLoad() {
  if (!thread_.joinable()) return;
  stops_ = true;
  shutdown(socket_, SHUT_RDWR);
  thread_.join();
  close(socket_);
}

Result<bool> FirstLoad::GoOn(const ClusterState& ring, const std::function<void(int)>& serve,
                             const std::function<void()>& wake) {
  if (thread_.joinable()) return has_ended_ ? outcome_.transform([] { return true; }) : false;
  if (ring.members.size() > 1) {
    LogNotLoaded(files_, "this node joins a ring");
    return LoadMark::Remove(job_.directory).transform([] { return true; });
  }
  auto paths = PathsOf(files_);
  if (!paths) return std::unexpected(paths.error());
  job_.paths = *std::move(paths);
  std::array<int, 2> ends{};
  if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends.data()) != 0) {
    return Error(ErrorCode::kIo, "cannot load: " + std::generic_category().message(errno));
  }
  serve(ends[0]);
  socket_ = ends[1];
  job_.together = ring.settings.keys.together;
  LogEvent(LogLevel::kNotice, "loading {}{}", files_.path, is_reload() ? "" : " into the new ring");
  if (!is_reload() && !job_.together.Contains(0)) {
    LogText(LogLevel::kNotice,
            "this ring spreads database 0: for the programs of a single Redis, begin again "
            "with `redis-mode standalone`, in a directory that has only Redis's files, or see "
            "`cartwheelctl layout`");
  }
  thread_ = std::thread([this, wake] {
    BlockSignalsInThisThread();
    outcome_ = LoadRedisFiles(job_, socket_, stops_);
    has_ended_ = true;
    wake();
  });
  return false;
}

}  // namespace cartwheel
