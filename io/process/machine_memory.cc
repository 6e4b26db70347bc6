#include "io/process/machine_memory.h"

#include <unistd.h>

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <string>

namespace cartwheel {
namespace {

uint64_t LimitOfGroup(const std::filesystem::path& folder) {
  uint64_t least = UINT64_MAX;
  // Past `memory.high` the kernel does not kill the process, but it all but stops it.
  for (const char* const name : {"memory.max", "memory.high", "memory.limit_in_bytes"}) {
    std::ifstream file(folder / name);
    if (uint64_t limit = 0; file >> limit) least = std::min(least, limit);
  }
  // A container does not see the folders of its parents. cgroup v1 tells their limit here.
  std::ifstream figures(folder / "memory.stat");
  std::string name;
  for (uint64_t figure = 0; figures >> name >> figure;) {
    if (name == "hierarchical_memory_limit") least = std::min(least, figure);
  }
  return least;
}

}  // namespace

uint64_t SystemMemoryBytes() {
  return static_cast<uint64_t>(sysconf(_SC_PHYS_PAGES)) *
         static_cast<uint64_t>(sysconf(_SC_PAGESIZE));
}

uint64_t UsableMemoryBytes() {
  uint64_t least = SystemMemoryBytes();
  std::ifstream groups("/proc/self/cgroup");
  for (std::string line; std::getline(groups, line);) {
    const bool is_unified = line.starts_with("0::/");
    if (!is_unified && line.find(":memory:/") == std::string::npos) continue;
    const std::filesystem::path root = is_unified ? "/sys/fs/cgroup" : "/sys/fs/cgroup/memory";
    // The limits of the parent groups apply too.
    for (std::filesystem::path group = line.substr(line.find('/') + 1);;
         group = group.parent_path()) {
      least = std::min(least, LimitOfGroup(root / group));
      if (!group.has_relative_path()) break;
    }
  }
  return least;
}

uint64_t ContainerMemoryBytes() {
  const uint64_t usable = UsableMemoryBytes();
  return usable < SystemMemoryBytes() ? usable : 0;
}

}  // namespace cartwheel
