// StorageEngine: where record images are kept, in the order of their positions. One thread, the
// loop's, calls it; an engine may have threads of its own inside.
//
// Writes are applied and visible at once, and have a sequence: 1, 2, 3 ... for this run. What
// depends on a write (an answer, an acknowledgement, a read that saw it) must not leave the node
// before sequences().stored has reached the write's sequence. Engines: memory and lmdb; the suite
// in tests/unit/storage/engine_test.cc runs over both.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "base/status.h"
#include "storage/key.h"
#include "storage/position.h"
#include "storage/record.h"

namespace cartwheel {

struct Sequences {
  uint64_t applied = 0;  // visible
  uint64_t stored = 0;   // stored as the fsync policy wants it
  uint64_t synced = 0;   // on the disk, whatever the policy (memory engine: applied)
};

struct Found {
  std::string_view image;  // a record (storage/record.h); valid until its position is written, or
                           // the turn ends
  uint64_t sequence;       // the write that put it there; 0 when that is stored for long
  bool damaged = false;    // it is not what was written: the disk has changed it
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
  // These positions are about to be read or written: begins to load what that needs, for all at
  // once. No cache has it as a rule, and to wait for one after the other takes five times as long.
  virtual void LookAhead(std::span<const Position>) const {}

  // Replaces what stands at the position; returns the write's sequence. The image is a record of
  // exactly this position. Neither fails: an engine that cannot go on ends the process in Flush.
  virtual uint64_t Put(const Position& position, std::string_view image) = 0;
  virtual uint64_t Drop(const Position& position) = 0;

  // Ends a loop turn: hands the writes since the last Flush to the disk in one write(2). A failure
  // is final for the process: the caller says why and exits.
  virtual Result<void> Flush() = 0;

  virtual Sequences sequences() const = 0;
  // Somebody waits for the disk: has the sequence synced soon, whatever the policy.
  virtual void SyncSoon(uint64_t sequence) = 0;

  // Records with first <= position <= last in order, until visit returns false. Either both are
  // hints or neither is. Their checksums are not looked at: who uses what they say asks ReadOutline
  // (storage/record.h). The pieces of a large record may be on the disk: see Fetch.
  // An image is valid only during its visit.
  using Visitor = std::function<bool(const Position&, std::string_view image)>;
  virtual Result<void> Scan(const Position& first, const Position& last,
                            const Visitor& visit) const = 0;

  // The sum mod 2^64 of the version hashes of all records of a Merkle leaf.
  virtual uint64_t LeafSum(uint32_t leaf) const = 0;
  // LeafSum of all leaves from `first` to before `end`, added up.
  virtual uint64_t SumOfLeaves(uint32_t first, uint32_t end) const = 0;
  // The same over the fine leaves of a slot, below kFineLeavesPerSlot. Nothing where the engine
  // keeps no such sums because the slot has few keys.
  virtual std::optional<uint64_t> SumOfFineLeaves(uint16_t slot, uint32_t first,
                                                  uint32_t end) const {
    (void)slot, (void)first, (void)end;
    return std::nullopt;
  }
  // For who found the sum of the leaf with this position to be wrong: takes it anew from the
  // records. In a slot with few keys all sums and counts, else that of the fine leaf.
  virtual Result<void> Recount(const Position& at) = 0;
  // Records of the slot and db that hold a value (deleted ones do not count, expired ones do until
  // they are rewritten).
  virtual uint64_t ValueCount(uint32_t db, uint16_t slot) const = 0;

  // True while new values must be refused (disk or memory full); tombstones and drops still go.
  virtual bool Full() const = 0;
  virtual EngineStats stats() const = 0;
  // True while Full() and tombstones must be refused, too: they would only pile up in memory. Drops
  // still go.
  virtual bool TakesNothing() const { return false; }

  // --- for engines that evict ---
  // A client reads the record, or is about to replace it.
  virtual void Touch(const Position&) {}
  virtual KeyUse UseOf(const Position&) { return {}; }
  // The record that was just put has an expiry.
  virtual void NoteExpiry(const Position&) {}
  // The record that the caller must drop next. Nothing while there is room.
  virtual std::optional<Position> NextVictim() { return std::nullopt; }

  // --- for large images ---
  // Get, but such an image may be left unread on the disk. Nobody knows yet whether the rest is
  // damaged.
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
};

}  // namespace cartwheel
