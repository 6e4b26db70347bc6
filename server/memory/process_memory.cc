#include "server/memory/process_memory.h"

#include <fmt/format.h>
#include <sys/resource.h>
#include <unistd.h>

#include <algorithm>
#include <cstdio>
#include <mutex>
#include <string_view>
#include <vector>

// These functions exist only if the process is linked with jemalloc.
extern "C" {
__attribute__((weak)) int mallctl(const char* name, void* old_value, size_t* old_bytes,
                                  void* new_value, size_t new_bytes);
__attribute__((weak)) void malloc_stats_print(void (*write)(void*, const char*), void* context,
                                              const char* options);
}

namespace cartwheel {
namespace {

uint64_t ResidentBytes() {
  std::FILE* file = std::fopen("/proc/self/statm", "re");
  if (file == nullptr) return 0;
  unsigned long total = 0;
  unsigned long resident = 0;
  const int read = std::fscanf(file, "%lu %lu", &total, &resident);
  std::fclose(file);
  return read == 2 ? resident * static_cast<uint64_t>(sysconf(_SC_PAGESIZE)) : 0;
}

uint64_t Statistic(const char* name, uint64_t otherwise) {
  size_t value = 0;
  size_t bytes = sizeof(value);
  if (mallctl == nullptr || mallctl(name, &value, &bytes, nullptr, 0) != 0) return otherwise;
  return value;
}

const uint64_t* ThreadCounter(const char* name) {
  void* counter = nullptr;
  size_t bytes = sizeof(counter);
  if (mallctl != nullptr) mallctl(name, &counter, &bytes, nullptr, 0);
  return static_cast<const uint64_t*>(counter);
}

// A thread that frees blocks of the loop, or allocates blocks for it.
class LoopPartner {
 public:
  LoopPartner() {
    const std::lock_guard<std::mutex> lock(mutex);
    all.push_back(this);
  }
  ~LoopPartner() {
    const std::lock_guard<std::mutex> lock(mutex);
    std::erase(all, this);
    of_ended += Balance();
  }
  LoopPartner(const LoopPartner&) = delete;
  LoopPartner& operator=(const LoopPartner&) = delete;

  // Allocated less freed, modulo 2^64.
  static uint64_t BalanceOfAll() {
    const std::lock_guard<std::mutex> lock(mutex);
    uint64_t sum = of_ended;
    for (const LoopPartner* const partner : all) sum += partner->Balance();
    return sum;
  }

 private:
  uint64_t Balance() const {
    if (freed_ == nullptr) return 0;
    const uint64_t allocated = __atomic_load_n(allocated_, __ATOMIC_RELAXED);
    return allocated - __atomic_load_n(freed_, __ATOMIC_RELAXED);
  }

  static inline std::mutex mutex;
  static inline std::vector<const LoopPartner*> all;
  static inline uint64_t of_ended = 0;

  const uint64_t* const allocated_ = ThreadCounter("thread.allocatedp");
  const uint64_t* const freed_ = ThreadCounter("thread.deallocatedp");
};

}  // namespace

void CountThisThreadWithLoop() { thread_local const LoopPartner partner; }

uint64_t EverAllocatedByLoop() {
  static const uint64_t* const allocated = ThreadCounter("thread.allocatedp");
  return allocated == nullptr ? 0 : *allocated;
}

std::optional<uint64_t> AllocatedByLoop() {
  static const uint64_t* const freed = ThreadCounter("thread.deallocatedp");
  if (freed == nullptr) return std::nullopt;
  const uint64_t balance = EverAllocatedByLoop() - *freed + LoopPartner::BalanceOfAll();
  return std::max<int64_t>(static_cast<int64_t>(balance), 0);
}

ProcessMemory MeasureMemory(bool loop_only) {
  // jemalloc refreshes its statistics only when its epoch advances.
  uint64_t epoch = 1;
  if (mallctl != nullptr) mallctl("epoch", nullptr, nullptr, &epoch, sizeof(epoch));
  rusage usage{};
  getrusage(RUSAGE_SELF, &usage);
  ProcessMemory memory;
  memory.resident = ResidentBytes();
  memory.peak_resident =
      std::max<uint64_t>(static_cast<uint64_t>(usage.ru_maxrss) * 1024, memory.resident);
  memory.allocated = Statistic("stats.allocated", memory.resident);
  if (loop_only) memory.allocated = AllocatedByLoop().value_or(memory.allocated);
  memory.active = Statistic("stats.active", memory.resident);
  memory.mapped_resident = Statistic("stats.resident", memory.resident);
  return memory;
}

std::string AllocatorName() {
  const char* version = nullptr;
  size_t bytes = sizeof(version);
  if (mallctl == nullptr || mallctl("version", &version, &bytes, nullptr, 0) != 0) return "libc";
  const std::string_view all = version;
  return "jemalloc-" + std::string(all.substr(0, all.find('-')));
}

std::string AllocatorReport() {
  std::string report;
  if (malloc_stats_print == nullptr) return report;
  const auto append = [](void* context, const char* text) {
    static_cast<std::string*>(context)->append(text);
  };
  malloc_stats_print(append, &report, nullptr);
  return report;
}

void PurgeAllocator() {
  // 4096 is jemalloc's number for all arenas.
  if (mallctl != nullptr) mallctl("arena.4096.purge", nullptr, nullptr, nullptr, 0);
}

std::string HumanBytes(uint64_t bytes) {
  constexpr std::string_view kUnits = "BKMGTP";
  auto value = static_cast<double>(bytes);
  size_t unit = 0;
  while (value >= 1024 && unit + 1 < kUnits.size()) {
    value /= 1024;
    ++unit;
  }
  if (unit == 0) return fmt::format("{}B", bytes);
  return fmt::format("{:.2f}{}", value, kUnits[unit]);
}

}  // namespace cartwheel
