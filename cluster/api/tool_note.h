// ToolNote: a change of what the cluster state says of imports and backups. As an operation, it is
// answered with Done once the live members know of it.
#pragma once

#include <cstdint>
#include <string>

namespace cartwheel {

struct ToolNote {
  enum class Kind : uint8_t {
    kBegin,    // `owner` begins the import, or takes it over
    kUse,      // the import will write to `db`, whose clock then stands
    kEmpty,    // flushes `db`, unless others have written there
    kDoubt,    // others may write to `db` without the ring's knowing
    kEnd,      // `owner` may be empty
    kWritten,  // a client will write to `db`, or to kAllDbs. `name` is its own import, if any
    kBackup,   // a backup of the whole ring is complete
  };

  Kind kind = Kind::kBackup;
  std::string name = {};
  std::string owner = {};
  std::string source = {};  // kBegin
  uint32_t db = 0;
  bool forces = false;  // kEmpty: even if others have written
};

}  // namespace cartwheel
