// File and FileSystem: the log and the control file reach the disk only through these. So tests can
// tear writes, forget unsynced data and fail any call. Only LMDB and the locks touch the data
// directory in other ways. Several threads may use both classes at once. A full disk gives kFull,
// any other error kIo. The message names the path.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "base/bytes.h"
#include "base/status.h"

namespace cartwheel {

struct FileIdentity {
  uint64_t inode = 0;
  // The modification time was set, and differs from the change time. cp -a, tar and rsync do that.
  bool set_back = false;
};

class File {
 public:
  virtual ~File() = default;

  virtual Result<void> Write(uint64_t offset, std::string_view bytes) = 0;
  virtual Result<std::string> ReadAll() = 0;
  // The same for a file that may be larger than the memory. It must not change meanwhile.
  virtual Result<Bytes> Map() {
    return ReadAll().transform([](std::string&& bytes) { return Bytes(std::move(bytes)); });
  }
  // Makes the file at least `bytes` long. The new part is zeros with reserved disk space, so writes
  // into it never meet a full disk.
  virtual Result<void> Allocate(uint64_t bytes) = 0;
  virtual Result<void> Truncate(uint64_t bytes) = 0;
  // Tells this file from a copy that was put in its place.
  virtual Result<FileIdentity> Identity() = 0;
  // Makes all earlier writes durable (fdatasync).
  virtual Result<void> Sync() = 0;
};

enum class OpenMode { kExisting, kCreate };  // kCreate empties an existing file

class FileSystem {
 public:
  virtual ~FileSystem() = default;

  virtual Result<std::unique_ptr<File>> Open(const std::string& path, OpenMode mode) = 0;
  virtual Result<std::vector<std::string>> List(const std::string& directory) = 0;  // names, sorted
  virtual Result<void> Remove(const std::string& path) = 0;
  // Makes all earlier creations and removals of files in the directory durable.
  virtual Result<void> SyncDirectory(const std::string& directory) = 0;
};

}  // namespace cartwheel
