// CommandInput: a shell command that reads a backup from its standard input, such as an upload.
// The command sees the end of its input only after Finish. If this object or the whole program ends
// earlier, the command is killed first, so it cannot store a part as if it were the whole.
// The main thread.
#pragma once

#include <sys/types.h>

#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "base/status.h"

namespace cartwheel::ctl {

class CommandInput {
 public:
  // The command has no terminal, and its standard output goes to our standard error. This takes
  // the passwords out of the environment.
  static Result<std::unique_ptr<CommandInput>> Start(const std::string& command);
  CommandInput(const CommandInput&) = delete;
  CommandInput& operator=(const CommandInput&) = delete;
  ~CommandInput();

  // These wait for the command, until a signal stops the program.
  Result<void> Write(std::string_view bytes);
  // Succeeds only if the command has read all bytes, and has exited with 0.
  Result<void> Finish();

 private:
  CommandInput() = default;
  Result<void> StartGuard();
  void AdvanceGuard() const;
  bool HasEnded();

  int read_fd_ = -1;  // stays open here, to count the bytes that the command has left
  int write_fd_ = -1;
  int guard_fd_ = -1;
  pid_t shell_ = 0;  // also the id of the command's session
  pid_t guard_ = 0;
  std::optional<int> wait_status_;  // of the shell, once it has ended
};

}  // namespace cartwheel::ctl
