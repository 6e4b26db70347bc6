#include "server/process/memory_warning.h"

#include <fmt/format.h>

#include <string>

#include "io/log/log.h"
#include "io/process/machine_memory.h"
#include "server/memory/process_memory.h"
#include "storage/lmdb/cache_limits.h"
#include "storage/lmdb/lmdb_engine.h"

namespace cartwheel {
namespace {

// It leaves out the room for large values, which only a write of such a value takes.
uint64_t MostLmdbCacheBytes(uint64_t maxmemory) {
  const LmdbOptions lmdb;
  const CacheLimits limits{.buffer_bytes = lmdb.buffer_bytes * lmdb.buffer_growth,
                           .recent_bytes = lmdb.recent_bytes,
                           .open_bytes = lmdb.open_bytes};
  return limits.Within(maxmemory).Sum();
}

void LogBudgetsOfContainer(const Options& options) {
  const MemoryBudgets budgets = options.budgets();
  const uint64_t maxmemory = options.maxmemory.bytes;
  const bool in_memory = options.engine == EngineKind::kMemory;
  const uint64_t main_bytes = in_memory ? budgets.Process() : budgets.Caches();
  const std::string limit = HumanBytes(options.container_bytes);
  if (maxmemory > (in_memory ? main_bytes : options.container_bytes)) {
    LogEvent(LogLevel::kWarning,
             "`maxmemory` is {}, and the memory limit of the cgroup is only {}: the node takes "
             "less; raise that limit, or set a lower `maxmemory`, such as `maxmemory 50%`",
             HumanBytes(maxmemory), limit);
  }
  LogEvent(LogLevel::kNotice,
           "the memory limit of the cgroup is {}: {} may take {}, search indexes {}{}, and one "
           "command {}",
           limit, in_memory ? "keys and buffers" : "the caches of lmdb", HumanBytes(main_bytes),
           HumanBytes(budgets.Indexes()), in_memory ? " of that" : "", HumanBytes(budgets.Write()));
}

}  // namespace

void WarnOfMemoryLimit(const Options& options) {
  if (options.container_bytes != 0) return LogBudgetsOfContainer(options);
  const uint64_t limit = SystemMemoryBytes();
  const uint64_t maxmemory = options.maxmemory.bytes;
  const uint64_t caches = options.engine == EngineKind::kLmdb ? MostLmdbCacheBytes(maxmemory) : 0;
  if (maxmemory <= limit && caches <= limit) return;
  const std::string demand =
      maxmemory > limit ? fmt::format("`maxmemory` is {}", HumanBytes(maxmemory))
                        : fmt::format("the caches of lmdb may take {}", HumanBytes(caches));
  LogEvent(LogLevel::kWarning,
           "{}, and this machine has only {}: the kernel may kill this node; set a lower "
           "`maxmemory`, such as `maxmemory 50%`",
           demand, HumanBytes(limit));
}

}  // namespace cartwheel
