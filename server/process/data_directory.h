// DataDirectory: this node's directory, with its lock, the node id and the core's control image
// (storage/control_file.h). Its calls block. They run at the start, and on the rare changes of the
// control image.
//
// It also prepares for the loss of a control file (server/process/lost_control.h). A ring of one
// writes each image into both files. Two empty files in the store say what the images were like.
#pragma once

#include <string>
#include <string_view>

#include "base/status.h"
#include "cluster/api/types.h"
#include "server/options/options.h"
#include "storage/control_file.h"

namespace cartwheel {

// What a start must know of a control image that is lost.
struct ControlFacts {
  bool has_peers = false;  // the node is not the only member of a ring
  bool has_users = false;
};

class DataDirectory {
 public:
  static constexpr std::string_view kHasPeersFile = "store/has-peers";
  static constexpr std::string_view kHasUsersFile = "store/has-users";
  static constexpr std::string_view kHasLeftFile = "has-left";

  // Opens the directory of the options for this process. Checks every version before the first
  // write, and converts the data of releases before 0.5.0. The error is one line for the user.
  static Result<DataDirectory> Prepare(const Options& options);
  // Creates the directory if necessary, and changes no file. Reads the node id, or draws a new one.
  // The error names the directory and the problem. With `recovers`, a control file may be lost.
  static Result<DataDirectory> Open(std::string path, bool recovers = false);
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
  // Each write raises it. 0 while there is no image.
  uint64_t control_version() const { return control_.empty() ? 0 : file_.number(); }

  // Only after Claim. Durable when it returns.
  Result<void> WriteControl(std::string_view control);
  // The same for the image of a running node.
  Result<void> WriteControlWith(std::string_view control, const ControlFacts& facts);
  // Tells supervisors that the node will not start with this directory again.
  void NoteLeft() const;
  // What the store says. A store of release 0.2.0 or earlier says nothing.
  ControlFacts StoredFacts() const;

 private:
  explicit DataDirectory(std::string path);
  // Without `creates`, a missing lock file stays missing: no process holds it.
  Result<void> Lock(bool creates);
  void Take(const std::string& stored);
  // Claims the directory, and goes on with the image that the loss has left.
  Result<void> ClaimAfterLoss(const std::string& image);
  void StoreFact(std::string_view file, bool holds) const;

  std::string path_;
  ControlFile file_;
  int lock_fd_ = -1;
  NodeId id_ = 0;
  std::string control_;
  std::string loss_;       // names the control file that Open has found missing or damaged
  bool had_peers_ = true;  // in the last image of this run
};

}  // namespace cartwheel
