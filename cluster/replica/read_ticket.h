// ReadTicket: lets a slice of background work wait until a thread has read its records from the
// disk (DiskReads::ReadAhead).
#pragma once

#include <cstdint>
#include <vector>

#include "storage/disk_reads.h"

namespace cartwheel {

class ReadTicket {
 public:
  static constexpr int64_t kPollUs = 2000;

  // The first call asks for the stretches that `wanted` returns. Call it again until it returns
  // true. The call after that asks anew. `disk` may be nullptr.
  template <typename Wanted>
  bool IsReady(DiskReads* disk, const Wanted& wanted) {
    if (disk == nullptr) return true;
    if (ticket_ == 0) ticket_ = disk->ReadAhead(wanted(), ReadFor::kBackground);
    if (ticket_ != 0 && !disk->HasRead(ticket_)) return false;
    ticket_ = 0;
    return true;
  }

  // The same for the single records of `entries`, each of which has a `position`.
  template <typename Entries>
  bool AreReady(DiskReads* disk, const Entries& entries) {
    return IsReady(disk, [&entries] {
      std::vector<Stretch> records;
      records.reserve(entries.size());
      for (const auto& entry : entries) records.push_back(Stretch::Of(entry.position));
      return records;
    });
  }

 private:
  uint64_t ticket_ = 0;
};

}  // namespace cartwheel
