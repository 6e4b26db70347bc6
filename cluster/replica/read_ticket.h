// ReadTicket: lets a slice of background work wait until a thread has read its records from the
// disk (StorageEngine::ReadAhead).
#pragma once

#include <cstdint>
#include <vector>

#include "storage/engine.h"

namespace cartwheel {

class ReadTicket {
 public:
  static constexpr int64_t kPollUs = 2000;

  // The first call asks for the stretches that `wanted` returns. Call it again until it returns
  // true. The call after that asks anew.
  template <typename Wanted>
  bool IsReady(StorageEngine* engine, const Wanted& wanted) {
    if (ticket_ == 0) ticket_ = engine->ReadAhead(wanted());
    if (ticket_ != 0 && !engine->HasRead(ticket_)) return false;
    ticket_ = 0;
    return true;
  }

  // The same for the single records of `entries`, each of which has a `position`.
  template <typename Entries>
  bool AreReady(StorageEngine* engine, const Entries& entries) {
    return IsReady(engine, [&entries] {
      std::vector<Stretch> records;
      records.reserve(entries.size());
      for (const auto& entry : entries) records.push_back({entry.position, entry.position});
      return records;
    });
  }

 private:
  uint64_t ticket_ = 0;
};

}  // namespace cartwheel
