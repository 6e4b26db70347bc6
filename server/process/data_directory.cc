#include "server/process/data_directory.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>
#include <filesystem>
#include <functional>
#include <utility>

#include "base/coding.h"
#include "cluster/ring/node_options.h"
#include "io/log/log.h"
#include "io/process/random_bytes.h"
#include "io/time/clocks.h"
#include "legacy/conversion/conversion.h"
#include "legacy/conversion/old_levels.h"
#include "server/process/lost_control.h"
#include "storage/lmdb/posix_file.h"

namespace cartwheel {
namespace {

std::unexpected<Status> FailedAt(const std::string& path, std::string_view what) {
  const char* const why = std::strerror(errno);
  return Error(ErrorCode::kIo, fmt::format("{}: {}: {}", path, what, why));
}

bool IsThere(const std::string& directory, std::string_view name) {
  std::error_code error;
  return std::filesystem::exists(std::filesystem::path(directory) / name, error);
}

}  // namespace

Result<DataDirectory> DataDirectory::Prepare(const Options& options) {
  Result<DataDirectory> directory = Open(options.dir, options.recover);
  if (!directory) return directory;
  if (options.engine == EngineKind::kMemory && IsThere(options.dir, "store/tree.mdb")) {
    return Error(ErrorCode::kInvalid,
                 fmt::format("option 'engine': bad value 'memory': {0} has a store on the disk, "
                             "whose keys this node would not serve. Start it with `engine lmdb`, "
                             "or remove {0}/store if you do not need them",
                             options.dir));
  }
  Result<std::string> control = directory->control();
  if (!directory->loss_.empty()) {
    control = legacy::RaiseControl(*control).and_then([&](const legacy::RaisedControl& survivor) {
      return ImageAfterLoss(directory->loss_, survivor.image, directory->id(), WallUs() / 1000);
    });
  }
  if (!control) return std::unexpected(std::move(control.error()));
  const std::string store = options.engine == EngineKind::kLmdb ? options.dir + "/store" : "";
  const std::string secret = options.cluster_secrets.empty() ? "" : options.cluster_secrets.front();
  auto conversion = legacy::Conversion::Plan(
      {store, secret, directory->id(), options.recover, options.convert, LogText}, *control);
  if (!conversion) return std::unexpected(std::move(conversion.error()));
  // After the conversion, the earlier release could no longer serve the directory.
  if (options.KeepsBusClosed() && conversion->members() > 1) {
    return std::unexpected(RingNeedsBus(options, conversion->members()));
  }
  if (options.IsStandalone() && conversion->is_of_first_release() && conversion->members() > 0) {
    return Error(ErrorCode::kInvalid, std::string(kStandaloneNeedsTogether));
  }
  Result<void> done =
      directory->loss_.empty() ? directory->Claim() : directory->ClaimAfterLoss(*control);
  if (done) done = conversion->Run(std::bind_front(&DataDirectory::WriteControl, &*directory));
  if (!done) return std::unexpected(std::move(done.error()));
  return directory;
}

Result<DataDirectory> DataDirectory::Open(std::string path, bool recovers) {
  std::error_code error;
  std::filesystem::create_directories(path, error);
  if (error) {
    return Error(ErrorCode::kIo, fmt::format("option 'dir': bad value '{}': cannot be made: {}",
                                             path, error.message()));
  }
  DataDirectory directory(std::move(path));
  Result<void> locked = directory.Lock(false);
  if (!locked) return std::unexpected(std::move(locked.error()));
  Result<std::string> stored = directory.file_.Peek();
  if (!stored && stored.error().code == ErrorCode::kCorrupt) {
    if (!recovers) return std::unexpected(LostControlFile(stored.error().message));
    directory.loss_ = stored.error().message;
    directory.file_.AcceptLoss();
    stored = directory.file_.Peek();
  }
  if (!stored) return std::unexpected(stored.error());
  directory.Take(*stored);
  return directory;
}

Result<void> DataDirectory::Claim() {
  if (auto locked = Lock(true); !locked) return locked;
  return file_.Read().transform([this](const std::string& stored) { Take(stored); });
}

Result<void> DataDirectory::ClaimAfterLoss(const std::string& image) {
  if (auto claimed = Claim(); !claimed) return claimed;
  if (!image.empty()) {
    LogEvent(LogLevel::kWarning,
             "recover: {}. The other control file holds. If release 0.2.0 or an earlier one wrote "
             "it, the last change may be missing: check ACL LIST and DYN.HISTORY",
             loss_);
    return WriteControl(image);
  }
  LogEvent(LogLevel::kWarning, "recover: {}. The node's id, ring and users are lost", loss_);
  control_.clear();
  id_ = 0;
  Take({});
  return {};
}

DataDirectory::DataDirectory(std::string path)
    : path_(std::move(path)), file_(PosixFileSystem(), path_) {}

DataDirectory::DataDirectory(DataDirectory&& other) noexcept
    : path_(std::move(other.path_)),
      file_(std::move(other.file_)),
      lock_fd_(std::exchange(other.lock_fd_, -1)),
      id_(other.id_),
      control_(std::move(other.control_)),
      loss_(std::move(other.loss_)),
      had_peers_(other.had_peers_) {}

DataDirectory::~DataDirectory() {
  if (lock_fd_ >= 0) close(lock_fd_);
}

Result<void> DataDirectory::Lock(bool creates) {
  if (lock_fd_ >= 0) return {};
  lock_fd_ = open((path_ + "/lock").c_str(), O_RDWR | O_CLOEXEC | (creates ? O_CREAT : 0), 0644);
  if (lock_fd_ < 0 && errno == ENOENT && !creates) return {};
  if (lock_fd_ < 0) return FailedAt(path_, "option 'dir': cannot be written");
  if (flock(lock_fd_, LOCK_EX | LOCK_NB) != 0) {
    if (errno != EWOULDBLOCK) return FailedAt(path_, "option 'dir': cannot be locked");
    return Error(ErrorCode::kIo,
                 fmt::format("option 'dir': bad value '{}': another process uses it", path_));
  }
  return {};
}

void DataDirectory::Take(const std::string& stored) {
  if (stored.empty()) {
    while (id_ == 0) id_ = RandomNumber();
    return;
  }
  id_ = GetFixed64(stored.data());
  control_ = stored.substr(8);
}

Result<void> DataDirectory::WriteControl(std::string_view control) {
  std::string bytes;
  PutFixed64(&bytes, id_);
  bytes.append(control);
  if (auto done = file_.Write(bytes); !done) return done;
  control_ = control;
  return {};
}

// So a file never calls a node alone that has peers, and the store never says too little.
Result<void> DataDirectory::WriteControlWith(std::string_view control, const ControlFacts& facts) {
  if (facts.has_peers) StoreFact(kHasPeersFile, true);
  if (facts.has_users) StoreFact(kHasUsersFile, true);
  const bool had_peers = std::exchange(had_peers_, facts.has_peers);
  Result<void> done = WriteControl(control);
  if (done && !(had_peers && facts.has_peers)) done = WriteControl(control);
  if (done && !facts.has_peers) StoreFact(kHasPeersFile, false);
  if (done && !facts.has_users) StoreFact(kHasUsersFile, false);
  return done;
}

ControlFacts DataDirectory::StoredFacts() const {
  return {.has_peers = IsThere(path_, kHasPeersFile), .has_users = IsThere(path_, kHasUsersFile)};
}

void DataDirectory::NoteLeft() const {
  FileSystem* const files = PosixFileSystem();
  const Result<void> done =
      files->Open(fmt::format("{}/{}", path_, kHasLeftFile), OpenMode::kCreate)
          .and_then([&](const auto&) { return files->SyncDirectory(path_); });
  if (!done) LogText(LogLevel::kWarning, done.error().message);
}

// A failure must not end the node: its disk may be full. The memory engine has no store.
void DataDirectory::StoreFact(std::string_view file, bool holds) const {
  if (IsThere(path_, file) == holds || !IsThere(path_, "store")) return;
  FileSystem* const files = PosixFileSystem();
  const std::string path = fmt::format("{}/{}", path_, file);
  Result<void> done = holds ? files->Open(path, OpenMode::kCreate).transform([](const auto&) {})
                            : files->Remove(path);
  if (done) done = files->SyncDirectory(path_ + "/store");
  if (!done) LogText(LogLevel::kWarning, done.error().message);
}

}  // namespace cartwheel
