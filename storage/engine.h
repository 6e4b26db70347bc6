// StorageEngine: keeps records in the order of their positions. Only the loop's thread calls it. An
// engine may have threads of its own. In a node, only cluster/replica/ sees the records. The other
// parts get the engine's narrow views (storage/engine_views.h).
//
// A write is applied and visible at once. It has a sequence, which rises in this run. An answer, an
// acknowledgement or a read may depend on a write. It must not leave the node before
// sequences().stored has reached that write's sequence. The engines are memory and lmdb. The suite
// in tests/unit/storage/engine_test.cc runs over both.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <span>
#include <string_view>

#include "base/status.h"
#include "storage/collection/open_record.h"
#include "storage/collection/page_cache.h"
#include "storage/disk_reads.h"
#include "storage/engine_views.h"
#include "storage/position.h"
#include "storage/record.h"
#include "storage/scanned_record.h"

namespace cartwheel {

struct Found {
  std::string_view image;  // a record (storage/record.h); valid until its position is written, or
                           // the turn ends
  uint64_t sequence;       // of the write that put it there; 0 if that was stored long ago
  bool damaged = false;    // the disk has changed the image
  bool unread = false;     // Peek: only the record's head and outline can be read
  bool is_open = false;    // Peek: there is no image, and FindOpen has the record
};

class StorageEngine : public DiskState, public LeafSums, public DueWork {
 public:
  virtual ~StorageEngine() = default;

  virtual Result<std::optional<Found>> Get(const Position& position) = 0;
  // Prefetches the memory for positions that are about to be read or written. It is usually in no
  // cache, and waiting for each miss in turn takes five times as long.
  virtual void LookAhead(std::span<const Position>) const {}
  // Visits the records with first <= position <= last in order, until `visit` returns false. Both
  // bounds are hints, or neither is.
  using Visitor = std::function<bool(const Position&, ScannedRecord& record)>;
  virtual Result<void> Scan(const Position& first, const Position& last,
                            const Visitor& visit) const = 0;

  // Replaces the record at the position, and returns the write's sequence. The image must be a
  // record of exactly this position. Put and Drop never fail: Flush reports a fatal error instead.
  virtual uint64_t Put(const Position& position, std::string_view image) = 0;
  // The same for a caller that knows DueOf(image).
  virtual uint64_t PutWithDue(const Position& position, std::string_view image, const DueTimes&) {
    return Put(position, image);
  }
  // The same for a collection that the journal has changed, with the image of its new version.
  virtual uint64_t PutEdited(const Position& position, std::string_view image, const Object& object,
                             const Edited&) {
    return PutWithDue(position, image, DueOf(object));
  }
  virtual uint64_t Drop(const Position& position) = 0;
  // The same for a record that the caller has just read, and found intact.
  virtual uint64_t DropIntact(const Position& position) { return Drop(position); }
  // Ends a loop turn: hands the writes since the last Flush to the disk in one write(2). A crash
  // takes all of them or none, except for large images. A failure is final for the process: the
  // caller says why and exits.
  virtual Result<void> Flush() = 0;

  // Each is nullptr if the engine lacks it.
  virtual DiskReads* disk_reads() { return nullptr; }
  virtual Eviction* eviction() { return nullptr; }
  virtual LeafTable* leaf_table() { return nullptr; }

  // --- for large images ---
  // Like Get, but may leave a large image unread on the disk. The unread part is not yet checked
  // for damage.
  virtual Result<std::optional<Found>> Peek(const Position& position) { return Get(position); }
  // Put without a copy. The engine may finish the draft over the next turns.
  virtual uint64_t PutLarge(const Position& position, RecordDraft&& draft) {
    return Put(position, draft.Finish());
  }
  // If that write is a large one that still waits, puts it into this turn's Flush. That may take
  // long. A crash then takes it together with the turn's other writes.
  virtual void FinishLargeWrite(uint64_t /*sequence*/) {}
  // After Get: the image, if it can outlast the turn without a copy. Otherwise nothing.
  virtual Bytes Share(const Position&) { return {}; }

  // --- for large collections, also hints (storage/collection/open_record.h)
  // Get also shows an open record, but it must encode all of it.
  virtual bool KeepsOpen(size_t /*record_bytes*/) const { return false; }
  // The caller has decoded the record that the position holds now. It has no pages.
  virtual void KeepOpen(const Position&, OpenRecord&&) {}
  // Valid until the position is written, or the turn ends.
  virtual const OpenRecord* FindOpen(const Position&) { return nullptr; }
  // Like Put, for a record that is open. If it returns nothing, the caller must Put the image.
  virtual std::optional<uint64_t> PutOpen(const Position&, OpenRecord&&) { return std::nullopt; }
  // Lends an open record that holds a value. Its borrower may change the elements in place, under a
  // journal. One of the next two calls must follow before the turn ends, unless nothing changed.
  virtual Loan Lend(const Position&) { return {}; }
  // Like Put. If it returns nothing, the borrower must take the changes back.
  virtual std::optional<uint64_t> Commit(const Position&, const Loan&, const Edited&) {
    return std::nullopt;
  }
  // The changes were taken back. The record's blocks may be other ones now.
  virtual void TakeBack(const Position&, const Loan&) {}
  // nullptr if the engine has no pages.
  virtual PageCache* page_cache() { return nullptr; }

  Result<void> ScanShares(const Position& first, const Position& last,
                          const ShareVisitor& visit) const final {
    return Scan(first, last, [&visit](const Position& position, ScannedRecord& met) {
      visit(position, met.LeafShare());
      return true;
    });
  }
};

}  // namespace cartwheel
