// ReplacingFile: a file that takes its name only when it is whole and on the disk. Until then it is
// "NAME.partial", and an older file of that name stays as it is. Only its owner may read it.
// If NAME is a symbolic link, all this happens to the file that it names.
// All calls block. One thread at a time.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "base/status.h"

namespace cartwheel {

class ReplacingFile {
 public:
  // A write fails with kFull if it would leave the disk less than `spare_bytes`.
  static Result<std::unique_ptr<ReplacingFile>> Create(const std::string& name,
                                                       uint64_t spare_bytes = 0);
  // Removes the file, unless it has taken its name.
  ~ReplacingFile();
  ReplacingFile(const ReplacingFile&) = delete;
  ReplacingFile& operator=(const ReplacingFile&) = delete;

  Result<void> Append(std::string_view bytes);
  // Replaces the first bytes, syncs the file, and renames it.
  Result<void> Commit(std::string_view first_bytes);
  // The same, but an older file of over ten times the size stays as "NAME.previous". Returns the
  // warning that says so, or an empty string.
  Result<std::string> CommitBackup(std::string_view first_bytes);
  uint64_t size() const { return size_; }

 private:
  ReplacingFile(std::string path, int fd, uint64_t spare_bytes);
  Result<void> Complete(std::string_view first_bytes) const;
  Result<void> TakeName();
  Result<void> WriteAt(uint64_t offset, std::string_view bytes) const;

  const std::string path_;
  const std::string partial_;
  const int fd_;
  const uint64_t spare_bytes_;
  uint64_t size_ = 0;
  uint64_t synced_ = 0;
  bool has_name_ = false;
};

}  // namespace cartwheel
