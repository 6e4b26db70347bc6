// The kinds of a connection's pipelined writes. Other clients wait on lists, streams and sorted
// sets, and scripts and EXECs may write those. So such a write waits for the connection's earlier
// writes of another kind: a job never overtakes its data.
#pragma once

#include <cstddef>
#include <cstdint>

#include "commands/command_row.h"

namespace cartwheel {

enum class WriteKind : uint8_t { kData, kList, kStream, kSortedSet, kScript, kExec };
inline constexpr size_t kWriteKinds = 6;

// Redis names the writes of each type alike: LPUSH, RPOP, BLMOVE; XADD; ZADD, BZPOPMIN.
// GEOADD writes a sorted set, too.
inline WriteKind WriteKindOf(const CommandRow& row, bool is_in_exec) {
  if (is_in_exec) return WriteKind::kExec;
  if ((row.flags & kRunsScript) != 0) return WriteKind::kScript;
  switch (row.name[0]) {
    case 'g': return row.name[2] == 'o' ? WriteKind::kSortedSet : WriteKind::kData;
    case 'l': return WriteKind::kList;
    case 'r': return row.name[1] == 'p' ? WriteKind::kList : WriteKind::kData;
    case 'x': return WriteKind::kStream;
    case 'z': return WriteKind::kSortedSet;
    case 'b':
      if (row.name[1] == 'z') return WriteKind::kSortedSet;
      return row.name[1] == 'l' || row.name[1] == 'r' ? WriteKind::kList : WriteKind::kData;
    default: return WriteKind::kData;
  }
}

// A set of kinds is a byte.
constexpr uint8_t BitOf(WriteKind kind) { return uint8_t{1} << static_cast<int>(kind); }

// Whether such a write waits, behind writes of those kinds in other slots.
constexpr bool WaitsBehind(WriteKind kind, uint8_t earlier) {
  return kind != WriteKind::kData && (earlier & ~BitOf(kind)) != 0;
}

}  // namespace cartwheel
