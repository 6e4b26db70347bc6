// ScratchFile: a file without a name, which the system removes however the program ends. One thread
// may append while another reads earlier bytes.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <span>
#include <string>
#include <string_view>

#include "base/status.h"
#include "values/rdb/rdb_input.h"

namespace cartwheel::ctl {

// Its errors are ErrorCode::kFull, which tells them from those of a connection.
class ScratchFile {
 public:
  static Result<std::unique_ptr<ScratchFile>> Create(const std::string& directory);
  ScratchFile(const ScratchFile&) = delete;
  ScratchFile& operator=(const ScratchFile&) = delete;
  ~ScratchFile();

  Result<void> Append(std::string_view bytes);
  Result<void> ReplaceFirst(std::string_view bytes) const { return WriteAt(0, bytes); }
  // Only for the thread that appends.
  uint64_t size() const { return size_; }
  // Returns how many bytes it has read: 0 only at the end.
  Result<size_t> Read(uint64_t offset, std::span<char> room) const;
  // The bytes so far. It lasts as long as this object.
  RdbSource Bytes() const { return {std::bind_front(&ScratchFile::Read, this), size_}; }
  // Gives the room of the bytes before `end` back, if the file system can.
  void Discard(uint64_t end) const;

 private:
  ScratchFile(int fd, std::string directory);
  Result<void> WriteAt(uint64_t offset, std::string_view bytes) const;

  int fd_;
  std::string directory_;
  uint64_t size_ = 0;
};

}  // namespace cartwheel::ctl
