// The table of this node's counters and gauges. DYN.STATUS, INFO and /metrics print its rows, and
// `make compatibility` makes docs/reference/metrics.md from them. The loop's thread only.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "server/statistics/readings.h"

namespace cartwheel {

// /metrics has all rows.
enum class MetricTopic : uint8_t {
  // DYN.STATUS has these, and so has INFO's section `stats`, as cartwheel_ with underscores.
  kRing,
  kRequests,
  kVersions,
  kRepair,
  kPeers,
  kDisk,
  // Fields of these sections of INFO.
  kInfoClients,
  kInfoMemory,
  kInfoPersistence,
  kInfoStats,
  // These have no field.
  kNode,
};

enum class MetricKind : uint8_t { kCounter, kGauge };

struct Metric {
  MetricTopic topic;
  MetricKind kind;
  std::string_view field;
  std::string_view help;
  uint64_t (*read)(Readings& readings);
  std::string_view exported = {};  // the name in /metrics, unless it follows from the field's
  uint64_t divisor = 1;            // for /metrics, which has no unit below the second

  bool is_status() const { return topic <= MetricTopic::kDisk; }
  std::string InfoName() const;
  std::string ExportedName() const;
};

// DYN.STATUS keeps this order, so its new rows go behind its last.
std::span<const Metric> MetricTable();

using StatusEntry = std::pair<std::string_view, uint64_t>;
// The fields of DYN.STATUS.
std::vector<StatusEntry> CountersOf(const Server& server);

}  // namespace cartwheel
