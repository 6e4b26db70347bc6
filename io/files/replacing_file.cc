#include "io/files/replacing_file.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include <cerrno>
#include <cstdio>
#include <filesystem>
#include <system_error>
#include <utility>

namespace cartwheel {
namespace {

// One sync of a large file would hold the whole disk.
constexpr uint64_t kMostUnsyncedFileBytes = 8 << 20;

std::string PartialOf(const std::string& path) { return path + ".partial"; }

std::unexpected<Status> FileFailure(std::string_view verb, const std::string& path) {
  const int error = errno;
  return Error(error == ENOSPC || error == EDQUOT ? ErrorCode::kFull : ErrorCode::kIo,
               fmt::format("cannot {} {}: {}", verb, path, std::generic_category().message(error)));
}

Result<void> SyncFolderOf(const std::string& path) {
  const std::string folder = std::filesystem::path(path).parent_path();
  const int fd = open(folder.empty() ? "." : folder.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
  Result<void> synced;
  if (fd < 0 || fsync(fd) != 0) synced = FileFailure("sync the folder of", path);
  if (fd >= 0) close(fd);
  return synced;
}

// The last name may be of a file that does not exist yet.
std::string FollowLinks(std::filesystem::path path) {
  constexpr int kMostLinks = 40;
  for (int links = 0; links < kMostLinks; ++links) {
    std::error_code error;
    const std::filesystem::path target = std::filesystem::read_symlink(path, error);
    if (error) break;
    path = path.parent_path() / target;
  }
  return path;
}

// With a second name, `path` is never missing. Some file systems have no such names.
Result<void> KeepAs(const std::string& path, const std::string& kept) {
  unlink(kept.c_str());
  if (link(path.c_str(), kept.c_str()) == 0 || rename(path.c_str(), kept.c_str()) == 0) return {};
  return FileFailure("keep the far larger old file as", kept);
}

}  // namespace

Result<std::unique_ptr<ReplacingFile>> ReplacingFile::Create(const std::string& name,
                                                             uint64_t spare_bytes) {
  // The system judges the links first: it refuses a loop, and a stranger's link in /tmp.
  struct stat named {};
  const bool exists = stat(name.c_str(), &named) == 0;
  if (!exists && errno != ENOENT) return FileFailure("create", name);
  if (exists && !S_ISREG(named.st_mode)) {
    return Error(ErrorCode::kInvalid, "cannot replace " + name + ": it is no regular file");
  }
  const std::string path = FollowLinks(name);
  const std::string partial = PartialOf(path);
  const int fd = open(partial.c_str(), O_WRONLY | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0600);
  if (fd < 0) return FileFailure("create", partial);
  // The lock ends with its process, so the file of a killed writer is taken over. A writer that
  // has just finished has renamed the file.
  struct stat opened {};
  if (flock(fd, LOCK_EX | LOCK_NB) != 0 || fstat(fd, &opened) != 0 ||
      stat(partial.c_str(), &named) != 0 || named.st_ino != opened.st_ino) {
    close(fd);
    return Error(ErrorCode::kBusy, "another backup is writing " + partial);
  }
  std::unique_ptr<ReplacingFile> file(new ReplacingFile(path, fd, spare_bytes));
  if (ftruncate(fd, 0) != 0) return FileFailure("empty", partial);
  return file;
}

ReplacingFile::ReplacingFile(std::string path, int fd, uint64_t spare_bytes)
    : path_(std::move(path)), partial_(PartialOf(path_)), fd_(fd), spare_bytes_(spare_bytes) {}

ReplacingFile::~ReplacingFile() {
  if (!has_name_) unlink(partial_.c_str());
  close(fd_);
}

Result<void> ReplacingFile::WriteAt(uint64_t offset, std::string_view bytes) const {
  while (!bytes.empty()) {
    const ssize_t written = pwrite(fd_, bytes.data(), bytes.size(), static_cast<off_t>(offset));
    if (written < 0 && errno == EINTR) continue;
    if (written < 0) return FileFailure(fmt::format("write offset {} of", offset), partial_);
    offset += static_cast<uint64_t>(written);
    bytes.remove_prefix(static_cast<size_t>(written));
  }
  return {};
}

Result<void> ReplacingFile::Append(std::string_view bytes) {
  struct statvfs disk {};
  if (spare_bytes_ > 0 && fstatvfs(fd_, &disk) == 0 &&
      disk.f_bavail * disk.f_frsize < spare_bytes_ + bytes.size()) {
    return Error(ErrorCode::kFull,
                 fmt::format("cannot write offset {} of {}: the disk must keep {} MiB free", size_,
                             partial_, spare_bytes_ >> 20));
  }
  if (auto written = WriteAt(size_, bytes); !written) return written;
  size_ += bytes.size();
  if (size_ - synced_ < kMostUnsyncedFileBytes) return {};
  synced_ = size_;
  if (fdatasync(fd_) != 0) return FileFailure("sync", partial_);
  return {};
}

Result<void> ReplacingFile::Commit(std::string_view first_bytes) {
  return Complete(first_bytes).and_then([this] { return TakeName(); });
}

Result<std::string> ReplacingFile::CommitBackup(std::string_view first_bytes) {
  Result<void> done = Complete(first_bytes);
  std::string warning;
  struct stat old {};
  if (done && stat(path_.c_str(), &old) == 0 && size_ * 10 < static_cast<uint64_t>(old.st_size)) {
    const std::string previous = path_ + ".previous";
    done = KeepAs(path_, previous);
    warning = fmt::format(
        "the new file has {} bytes, under a tenth of the old one's {}: the old file stays as {}",
        size_, old.st_size, previous);
  }
  return done.and_then([this] { return TakeName(); }).transform([&warning] { return warning; });
}

Result<void> ReplacingFile::Complete(std::string_view first_bytes) const {
  if (auto written = WriteAt(0, first_bytes); !written) return written;
  if (fsync(fd_) != 0) return FileFailure("sync", partial_);
  return {};
}

Result<void> ReplacingFile::TakeName() {
  if (rename(partial_.c_str(), path_.c_str()) != 0) return FileFailure("rename", partial_);
  has_name_ = true;
  return SyncFolderOf(path_);
}

}  // namespace cartwheel
