// LoadMark: the file `loading` in a node's directory. It exists from before the node makes its ring
// until Redis's data is whole on the disk. So a node that is killed in between loads again, and a
// node that has served a client never does. The calls block, and are durable. Any thread.
//
//   file := [ offset " " db " " stamp ]      empty until the load has written something
#pragma once

#include <optional>
#include <string>

#include "base/status.h"
#include "values/rdb/rdb_reader.h"

namespace cartwheel {

struct LoadMark {
  std::string stamp;  // tells the loaded files from others; empty if nothing is written yet
  RdbPlace place;     // in the first file; the default means that the load must begin anew

  // Nothing if the directory has no mark.
  static Result<std::optional<LoadMark>> Read(const std::string& directory);
  Result<void> Write(const std::string& directory) const;
  static Result<void> Remove(const std::string& directory);
};

}  // namespace cartwheel
