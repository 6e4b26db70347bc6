// The names under which the rows of the metric table appear.
#include <algorithm>
#include <string>
#include <vector>

#include "server/statistics/metric_table.h"

namespace cartwheel {

std::string Metric::InfoName() const {
  if (!is_status()) return std::string(field);
  std::string name = "cartwheel_" + std::string(field);
  std::ranges::replace(name, '-', '_');
  return name;
}

std::string Metric::ExportedName() const {
  if (!exported.empty()) return std::string(exported);
  const std::string name = InfoName();
  return (name.starts_with("cartwheel_") ? "" : "redis_") + name +
         (kind == MetricKind::kCounter ? "_total" : "");
}

std::vector<StatusEntry> CountersOf(const Server& server) {
  Readings readings(server);
  std::vector<StatusEntry> entries;
  for (const Metric& row : MetricTable()) {
    if (row.is_status()) entries.emplace_back(row.field, row.read(readings));
  }
  return entries;
}

}  // namespace cartwheel
