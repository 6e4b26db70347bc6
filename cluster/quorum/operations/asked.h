// Asked: a node that an operation has asked in its current stage.
#pragma once

#include <cstdint>

#include "cluster/api/types.h"

namespace cartwheel {

struct Asked {
  NodeId node;
  uint64_t have = 0;      // with a read: the VersionHash in the request
  NodeId hint_for = 0;    // with a write: the replica that this fallback stands in for
  bool lost = false;      // with a read: it gave no answer
  bool full = false;      // with a mint: it has no room
  bool may_pass = false;  // with a mint: it may leave the write to another replica
  bool passed = false;    // it has done so
  bool answered = false;  // with a mint: it has answered this request

  // With a far read. A told hash counts only once another node has sent that version.
  enum class Hash : uint8_t { kNotWanted, kWanted, kTold };
  Hash hash = Hash::kNotWanted;  // with kTold, `have` is the node's own hash
  bool behind = false;           // with kTold: as in its ReadResponse
  uint64_t floor = 0;            // likewise
};

}  // namespace cartwheel
