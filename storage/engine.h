// StorageEngine: keeps record images in the order of their positions. Only the loop's thread calls
// it. An engine may have threads of its own.
//
// A write is applied and visible at once. It has a sequence: 1, 2, 3 ... in this run. An answer, an
// acknowledgement or a read may depend on a write. It must not leave the node before
// sequences().stored has reached that write's sequence. The engines are memory and lmdb. The suite
// in tests/unit/storage/engine_test.cc runs over both.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/status.h"
#include "storage/collection/open_record.h"
#include "storage/due.h"
#include "storage/key.h"
#include "storage/position.h"
#include "storage/record.h"
#include "storage/scanned_record.h"
#include "storage/stretch.h"

namespace cartwheel {

struct Sequences {
  uint64_t applied = 0;  // visible
  uint64_t stored = 0;   // stored as the fsync policy demands
  uint64_t synced = 0;   // on the disk, whatever the policy (memory engine: applied)
};

struct Found {
  std::string_view image;  // a record (storage/record.h); valid until its position is written, or
                           // the turn ends
  uint64_t sequence;       // of the write that put it there; 0 if that was stored long ago
  bool damaged = false;    // the disk has changed the image
  bool unread = false;     // Peek: only the record's head and outline can be read
};

struct EngineStats {
  uint64_t records = 0;       // the node's own: without hints
  uint64_t memory_bytes = 0;  // really held for records and buffers
  uint64_t disk_bytes = 0;
  uint64_t checkpoints = 0;
  uint64_t log_bytes_written = 0;
  uint64_t syncs = 0;
  uint64_t log_cut = 0;          // 1: the start cut an unsynced tail off the log
  uint64_t damaged_skipped = 0;  // damaged places of the log that the start skipped (--recover)
};

class StorageEngine {
 public:
  virtual ~StorageEngine() = default;

  virtual Result<std::optional<Found>> Get(const Position& position) = 0;
  // Prefetches the memory for positions that are about to be read or written. It is usually in no
  // cache, and waiting for each miss in turn takes five times as long.
  virtual void LookAhead(std::span<const Position>) const {}

  // Replaces the record at the position, and returns the write's sequence. The image must be a
  // record of exactly this position. Put and Drop never fail: Flush reports a fatal error instead.
  virtual uint64_t Put(const Position& position, std::string_view image) = 0;
  virtual uint64_t Drop(const Position& position) = 0;

  // Ends a loop turn: hands the writes since the last Flush to the disk in one write(2). A failure
  // is final for the process: the caller says why and exits.
  virtual Result<void> Flush() = 0;

  virtual Sequences sequences() const = 0;
  // Syncs the sequence soon, whatever the policy. For callers that wait for the disk.
  virtual void SyncSoon(uint64_t sequence) = 0;

  // Visits the records with first <= position <= last in order, until `visit` returns false. Both
  // bounds are hints, or neither is. Scan verifies no checksums: a visitor that uses a record calls
  // ReadOutline (storage/record.h). The pieces of a large record may be on the disk: see Fetch. An
  // image is valid only during its visit.
  using Visitor = std::function<bool(const Position&, std::string_view image)>;
  virtual Result<void> Scan(const Position& first, const Position& last,
                            const Visitor& visit) const = 0;
  // The same for visitors that need no values. It encodes no open record.
  using OutlineVisitor = std::function<bool(const Position&, ScannedRecord& record)>;
  virtual Result<void> ScanOutlines(const Position& first, const Position& last,
                                    const OutlineVisitor& visit) const {
    return Scan(first, last, [&visit](const Position& position, std::string_view image) {
      ScannedRecord record(image);
      return visit(position, record);
    });
  }

  // Visits the index of due times behind `after` in order, until `visit` returns false. It reads no
  // record. An entry that is not current belongs to a version that has been replaced.
  using DueVisitor = std::function<bool(const Due&, bool is_current)>;
  virtual Result<void> ScanDue(DueKind kind, const Due& after, const DueVisitor& visit) const = 0;
  // The earliest times of all records that were stored or indexed since the caller reset them.
  virtual DueTimes& new_due() = 0;

