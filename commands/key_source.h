// KeySource: the stored keys of a database that stays together, for a script that lists them. It
// does not know the changes in the workspace: commands/scripting/key_listing.h adds those. The home
// of the slot provides it (cluster/quorum/ranges/script_keys.h). The loop's thread.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/work_meter.h"
#include "storage/collection/liveness.h"
#include "storage/key.h"

namespace cartwheel {

struct KeyPage {
  std::vector<std::pair<std::string, KeyType>> keys;
  uint64_t next = 0;  // the cursor of the next page; 0: this is the last
};

// Call nothing once the meter has stopped: the node may be gone.
class KeySource {
 public:
  virtual ~KeySource() = default;

  // Whether the database lies in the slot of the running program.
  virtual bool Covers(uint32_t db) const = 0;
  // These two may pause. They return nothing if too few replicas answer, or if the meter stops.
  virtual std::optional<KeyPage> List(uint32_t db, uint64_t cursor, uint32_t count,
                                      WorkMeter* meter) = 0;
  virtual std::optional<uint64_t> Count(uint32_t db, WorkMeter* meter) = 0;
  // Whether Count includes the key.
  virtual bool IsCounted(const KeyName& key) const = 0;
  virtual uint64_t CursorOf(const KeyName& key) const = 0;
};

}  // namespace cartwheel
