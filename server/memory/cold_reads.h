// ColdReads: lets the engine's threads read cold records (storage/disk_reads.h), and tells each
// caller when its records are in memory. The loop's thread only.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <utility>
#include <vector>

#include "storage/disk_reads.h"

namespace cartwheel {

class ColdReads {
 public:
  using Done = std::function<void()>;

  // Without a disk, `disk` is nullptr, and nobody calls Begin.
  explicit ColdReads(DiskReads* disk) : disk_(disk) {}

  // A later EndSome calls `done`.
  void Begin(std::vector<Stretch>&& stretches, Done done) {
    const uint64_t ticket = disk_->ReadAhead(std::move(stretches), ReadFor::kRequest);
    if (ticket == 0) return needless_.push_back(std::move(done));
    begun_.emplace(ticket, std::move(done));
  }
  // Whether EndSome has work, although no thread will wake the loop for it.
  bool HasWork() const { return !needless_.empty(); }
  bool MayBeReading() const { return disk_ != nullptr && disk_->MayBeCold(); }
  // Call it in each turn.
  void EndSome() {
    for (const Done& done : std::exchange(needless_, {})) done();
    if (disk_ == nullptr) return;
    for (const uint64_t ticket : disk_->TakeEndedReads()) {
      if (const auto ended = begun_.extract(ticket)) ended.mapped()();
    }
  }

 private:
  DiskReads* disk_;
  std::map<uint64_t, Done> begun_;
  std::vector<Done> needless_;
};

}  // namespace cartwheel
