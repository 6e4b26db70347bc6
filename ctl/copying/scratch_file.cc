#include "ctl/copying/scratch_file.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <unistd.h>

#include <cerrno>
#include <cstdlib>
#include <cstring>
#include <utility>

namespace cartwheel::ctl {
namespace {

std::unexpected<Status> ScratchFailure(std::string_view verb, const std::string& directory) {
  return Error(ErrorCode::kFull,
               fmt::format("cannot {} a file in {}: {}; --spool-dir names another directory", verb,
                           directory, std::strerror(errno)));
}

}  // namespace

ScratchFile::ScratchFile(int fd, std::string directory)
    : fd_(fd), directory_(std::move(directory)) {}

ScratchFile::~ScratchFile() { close(fd_); }

Result<std::unique_ptr<ScratchFile>> ScratchFile::Create(const std::string& directory) {
  std::string path = directory + "/cartwheelctl-XXXXXX";
  const int fd = mkstemp(path.data());
  if (fd < 0) return ScratchFailure("create", directory);
  unlink(path.c_str());
  return std::unique_ptr<ScratchFile>(new ScratchFile(fd, directory));
}

Result<void> ScratchFile::Append(std::string_view bytes) {
  return WriteAt(size_, bytes).transform([&] { size_ += bytes.size(); });
}

Result<void> ScratchFile::WriteAt(uint64_t offset, std::string_view bytes) const {
  while (!bytes.empty()) {
    const ssize_t count = pwrite(fd_, bytes.data(), bytes.size(), static_cast<off_t>(offset));
    if (count < 0) return ScratchFailure("write", directory_);
    bytes.remove_prefix(static_cast<size_t>(count));
    offset += static_cast<uint64_t>(count);
  }
  return {};
}

Result<size_t> ScratchFile::Read(uint64_t offset, std::span<char> room) const {
  const ssize_t count = pread(fd_, room.data(), room.size(), static_cast<off_t>(offset));
  if (count < 0) return ScratchFailure("read", directory_);
  return static_cast<size_t>(count);
}

void ScratchFile::Discard(uint64_t end) const {
  fallocate(fd_, FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE, 0, static_cast<off_t>(end));
}

}  // namespace cartwheel::ctl
