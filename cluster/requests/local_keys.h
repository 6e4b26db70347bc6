// Lists and counts the keys that this node stores, for SCAN and DBSIZE.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "cluster/replica/replica.h"
#include "cluster/ring/ring.h"
#include "storage/collection/liveness.h"

namespace cartwheel {

// One page of this node's own keys: about `count` that live and the dead ones between them, from a
// cursor to the end of last_slot, objects without bytes. It is shorter where many are dead. `next`
// is the cursor before which everything was listed.
struct LocalPage {
  struct Entry {
    std::string key;
    KeyType type = KeyType::kNone;  // what lives there
    Object object;                  // without bytes; of a collection nothing but its context
  };
  bool failed = false;
  uint64_t next = 0;
  std::vector<Entry> entries;
};
LocalPage ScanLocally(const StorageEngine& engine, uint32_t db, uint64_t cursor, uint16_t last_slot,
                      uint32_t count, const View& view);

// Values of the db in the partition, as stored here.
uint64_t CountLocally(const Replica& replica, const Ring& ring, uint32_t db, uint32_t partition);

}  // namespace cartwheel
