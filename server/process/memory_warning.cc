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

}  // namespace

void WarnOfMemoryLimit(const Options& options) {
  const uint64_t limit = UsableMemoryBytes();
  const uint64_t maxmemory = options.maxmemory.bytes;
  const uint64_t caches = options.engine == EngineKind::kLmdb ? MostLmdbCacheBytes(maxmemory) : 0;
  if (maxmemory <= limit && caches <= limit) return;
  const std::string demand =
      maxmemory > limit ? fmt::format("`maxmemory` is {}", HumanBytes(maxmemory))
                        : fmt::format("the caches of lmdb may take {}", HumanBytes(caches));
  LogEvent(LogLevel::kWarning,
           "{}, and {} only {}: the kernel may kill this node; set a lower `maxmemory`, such as "
           "`maxmemory 50%`",
           demand,
           limit < SystemMemoryBytes() ? "the memory limit of the cgroup is" : "this machine has",
           HumanBytes(limit));
}

}  // namespace cartwheel
