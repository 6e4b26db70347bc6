// TakenKey: a key that somebody works on between Replica::Take and the end of that work. Its object
// is with the taker, in one of three forms (docs/internals/runs.md):
//
// - A small string stays bytes. The taker's object is then empty, until it needs one.
// - A large, plain collection is *lent*: the object is the engine's own, and changes in place.
// - Anything else is a copy.
#pragma once

#include <cstdint>

#include "cluster/replica/versions.h"
#include "storage/cell.h"
#include "storage/collection/journal.h"
#include "storage/collection/open_record.h"

namespace cartwheel {

class Edit;

struct TakenKey {
  VersionHead head;
  uint64_t mark = 0;
  bool is_cell = false;
  Loan loan;
  Journal journal;
  Cell cell;

  bool is_lent() const { return loan.record != nullptr; }
};

// A version that was stored as bytes.
struct StoredBytes {
  std::string_view object;  // valid until the next write
  uint64_t sequence = 0;
};

// A plain write over a cell.
struct CellWrite {
  uint64_t operation = 0;
  uint64_t time = 0;
  SiblingCopy* version = nullptr;  // nullptr: a tombstone. The write changes its counter.
};

// A version that this node has minted, and stores only after a vote.
struct OwnWrite {
  uint64_t before = 0;  // the hash of the version that it was made from
  uint64_t after = 0;   // its own hash; 0: not known yet
  uint64_t mark = 0;
  Object object = {};    // unless it is kept as a cell or an edit
  Journal journal = {};  // if it is open, it has all changes since `before`
};

struct EditOfKey {
  KeyRef key;
  const Edit* edit = nullptr;
  View view = {};
};

// An edit on its way through the phases of a Runner (cluster/programs/in_place/runner.h).
struct Editing {
  TakenKey taken;
  Object object;
  bool is_taken = false;
  bool has_applied = false;
};

}  // namespace cartwheel
