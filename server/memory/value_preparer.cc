#include "server/memory/value_preparer.h"

namespace cartwheel {

void ValuePreparer::Take(std::vector<MemoryWanted>* wanted) {
  for (MemoryWanted& one : *wanted) wanted_.push_back(std::move(one));
  wanted->clear();
  if (wanted_.empty() || std::exchange(prepares_, true)) return;
  const MemoryWanted& first = wanted_.front();
  warm_up_.Begin(
      first.bytes, [this] { PrepareSlice(); }, first.stored);
}

void ValuePreparer::PrepareSlice() {
  const Now now = read_clock_();
  std::vector<Position>& places = wanted_.front().places;
  while (!places.empty() && engine_->Prepare(places.back())) places.pop_back();
  if (!places.empty()) {
    timers_->Add(now.mono_us + 1, [this] { PrepareSlice(); });
    return;
  }
  ready_(wanted_.front().id);
  wanted_.pop_front();
  prepares_ = false;
}

}  // namespace cartwheel
