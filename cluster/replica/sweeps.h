// The sweeps and the replica use these functions on the engine's records.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>

#include "cluster/api/slice_timer.h"
#include "storage/engine.h"

namespace cartwheel {

// Returns false if the record must stay.
using BeforeDrop = std::function<bool(const Position& position, const ScannedRecord& record)>;
// Sees each record of the database that has a later write. Its outline is intact.
using OnKept = std::function<void(const Position&, ScannedRecord&)>;

// Drops the records of a db (kAllDbs: of all) that were written before `flushed_before`. Looks at
// up to `budget` records from `*from` to `last`. A dropped record counts as ten, because it takes
// that much longer. Returns false at the end. It pauses while the engine takes nothing.
// With `keys`, it also drops the records that lie in the slot of another layout.
bool SweepFlushed(StorageEngine* engine, uint32_t db, uint64_t flushed_before, uint32_t budget,
                  Position* from, const Position& last = kLastPosition,
                  const SliceTimer& timer = SliceTimer(), const BeforeDrop& before_drop = nullptr,
                  const KeyPlacement* keys = nullptr, const OnKept& on_kept = {});

struct StoredRecord {
  ScannedRecord record;
  uint64_t sequence;  // as in Found
};
// Nothing if there is no record.
Result<std::optional<StoredRecord>> LookAt(StorageEngine* engine, const Position& position);

struct KeyOutline {
  Key key;
  Object object;  // perhaps without its strings
  uint64_t version_hash = 0;
};
// Nothing if there is no record, or if it cannot be read.
std::optional<KeyOutline> OutlineAt(StorageEngine* engine, const Position& position);

}  // namespace cartwheel
