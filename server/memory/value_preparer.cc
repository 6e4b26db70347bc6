#include "server/memory/value_preparer.h"

namespace cartwheel {

void ValuePreparer::GoOn() {
  if (wanted_.empty() || std::exchange(prepares_, true)) return;
  const MemoryWanted& first = wanted_.front();
  std::vector<std::string_view> stored;
  for (const Position& place : first.large) {
    // Peek would have to encode an open record.
    if (engine_->FindOpen(place) != nullptr) continue;
    const auto found = engine_->Peek(place);
    if (found && found->has_value()) stored.push_back((*found)->image);
  }
  warm_up_.Begin(
      first.bytes, [this] { PrepareSlice(); }, std::move(stored));
}

void ValuePreparer::PrepareSlice() {
  const Now now = read_clock_();
  std::vector<Position>& places = wanted_.front().large;
  DiskReads* const disk = engine_->disk_reads();
  while (!places.empty() && (disk == nullptr || disk->Prepare(places.back()))) places.pop_back();
  if (!places.empty()) {
    timers_->Add(now.mono_us + 1, [this] { PrepareSlice(); });
    return;
  }
  ready_(wanted_.front().id);
  wanted_.pop_front();
  prepares_ = false;
}

}  // namespace cartwheel
