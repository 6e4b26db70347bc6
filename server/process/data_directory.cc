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
#include "legacy/conversion/conversion.h"
#include "server/process/log.h"
#include "server/process/random_bytes.h"
#include "storage/lmdb/posix_file.h"

namespace cartwheel {
namespace {

tl::unexpected<Status> FailedAt(const std::string& path, std::string_view what) {
  const char* const why = std::strerror(errno);
  return Error(ErrorCode::kIo, fmt::format("{}: {}: {}", path, what, why));
}

}  // namespace

Result<DataDirectory> DataDirectory::Prepare(const Options& options) {
  Result<DataDirectory> directory = Open(options.dir);
  if (!directory) return directory;
  const std::string store = options.engine == EngineKind::kLmdb ? options.dir + "/store" : "";
  const std::string secret = options.cluster_secrets.empty() ? "" : options.cluster_secrets.front();
  auto conversion =
      legacy::Conversion::Plan({store, secret, options.recover, LogText}, directory->control());
  if (!conversion) return tl::unexpected(std::move(conversion.error()));
  // After the conversion, the first release could no longer serve the directory.
  if (options.KeepsBusClosed() && conversion->members() > 1) {
    return tl::unexpected(RingNeedsBus(options, conversion->members()));
  }
  if (options.IsStandalone() && conversion->members() > 0) {
    return Error(ErrorCode::kInvalid, std::string(kStandaloneNeedsTogether));
  }
  Result<void> done = directory->Claim();
  if (done) done = conversion->Run(std::bind_front(&DataDirectory::WriteControl, &*directory));
  if (!done) return tl::unexpected(std::move(done.error()));
  return directory;
}

Result<DataDirectory> DataDirectory::Open(std::string path) {
  std::error_code error;
  std::filesystem::create_directories(path, error);
  if (error) {
    return Error(ErrorCode::kIo, fmt::format("option 'dir': bad value '{}': cannot be made: {}",
                                             path, error.message()));
  }
  DataDirectory directory(std::move(path));
  Result<void> locked = directory.Lock(false);
  if (!locked) return tl::unexpected(std::move(locked.error()));
  const Result<std::string> stored = directory.file_.Peek();
  if (!stored) return tl::unexpected(stored.error());
  directory.Take(*stored);
  return directory;
}

Result<void> DataDirectory::Claim() {
  if (auto locked = Lock(true); !locked) return locked;
  return file_.Read().map([this](const std::string& stored) { Take(stored); });
}

DataDirectory::DataDirectory(std::string path)
    : path_(std::move(path)), file_(PosixFileSystem(), path_) {}

DataDirectory::DataDirectory(DataDirectory&& other) noexcept
    : path_(std::move(other.path_)),
      file_(std::move(other.file_)),
      lock_fd_(std::exchange(other.lock_fd_, -1)),
      id_(other.id_),
      control_(std::move(other.control_)) {}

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

}  // namespace cartwheel
