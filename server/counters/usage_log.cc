#include "server/counters/usage_log.h"

#include <sys/statvfs.h>

#include <numeric>
#include <utility>

namespace cartwheel {

uint64_t UsageLog::QuantileUs(const Counts& counts, double share) {
  double rest = share * static_cast<double>(std::reduce(counts.begin(), counts.end()));
  for (size_t bucket = 0; bucket < counts.size(); ++bucket) {
    const auto count = static_cast<double>(counts[bucket]);
    if (count > 0 && rest <= count) {
      const uint64_t least = bucket == 0 ? 0 : CoarseTimes::BoundUs(bucket - 1);
      const auto width = static_cast<double>(CoarseTimes::BoundUs(bucket) - least);
      return least + static_cast<uint64_t>(width * rest / count);
    }
    rest -= count;
  }
  return 0;
}

Usage UsageLog::Measure(const CommandStats& stats, const std::string& dir, const Now& now) {
  Counts total{};
  for (const CommandCounters& command : stats.commands) {
    const std::vector<uint64_t>& counts = command.coarse.counts();
    for (size_t bucket = 0; bucket < counts.size(); ++bucket) total[bucket] += counts[bucket];
  }
  Counts recent = total;
  // Otherwise CONFIG RESETSTAT has begun the counts anew.
  if (std::ranges::equal(total, counted_, std::greater_equal())) {
    for (size_t bucket = 0; bucket < total.size(); ++bucket) recent[bucket] -= counted_[bucket];
  }
  counted_ = total;
  const auto passed_us =
      static_cast<uint64_t>(now.mono_us - std::exchange(measured_us_, now.mono_us));
  if (struct statvfs space{}; statvfs(dir.c_str(), &space) == 0) {
    disk_ = {space.f_bavail * space.f_frsize, space.f_blocks * space.f_frsize};
  }
  return {.commands_per_s =
              (std::reduce(recent.begin(), recent.end()) * 1'000'000 + passed_us / 2) / passed_us,
          .median_us = QuantileUs(recent, 0.5),
          .p99_us = QuantileUs(recent, 0.99),
          .disk_free_bytes = disk_.free_bytes};
}

void UsageLog::AddSamples(const Node& node, const Now& now) {
  if (!node.cluster().ready()) return;
  std::erase_if(samples_, [&node](const auto& entry) {
    return !node.cluster().whole_state().Find(entry.first);
  });
  for (const Member& member : node.cluster().whole_state().members) {
    const Vitals vitals = node.status().VitalsOf(member.id);
    if (!vitals.is_known || !node.cluster().IsAlive(member.id)) continue;
    std::deque<Sample>& own = samples_[member.id];
    if (own.size() == kMostSamples) own.pop_front();
    own.push_back({now.wall_ms, vitals.usage});
  }
}

}  // namespace cartwheel
