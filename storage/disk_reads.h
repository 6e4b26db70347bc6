// DiskReads: the view of an engine that keeps records on a disk. A record is *cold* while a read of
// it would wait for that disk. Threads bring cold records into memory, so that the loop need not
// wait. Reading a cold record directly is always correct, and only slow. The loop's thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "storage/position.h"

namespace cartwheel {

// How much of a record its reader needs. Large strings lie outside the outline (storage/record.h).
enum class Reach : uint8_t { kOutline, kAll };

// Records that somebody is about to read. The stretch ends at `last`, or with the record that
// reaches one of the two bounds.
struct Stretch {
  Position first;
  Position last;
  uint32_t most_records = 1;
  uint64_t most_bytes = UINT64_MAX;
  // If set, large records are wanted with one piece each: this one of the first, and else piece 0.
  // The piece of a paged collection is a megabyte of its pages, from that number on.
  std::optional<size_t> piece = {};
  Reach reach = Reach::kOutline;
  uint64_t page = 0;  // if not 0, only this page of the collection at `first` is wanted

  static Stretch Of(const Position& position, Reach reach = Reach::kOutline) {
    return {.first = position, .last = position, .reach = reach};
  }
};

// kRequest: a client or a peer waits. Such reads go first, and run side by side.
enum class ReadFor : uint8_t { kBackground, kRequest };

class DiskReads {
 public:
  // Larger values are never cold beyond their outline. They need Prepare instead.
  static constexpr size_t kLargeValueBytes = 64 << 20;

  // False while no read has waited for the disk lately. Nobody needs to call IsCold then.
  virtual bool MayBeCold() const = 0;
  // It reads nothing from the disk. A position without a record may be cold, too.
  virtual bool IsCold(const Position& position, Reach reach) = 0;
  // Begins to read the records into memory. Returns a ticket, or 0 if there is no need.
  virtual uint64_t ReadAhead(std::vector<Stretch>&& stretches, ReadFor purpose) = 0;
  virtual bool HasRead(uint64_t ticket) = 0;
  // The tickets for requests that have ended since the last call. The engine wakes the loop for
  // them.
  virtual std::vector<uint64_t> TakeEndedReads() { return {}; }

  // Reads these bytes of an image now. Returns false if the disk cannot give them.
  virtual bool Fetch(std::string_view bytes) const = 0;
  // For a compressed record that a scan has shown. Returns false if it is damaged.
  virtual bool Expand(std::string_view /*stored*/, std::string* /*image*/) const { return false; }
  // Does a few milliseconds of the work that Get would do for a large value. Returns true when none
  // is left.
  virtual bool Prepare(const Position& position) = 0;

 protected:
  ~DiskReads() = default;
};

}  // namespace cartwheel
