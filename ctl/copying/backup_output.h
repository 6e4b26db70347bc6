// BackupOutput: where the bytes of a backup go: into a file that replaces an older one, into a
// pipe, or to a command. The main thread.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "base/status.h"
#include "ctl/copying/command_input.h"
#include "ctl/copying/pipe.h"
#include "io/files/replacing_file.h"
#include "values/rdb/rdb_format.h"

namespace cartwheel::ctl {

class BackupOutput {
 public:
  static Result<BackupOutput> Open(const std::string& path, RdbFamily family);
  static Result<BackupOutput> ToCommand(const std::string& command, RdbFamily family);

  // The first bytes include the signature.
  Result<void> Append(std::string bytes);
  // Takes the last bytes, with their checksum for `signature`. Returns a warning, or nothing.
  Result<std::string> Finish(std::string bytes, std::string_view signature);

  const std::string& name() const { return name_; }
  uint64_t size() const { return size_; }
  // Whether the bytes have the id of a JSON document or a Bloom filter. A string may have one too.
  bool has_modules() const { return has_modules_; }

 private:
  BackupOutput() = default;
  void LookForModules(std::string_view bytes);

  std::string name_;
  RdbFamily family_ = RdbFamily::kRedis;
  std::unique_ptr<ReplacingFile> file_;  // one of these three is set
  std::unique_ptr<Pipe> pipe_;
  std::unique_ptr<CommandInput> command_;
  uint64_t size_ = 0;
  uint64_t sum_ = 0;  // of what the pipe or the command has got
  bool has_modules_ = false;
  std::string last_bytes_;  // in which an id may have begun
};

}  // namespace cartwheel::ctl
