// RecordWatcher: the seam between a replica and what is derived from its records. It hears of each
// change of the node's own records, except those that a flush has ended. A call may come before or
// after its change, so the watcher only takes a note, and must not call the replica.
#pragma once

#include "cluster/replica/versions.h"

namespace cartwheel {

class RecordWatcher {
 public:
  virtual void OnChange(const KeyRef& key) = 0;
  virtual void OnDrop(const Position& position) = 0;

 protected:
  ~RecordWatcher() = default;
};

}  // namespace cartwheel
