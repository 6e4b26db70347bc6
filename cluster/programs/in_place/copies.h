// Copies says where the keys of a workspace come from, if its programs cannot run in place. That is
// so if they run in slices, wake clients, or use a large value or a hint. The Runner gives them
// their dots and stores their writes all the same.
#pragma once

#include <cstdint>
#include <functional>
#include <vector>

#include "cluster/replica/replica.h"
#include "commands/workspace.h"

namespace cartwheel {

struct Copies {
  // The stored version of which an entry is a copy.
  struct Source {
    Position position;
    VersionHead head;
    uint64_t mark = 0;
    uint64_t flushed_before = 0;

    bool operator==(const Source& other) const {
      return head.hash == other.head.hash && mark == other.mark &&
             flushed_before == other.flushed_before;
    }
  };

  // The hybrid time of the entry's writes. It is later than all versions that they replace.
  std::function<uint64_t(const Workspace::Entry&)> time_of;
  int64_t wall_ms = 0;
  NodeId hint_for = 0;
  std::vector<Source> sources = {};  // by the number of the entry

  // Gives the next entry its object. The entry has its view.
  void Fill(const Position& position, StoredVersion&& version, Workspace::Entry* entry);
};

// Pauses a program in slices while a thread reads a cold record. Returns false if the program must
// end. The node may be gone by then.
bool AwaitRecord(DiskReads* disk, const Position& position, uint64_t slice_work, WorkMeter* meter);

}  // namespace cartwheel
