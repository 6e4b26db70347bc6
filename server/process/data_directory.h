// DataDirectory: this node's directory, with its lock, the node id and the core's control image
// (storage/control_file.h). Its calls block. They run at the start, and on the rare changes of the
// control image.
#pragma once

#include <string>
#include <string_view>

#include "base/status.h"
#include "cluster/api/types.h"
#include "server/options/options.h"
#include "storage/control_file.h"

namespace cartwheel {

class DataDirectory {
 public:
  // Opens the directory of the options for this process. Checks every version before the first
  // write, and converts the data of the first release. The error is one line for the user.
  static Result<DataDirectory> Prepare(const Options& options);
  // Creates the directory if necessary, and changes no file. Reads the node id, or draws a new one.
  // The error names the directory and the problem.
  static Result<DataDirectory> Open(std::string path);
  // Locks the directory for this process, and makes sure that the disk has the control image.
  Result<void> Claim();
  ~DataDirectory();
  DataDirectory(DataDirectory&& other) noexcept;
  DataDirectory& operator=(DataDirectory&&) = delete;
  DataDirectory(const DataDirectory&) = delete;

  const std::string& path() const { return path_; }
  NodeId id() const { return id_; }
  // The last image that was written, empty at a first start.
  const std::string& control() const { return control_; }

  // Only after Claim. Durable when it returns.
  Result<void> WriteControl(std::string_view control);

 private:
  explicit DataDirectory(std::string path);
  // Without `creates`, a missing lock file stays missing: no process holds it.
  Result<void> Lock(bool creates);
  void Take(const std::string& stored);

  std::string path_;
  ControlFile file_;
  int lock_fd_ = -1;
  NodeId id_ = 0;
  std::string control_;
};

}  // namespace cartwheel
