#include "cluster/replica/value_census.h"

#include <optional>
#include <vector>

namespace cartwheel {
namespace {

constexpr int64_t kIdleUs = 1'000'000;
constexpr uint32_t kReadRecords = 8192;  // that a thread reads at once
constexpr uint32_t kStepRecords = 256;   // between two looks at the timer

}  // namespace

void ValueCensus::Tick(const Now& now) {
  if (now.mono_us < next_us_) return;
  is_idle_ = !Slice();
  if (is_idle_) read_end_ = 0;
  next_us_ = now.mono_us + (is_idle_ ? kIdleUs : ReadTicket::kPollUs);
}

bool ValueCensus::Slice() {
  StorageEngine* const engine = replica_->engine_;
  LeafTable* const table = engine->leaf_table();
  const auto wanted = table != nullptr ? table->NextUncounted(kReadRecords) : std::nullopt;
  if (!wanted) return false;
  if (wanted->slot != read_slot_ || wanted->first >= read_end_) {
    const bool is_read = ticket_.IsReady(replica_->disk_reads(), [&wanted] {
      return std::vector<Stretch>{
          {wanted->first_position(), wanted->last_position(), 2 * kReadRecords}};
    });
    if (!is_read) return true;
    read_slot_ = wanted->slot;
    read_end_ = wanted->end;
  }
  const SliceTimer timer(stopwatch_);
  while (!timer.IsOver()) {
    const std::optional<FineRun> run = table->NextUncounted(kStepRecords);
    if (!run || run->slot != read_slot_ || run->first >= read_end_) break;
    if (!table->CountValues(*engine, *run)) return false;
  }
  return true;
}

}  // namespace cartwheel
