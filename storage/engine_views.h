// The narrow views of an engine (storage/engine.h). None of them shows a record, so the parts of a
// node may use them without the replica. Only the loop's thread calls them.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>

#include "base/status.h"
#include "storage/due.h"
#include "storage/key.h"
#include "storage/leaf_table.h"
#include "storage/position.h"

namespace cartwheel {

struct Sequences {
  uint64_t applied = 0;  // visible
  uint64_t stored = 0;   // stored as the fsync policy demands
  uint64_t synced = 0;   // on the disk, whatever the policy (memory engine: applied)
};

struct EngineStats {
  uint64_t records = 0;         // the node's own: without hints
  uint64_t memory_bytes = 0;    // really held for records and buffers
  uint64_t tombstones = 0;      // records without a value; only the memory engine counts them
  uint64_t reserved_bytes = 0;  // of its strings in the databases that are never evicted
  uint64_t disk_bytes = 0;
  uint64_t checkpoints = 0;
  uint64_t holds = 0;    // times that a WriteHold has begun
  uint64_t shrinks = 0;  // of the data file
  uint64_t log_bytes_written = 0;
  uint64_t syncs = 0;
  uint64_t log_cut = 0;          // 1: the start cut an unsynced tail off the log
  uint64_t damaged_skipped = 0;  // damaged places of the log that the start skipped (--recover)
};

// Who must stop writing until a checkpoint has made room. Each value includes those before it.
enum class WriteHold : uint8_t {
  kNone,
  kClients,  // this node's writing clients, and its bulk work, such as transfers and flushes
  kPeers,    // the requests of other nodes, and expiry
  kAll,      // also the answers of other nodes
};

// How far the writes have come, and whether there is room for more.
class DiskState {
 public:
  virtual Sequences sequences() const = 0;
  // Syncs the sequence soon, whatever the policy. For callers that wait for the disk.
  virtual void SyncSoon(uint64_t sequence) = 0;
  // True while the disk or memory is too full for new values. Tombstones and drops are allowed.
  virtual bool Full() const = 0;
  // True while Full() holds and tombstones must be refused, too: they would only pile up in memory.
  // Drops are still allowed.
  virtual bool TakesNothing() const { return false; }
  // Whether a full engine still takes the copies of values that other nodes have accepted.
  virtual bool HasSpareRoom() const { return false; }
  // It changes only at a Flush. The engine takes every write, so only its callers bound its memory.
  virtual WriteHold hold() const { return WriteHold::kNone; }
  bool HoldsBulkWork() const { return hold() != WriteHold::kNone; }
  virtual EngineStats stats() const = 0;
  // Whether a log may take renewals (storage/renewal.h). At first it may not.
  virtual void AllowRenewals(bool) {}

 protected:
  ~DiskState() = default;
};

// The sums mod 2^64 of version hashes, and the counts of values. Every write keeps them exact.
class LeafSums {
 public:
  // Of all records in the Merkle leaves from `first` to before `end`.
  virtual uint64_t SumOfLeaves(uint32_t first, uint32_t end) const = 0;
  uint64_t LeafSum(uint32_t leaf) const { return SumOfLeaves(leaf, leaf + 1); }
  uint64_t SumOfSlots(uint32_t first, uint32_t end) const {
    return SumOfLeaves(first * kBucketsPerSlot, end * kBucketsPerSlot);
  }
  // The same over the fine leaves of a slot, below kFineLeavesPerSlot. Returns nothing if the slot
  // has few keys, so that the engine keeps no such sums.
  virtual std::optional<uint64_t> SumOfFineLeaves(uint16_t slot, uint32_t first,
                                                  uint32_t end) const = 0;
  // Visits each record's share of the sums. It reads the records, so it may wait for the disk.
  using ShareVisitor = std::function<void(const Position&, const RecordHead&)>;
  virtual Result<void> ScanShares(const Position& first, const Position& last,
                                  const ShareVisitor& visit) const = 0;
  // Recomputes a wrong leaf sum from the records. In a slot with few keys, it recomputes all sums
  // and counts. Otherwise it recomputes the sum of the position's fine leaf.
  virtual Result<void> Recount(const Position& at) = 0;

  // Counts the records of the db that hold a value, in the slots from `first` to `last`. Expired
  // ones count until they are rewritten. An engine need not count expiries.
  virtual KeyCount CountKeys(uint32_t db, uint16_t first, uint16_t last) const = 0;
  uint64_t ValueCount(uint32_t db, uint16_t slot) const { return CountKeys(db, slot, slot).keys; }

 protected:
  ~LeafSums() = default;
};

// The background work that the records need (storage/due.h).
class DueWork {
 public:
  // Visits the index of due times behind `after` in order, until `visit` returns false. It reads no
  // record. An entry that is not current belongs to a version that has been replaced.
  using DueVisitor = std::function<bool(const Due&, bool is_current)>;
  virtual Result<void> ScanDue(DueKind kind, const Due& after, const DueVisitor& visit) const = 0;
  // The earliest times of all records that were stored or indexed since the caller reset them.
  virtual DueTimes& new_due() = 0;
  // How many of the clients' keys are in conflict here. Hints do not count.
  virtual uint64_t CountConflicts() const = 0;
  // Names the flushes whose records are all dropped. A note becomes durable some time after the
  // writes before it. 0: unknown.
  virtual uint64_t swept_flushes() const { return 0; }
  virtual void NoteSweptFlushes(uint64_t /*hash*/) {}

 protected:
  ~DueWork() = default;
};

// Only an engine that evicts has this.
class Eviction {
 public:
  // A client reads the record, or is about to replace it.
  virtual void Touch(const Position& position) = 0;
  virtual KeyUse UseOf(const Position& position) = 0;
  // The record is a copy of another node's, which has noted these uses.
  virtual void SetUse(const Position& position, KeyUse use) = 0;
  // Whether so many more bytes leave a margin, so that no key is evicted for them.
  virtual bool HasRoomFor(uint64_t bytes) const = 0;
  // The record that was just put has an expiry.
  virtual void NoteExpiry(const Position& position) = 0;
  // The caller drops this record next, because a client has deleted its key, or it has expired.
  virtual void NoteEnd(const Position& /*position*/, bool /*has_expired*/) {}
  // The record that the caller must drop next. Nothing while there is room.
  virtual std::optional<Position> NextVictim() = 0;

 protected:
  ~Eviction() = default;
};

}  // namespace cartwheel
