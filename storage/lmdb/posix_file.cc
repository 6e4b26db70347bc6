#include "storage/lmdb/posix_file.h"

#include <dirent.h>
#include <fcntl.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstring>

#include "base/sort.h"
#include "storage/lmdb/slow_syncs.h"

namespace cartwheel {

std::unexpected<Status> SystemError(const std::string& path, const char* action) {
  const int error = errno;
  const ErrorCode code = error == ENOSPC || error == EDQUOT ? ErrorCode::kFull : ErrorCode::kIo;
  return Error(code, path + ": " + action + ": " + std::strerror(error));
}

namespace {

// Whether the file certainly cannot grow to that size.
bool LacksRoomFor(int descriptor, uint64_t bytes) {
  struct stat file;
  struct statvfs disk;
  if (::fstat(descriptor, &file) != 0 || ::fstatvfs(descriptor, &disk) != 0 || disk.f_blocks == 0)
    return false;
  return bytes > static_cast<uint64_t>(file.st_size) + uint64_t{disk.f_bfree} * disk.f_frsize;
}

class PosixFile final : public File {
 public:
  PosixFile(std::string path, int descriptor) : path_(std::move(path)), descriptor_(descriptor) {}
  PosixFile(const PosixFile&) = delete;
  PosixFile& operator=(const PosixFile&) = delete;
  ~PosixFile() override { ::close(descriptor_); }

  Result<void> Write(uint64_t offset, std::string_view bytes) override {
    while (!bytes.empty()) {
      const ssize_t written =
          ::pwrite(descriptor_, bytes.data(), bytes.size(), static_cast<off_t>(offset));
      if (written < 0 && errno == EINTR) continue;
      if (written < 0) return SystemError(path_, "cannot write");
      bytes.remove_prefix(static_cast<size_t>(written));
      offset += static_cast<uint64_t>(written);
    }
    return {};
  }

  Result<std::string> ReadAll() override {
    struct stat info;
    if (::fstat(descriptor_, &info) != 0) return SystemError(path_, "cannot read");
    return ReadPart(0, static_cast<size_t>(info.st_size));
  }

