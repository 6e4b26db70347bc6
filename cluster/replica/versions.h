// The data that goes into a Replica and comes out of it (cluster/replica/replica.h).
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string_view>
#include <vector>

#include "cluster/api/slice_timer.h"
#include "cluster/api/types.h"
#include "storage/object.h"
#include "storage/position.h"
#include "storage/sibling_copy.h"

namespace cartwheel {

// Names one copy of a key. The node computes the position once, when an operation enters it.
struct KeyRef {
  Position position;
  uint32_t db = 0;
  std::string_view bytes;
  NodeId hint_for = 0;  // the copy that is kept for that node; 0: this node's own

  // The position of this copy's record.
  Position place() const { return hint_for == 0 ? position : HintPosition(hint_for, position); }
};

// A stored version without its object.
struct VersionHead {
  uint64_t hash = 0;        // VersionHash, 0: nothing there
  uint64_t sequence = 0;    // an answer about this version must wait for this sequence
  size_t record_bytes = 0;  // 0 for an open record, which costs nothing to read
};

struct StoredVersion : VersionHead {
  Object object;
  uint64_t mark = 0;  // the birth under which this node may continue counting; 0: none
};

// The siblings that a write replaces: all of a copy, or those that a context covers.
struct Replacing {
  bool all = false;
  const CausalContext* context = nullptr;
  const Object* successor = nullptr;  // if it supersedes the copy, Load leaves the object empty
};

// A write for Mint.
struct NewVersion {
  uint64_t operation = 0;
  uint8_t attempt = 0;    // nodes that were asked before and may have minted it
  CausalContext context;  // the writes that the writer has seen
  // The retried siblings in that context. This copy may lack them (storage/object.h).
  std::vector<Replaced> replaces = {};
  bool plain = false;  // the minter adds its whole context to `context`
  Kind kind = Kind::kValue;
  int64_t expires_at_ms = 0;
  Bytes bytes;
  // The increments in `context`, as cuts. This copy may lack them.
  Boxed<Counter> cuts = {};

  // An asked node gave no answer, and may have minted the write.
  void NoteUnanswered() { attempt = std::max(attempt, static_cast<uint8_t>(attempt + 1)); }
  void Clear() {
    operation = 0;
    attempt = 0;
    context.Clear();
    replaces.clear();
    plain = false;
    kind = Kind::kValue;
    expires_at_ms = 0;
    bytes.clear();
    cuts = {};
  }
};

// A program's result for one key. These versions, newest first, replace all that the key held.
// Without any version, the key is deleted.
struct Overwriting {
  uint64_t operation = 0;  // of the newest; each older one has the next number
  uint64_t time = 0;       // of all versions; later than the versions that they replace
  std::vector<SiblingCopy> versions;
};

struct Minted {
  Object delta;  // {context + dots, new versions}, which the other replicas merge
  uint64_t sequence = 0;
  bool fresh = false;             // this copy had no live value before
  std::string_view encoded = {};  // the delta's bytes, if known; valid until the next write
  int64_t expired_at_ms = 0;      // from Mint: the ExpiredAt of the copy before
  bool was_damaged = false;       // from Mint: nobody knows what the copy held before
};

// What one slice of background work may still spend. It may serve several walks. The first record
// always fits.
struct WalkBudget {
  // The cost of a record whose image the visitor does not ask for.
  static constexpr size_t kPassedBytes = 16;

  size_t bytes = SIZE_MAX;
  SliceTimer timer = SliceTimer();
  size_t spent = 0;

  bool IsSpent() const { return spent > 0 && (spent >= bytes || timer.IsOver()); }
};

}  // namespace cartwheel