  // The sum mod 2^64 of the version hashes of all records of a Merkle leaf.
  virtual uint64_t LeafSum(uint32_t leaf) const = 0;
  // LeafSum of all leaves from `first` to before `end`, added up.
  virtual uint64_t SumOfLeaves(uint32_t first, uint32_t end) const = 0;
  // The same over the fine leaves of a slot, below kFineLeavesPerSlot. Returns nothing if the slot
  // has few keys, so that the engine keeps no such sums.
  virtual std::optional<uint64_t> SumOfFineLeaves(uint16_t slot, uint32_t first,
                                                  uint32_t end) const {
    (void)slot, (void)first, (void)end;
    return std::nullopt;
  }
  // Recomputes a wrong leaf sum from the records. In a slot with few keys, it recomputes all sums
  // and counts. Otherwise it recomputes the sum of the position's fine leaf.
  virtual Result<void> Recount(const Position& at) = 0;
  // Counts the records of the slot and db that hold a value. Deleted records do not count. Expired
  // ones count until they are rewritten.
  virtual uint64_t ValueCount(uint32_t db, uint16_t slot) const = 0;
  // The same over the slots from `first` to `last`. An engine need not count expiries.
  virtual KeyCount CountKeys(uint32_t db, uint16_t first, uint16_t last) const {
    KeyCount count;
    for (uint16_t slot = first; slot <= last; ++slot) count.keys += ValueCount(db, slot);
    return count;
  }

  // True while the disk or memory is too full for new values. Tombstones and drops are allowed.
  virtual bool Full() const = 0;
  virtual EngineStats stats() const = 0;
  // True while Full() holds and tombstones must be refused, too: they would only pile up in memory.
  // Drops are still allowed.
  virtual bool TakesNothing() const { return false; }

  // --- for background work on an engine with a disk ---
  // A thread reads these records into the page cache. Returns a ticket, or 0 if there is no need.
  virtual uint64_t ReadAhead(std::vector<Stretch>&&) { return 0; }
  virtual bool HasRead(uint64_t /*ticket*/) const { return true; }
  // Names the flushes whose records are all dropped. A note becomes durable some time after the
  // writes before it. 0: unknown.
  virtual uint64_t swept_flushes() const { return 0; }
  virtual void NoteSweptFlushes(uint64_t /*hash*/) {}

  // --- for engines that evict ---
  // A client reads the record, or is about to replace it.
  virtual void Touch(const Position&) {}
  virtual KeyUse UseOf(const Position&) { return {}; }
  // The record that was just put has an expiry.
  virtual void NoteExpiry(const Position&) {}
  // The record that the caller must drop next. Nothing while there is room.
  virtual std::optional<Position> NextVictim() { return std::nullopt; }

  // --- for large images ---
  // Like Get, but may leave a large image unread on the disk. The unread part is not yet checked
  // for damage.
  virtual Result<std::optional<Found>> Peek(const Position& position) { return Get(position); }
  // Reads these bytes of an image from the disk. Returns false if the disk cannot give them.
  virtual bool Fetch(std::string_view) const { return true; }
  // Put without a copy. The engine may finish the draft over the next turns.
  virtual uint64_t PutLarge(const Position& position, RecordDraft&& draft) {
    return Put(position, draft.Finish());
  }
  // Does a few milliseconds of the work that Get would do. Returns true when none is left.
  virtual bool Prepare(const Position&) { return true; }
  // After Get: the image, if it can outlast the turn without a copy. Otherwise nothing.
  virtual Bytes Share(const Position&) { return {}; }

  // --- for large collections, other than hints (storage/collection/open_record.h)
  // Get, Peek and Scan also show an open record, but they must encode all of it.
  virtual bool KeepsOpen(size_t /*record_bytes*/) const { return false; }
  // The caller has decoded the record that the position holds now.
  virtual void KeepOpen(const Position&, OpenRecord&&) {}
  // Valid until the position is written, or the turn ends.
  virtual const OpenRecord* FindOpen(const Position&) { return nullptr; }
  // Like Put, for a record that is open. If it returns nothing, the caller must Put the image.
  virtual std::optional<uint64_t> PutOpen(const Position&, OpenRecord&&) { return std::nullopt; }
};

}  // namespace cartwheel
