// Lists and counts the keys that this node stores, for SCAN and DBSIZE.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "cluster/messages/messages.h"
#include "cluster/replica/replica.h"
#include "cluster/ring/ring.h"
#include "cluster/shared/node_context.h"
#include "storage/collection/liveness.h"

namespace cartwheel {

// One page of this node's own keys, from a cursor up to the end of last_slot. It has about `count`
// live keys, and the dead keys between them unless it is lean. Where many keys are dead, the page
// is shorter. All keys before the cursor `next` are listed. A lean page of a large slot leaps
// over its dead keys (storage/value_map.h).
struct LocalPage {
  struct Entry {
    std::string key;
    KeyType type = KeyType::kNone;  // the type of the live value
    // Without bytes and elements. A collection's context has all events that the copy has heard
    // of, and Elements::cover has those of them that it lacks.
    Object object;
  };
  bool failed = false;
  uint64_t next = 0;
  std::vector<Entry> entries;
  std::vector<Position> damaged = {};  // records that it could not list
};
// While records may be cold, the page ends with StretchesOfPage, or when the timer is over.
LocalPage ScanLocally(const Replica& replica, const ScanRequest& request, const View& view,
                      const SliceTimer& timer = SliceTimer());
// The records that a thread should read first.
std::vector<Stretch> StretchesOfPage(const Replica& replica, const ScanRequest& request);

// Counts the database's values that this node stores in the partition.
KeyCount CountLocally(const Replica& replica, const Ring& ring, uint32_t db, uint32_t partition);
// The clients' databases of which this node stores a value.
std::vector<uint32_t> DatabasesInUse(const NodeContext& context);

}  // namespace cartwheel
