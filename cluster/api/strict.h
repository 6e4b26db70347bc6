// What an operator asks and learns of strict databases (docs/internals/strict.md). Plain data.
#pragma once

#include <cstdint>
#include <vector>

#include "cluster/api/types.h"

namespace cartwheel {

// Each has a home that sends heartbeats.
inline constexpr size_t kMostStrictDatabases = 256;

// NoQuorum::which, if a strict database has no home. The operation has not taken effect.
inline constexpr char kOfMajority = 'M';
// The same if the database has stayed closed for a change of its layout.
inline constexpr char kOfLayout = 'L';

// DYN.STRICT db ON | OFF. It answers Done when the switch is complete, or else a Status. For a
// database that is strict already, `force` lets it go on although most of its copies are lost.
struct StrictOperation {
  uint32_t db = 0;
  bool on = true;
  bool force = false;
  NodeId home = 0;  // if not 0: DYN.STRICT db HOME, which answers Done when that replica serves
};

// A strict database, as one node sees it.
struct StrictStatus {
  enum class State : uint8_t { kOn, kSwitching, kNoMajority };

  uint32_t db = 0;
  State state = State::kOn;
  NodeId home = 0;                    // 0: none
  std::vector<NodeId> counting = {};  // the replicas that count towards a majority
  std::vector<NodeId> behind = {};    // the other replicas
};

}  // namespace cartwheel
