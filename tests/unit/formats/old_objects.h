// OldObjects: the objects in one file of tests/formats/legacy/. Earlier releases have stored them,
// and today's commands would write other bytes.
#pragma once

#include <string>
#include <string_view>

#include "storage/object.h"
#include "tests/unit/formats/samples.h"

namespace cartwheel {

class OldObjects {
 public:
  explicit OldObjects(std::string_view file)
      : samples_(FolderOfLevel(0).parent_path() / "legacy", file, false) {}

  Object Get(const std::string& name) {
    Object object;
    samples_.CheckReads(
        name, [&object](const std::string& frozen) { return DecodeObject(frozen, &object); });
    return object;
  }

 private:
  Samples samples_;
};

}  // namespace cartwheel