  Result<Bytes> Map() override {
    struct stat info;
    if (::fstat(descriptor_, &info) != 0) return SystemError(path_, "cannot read");
    const auto size = static_cast<size_t>(info.st_size);
    if (size < kMappedPartBytes) return File::Map();
    void* const zeros = ::mmap(nullptr, size, PROT_READ | PROT_WRITE,
                               MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
    if (zeros == MAP_FAILED) return SystemError(path_, "cannot map");
    char* const map = static_cast<char*>(zeros);
    Bytes bytes(Bytes::Block(map, [zeros, size](const char*) { ::munmap(zeros, size); }), size);
    for (size_t at = 0; at < size; at += kMappedPartBytes) {
      const auto done = MapPart(at, std::min(kMappedPartBytes, size - at), map + at);
      if (!done) return std::unexpected(done.error());
    }
    return bytes;
  }

  Result<void> Allocate(uint64_t bytes) override {
    // A call that fails would first take all free room, from this node's log and from others.
    if (LacksRoomFor(descriptor_, bytes)) {
      errno = ENOSPC;
      return SystemError(path_, "cannot reserve room");
    }
    while (::fallocate(descriptor_, 0, 0, static_cast<off_t>(bytes)) != 0) {
      if (errno == EINTR) continue;
      // Some file systems cannot reserve room. There a write may meet a full disk.
      if (errno == EOPNOTSUPP) return Extend(bytes);
      return SystemError(path_, "cannot reserve room");
    }
    return {};
  }

  Result<void> Truncate(uint64_t bytes) override {
    if (::ftruncate(descriptor_, static_cast<off_t>(bytes)) != 0) {
      return SystemError(path_, "cannot truncate");
    }
    return {};
  }

  Result<FileIdentity> Identity() override {
    struct stat info;
    if (::fstat(descriptor_, &info) != 0) return SystemError(path_, "cannot be looked at");
    const bool set_back =
        info.st_mtim.tv_sec != info.st_ctim.tv_sec || info.st_mtim.tv_nsec != info.st_ctim.tv_nsec;
    return FileIdentity{static_cast<uint64_t>(info.st_ino), set_back};
  }

  Result<void> Sync() override {
    const SyncNote note(path_);
    if (::fdatasync(descriptor_) != 0) return SystemError(path_, "cannot sync");
    return {};
  }

 private:
  static constexpr size_t kMappedPartBytes = 1 << 20;

  Result<std::string> ReadPart(size_t offset, size_t size) {
    std::string bytes(size, '\0');
    size_t have = 0;
    while (have < size) {
      const ssize_t count =
          ::pread(descriptor_, bytes.data() + have, size - have, static_cast<off_t>(offset + have));
      if (count < 0 && errno == EINTR) continue;
      if (count < 0) return SystemError(path_, "cannot read");
      if (count == 0) break;
      have += static_cast<size_t>(count);
    }
    bytes.resize(have);
    return bytes;
  }

  // A map raises a signal at a bad sector, and at a hole of a full tmpfs. So this reads the part
  // first, and copies it if a page of zeros may be a hole. `to` has zeros.
  Result<void> MapPart(size_t offset, size_t size, char* to) {
    static constexpr std::array<char, 4096> kZeros{};
    const auto part = ReadPart(offset, size);
    if (!part) return std::unexpected(part.error());
    std::vector<size_t> filled;
    for (size_t at = 0; at < part->size(); at += kZeros.size()) {
      if (part->compare(at, kZeros.size(), kZeros.data(), kZeros.size()) != 0) filled.push_back(at);
    }
    if (filled.size() * kZeros.size() != size) {
      for (const size_t at : filled) part->copy(to + at, kZeros.size(), at);
    } else if (::mmap(to, size, PROT_READ, MAP_SHARED | MAP_FIXED, descriptor_,
                      static_cast<off_t>(offset)) == MAP_FAILED) {
      return SystemError(path_, "cannot map");
    }
    return {};
  }

  Result<void> Extend(uint64_t bytes) {
    struct stat info;
    if (::fstat(descriptor_, &info) != 0) return SystemError(path_, "cannot read the size");
    return static_cast<uint64_t>(info.st_size) >= bytes ? Result<void>() : Truncate(bytes);
  }

  const std::string path_;
  const int descriptor_;
};

class PosixFiles final : public FileSystem {
 public:
  Result<std::unique_ptr<File>> Open(const std::string& path, OpenMode mode) override {
    const int flags = O_RDWR | O_CLOEXEC | (mode == OpenMode::kCreate ? O_CREAT | O_TRUNC : 0);
    const int descriptor = ::open(path.c_str(), flags, 0600);
    if (descriptor < 0) return SystemError(path, "cannot open");
    return std::make_unique<PosixFile>(path, descriptor);
  }

  Result<std::vector<std::string>> List(const std::string& directory) override {
    DIR* stream = ::opendir(directory.c_str());
    if (stream == nullptr) return SystemError(directory, "cannot list");
    std::vector<std::string> names;
    while (const dirent* entry = ::readdir(stream)) names.emplace_back(entry->d_name);
    ::closedir(stream);
    Sort(&names);
    return names;
  }

  Result<void> Remove(const std::string& path) override {
    if (::unlink(path.c_str()) != 0) return SystemError(path, "cannot remove");
    return {};
  }

  Result<void> SyncDirectory(const std::string& directory) override {
    const int descriptor = ::open(directory.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (descriptor < 0) return SystemError(directory, "cannot open");
    const SyncNote note(directory);
    const bool synced = ::fsync(descriptor) == 0;
    const int error = errno;
    ::close(descriptor);
    errno = error;
    if (!synced) return SystemError(directory, "cannot sync");
    return {};
  }
};

}  // namespace

FileSystem* PosixFileSystem() {
  static PosixFiles files;
  return &files;
}

}  // namespace cartwheel
