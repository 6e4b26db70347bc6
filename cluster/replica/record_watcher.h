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

// WriteWatcher hears of a key before the replica stores or evicts it, and may load the old version.
// It does not hear when a record without a live value is dropped, or one that has moved away.
class WriteWatcher {
 public:
  virtual void BeforeWrite(const KeyRef& key) = 0;
  // Whether it needs no old version of the key. Only then does the replica edit a record in place.
  virtual bool HasNoted(const KeyRef& key) const = 0;

 protected:
  ~WriteWatcher() = default;
};

}  // namespace cartwheel
