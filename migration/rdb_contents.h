// What an RDB file holds, as far as a load must know that before it writes. No I/O.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>

#include "base/status.h"
#include "migration/held_deadline.h"
#include "migration/load_commands.h"
#include "values/rdb/rdb_input.h"

namespace cartwheel {

struct RdbContents {
  uint64_t bytes = 0;                 // of the RDB, without what follows it
  std::map<uint32_t, uint64_t> keys;  // their number in each database, expired ones too
  HeldKinds deadlines;
  uint32_t stream_db = 0;  // the one that the source's stream has selected at the file's place
  bool is_backup = false;  // Cartwheel wrote it

  uint64_t CountKeys() const;
};

// Checks the whole file, and counts the keys of `only_db` or of all databases. It calls `on_offset`
// after each entry, and ends with its error. The other errors are those of RdbReader::Next, and
// that of a key whose name is too long. `load` says which keys the load will leave out.
Result<RdbContents> CheckContents(RdbSource source, std::optional<uint32_t> only_db,
                                  const std::function<Result<void>(uint64_t)>& on_offset = {},
                                  const LoadOptions& load = {});

}  // namespace cartwheel
