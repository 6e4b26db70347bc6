// Service: the process as an init system sees it. It goes into the background, keeps a pid file,
// and reports to systemd or upstart (`daemonize`, `pidfile`, `supervised`). The loop's thread only.
#pragma once

#include <string>
#include <string_view>

#include "base/status.h"
#include "server/options/options.h"

namespace cartwheel {

class Service {
 public:
  explicit Service(const Options& options);
  ~Service();
  Service(const Service&) = delete;
  Service& operator=(const Service&) = delete;

  // With `daemonize`, only a child returns. The parent ends when the child has started or failed,
  // so the caller sees the errors and the status of the start. Call it before any thread exists.
  Result<void> Detach();
  // The process has its ports and its directory.
  void NoteStarted();
  // The start goes on, and needs more time.
  void NoteProgress(std::string_view status) const;
  void NoteReady() const;
  void NoteStopping() const;
  // "no", "systemd" or "upstart", for INFO.
  std::string_view supervisor() const;

 private:
  void WritePidFile();
  void Notify(std::string_view message) const;

  Supervised supervised_;  // never kAuto
  bool detaches_;
  std::string pid_path_;
  bool has_pid_file_ = false;
  int to_parent_ = -1;
};

}  // namespace cartwheel
