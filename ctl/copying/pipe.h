// Pipe: standard input or output, or a named pipe, in place of a file. Its calls wait for the other
// side, until a signal stops the program. The main thread.
#pragma once

#include <cstddef>
#include <memory>
#include <span>
#include <string>
#include <string_view>

#include "base/status.h"

namespace cartwheel::ctl {

class Pipe {
 public:
  // These return null if `path` names neither. "-" is standard input or output.
  static Result<std::unique_ptr<Pipe>> ForReading(const std::string& path);
  static Result<std::unique_ptr<Pipe>> ForWriting(const std::string& path);
  // Also true for a name such as /dev/stdout.
  static bool IsStandardOutput(const std::string& path);
  Pipe(const Pipe&) = delete;
  Pipe& operator=(const Pipe&) = delete;
  ~Pipe();

  // For messages.
  const std::string& name() const { return name_; }
  // Returns 0 only at the end.
  Result<size_t> Read(std::span<char> room) const;
  Result<void> Write(std::string_view bytes) const;
  // Standard output may be a file.
  Result<void> Sync() const;

 private:
  Pipe(int fd, std::string name);
  Result<void> Await(short event) const;
  std::unexpected<Status> WriteFailure() const;

  int fd_;
  std::string name_;
};

}  // namespace cartwheel::ctl
