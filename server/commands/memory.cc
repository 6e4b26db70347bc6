// MEMORY: the memory use of keys and of this process.
#include <fmt/format.h>

#include <string>
#include <utility>
#include <vector>

#include "base/text.h"
#include "commands/programs.h"
#include "server/commands/families.h"
#include "server/execution/command.h"
#include "server/memory/memory_bound.h"
#include "server/memory/process_memory.h"

namespace cartwheel {
namespace {

double Share(uint64_t part, uint64_t whole) {
  return whole == 0 ? 0 : static_cast<double>(part) / static_cast<double>(whole);
}

void MemoryDoctor(Call& call) {
  const ProcessMemory memory = MeasureMemory();
  const Options& options = call.server().options;
  std::string text;
  const double waste = Share(memory.resident, memory.allocated);
  if (memory.resident > (64 << 20) && waste > 1.5) {
    text += fmt::format(
        "The process holds {:.2f} times what it uses: MEMORY PURGE gives pages back.\n", waste);
  }
  if (call.server().engine->Full()) {
    text += options.engine == EngineKind::kMemory
                ? "maxmemory is reached: new values are refused.\n"
                : "The disk is full: new values are refused.\n";
    const std::string advice =
        AdviceOnTombstones(*call.server().engine, call.server().node->cluster().TombstoneAgeMs());
    if (!advice.empty()) text += advice + ".\n";
  }
  if (options.BoundsProcess() &&
      Share(call.server().ClientBytes(), options.maxmemory.bytes) > 0.25) {
    text += "Clients' buffers take over a quarter of maxmemory: maxmemory-clients bounds them.\n";
  }
  if (text.empty()) text = "Nothing stands out.\n";
  call.Reply().Verbatim("txt", text);
}

void MemoryMallocStats(Call& call) {
  const std::string report = AllocatorReport();
  call.Reply().Verbatim("txt",
                        report.empty() ? "Stats not supported for the current allocator" : report);
}

void MemoryPurge(Call& call) {
  PurgeAllocator();
  call.Reply().Ok();
}

void MemoryStats(Call& call) {
  const Server& server = call.server();
  const ProcessMemory memory = MeasureMemory(server.options.engine == EngineKind::kMemory);
  const EngineStats engine = server.engine->stats();
  const std::pair<std::string_view, uint64_t> counts[] = {
      {"peak.allocated", std::max(memory.peak_resident, memory.allocated)},
      {"total.allocated", memory.allocated},
      {"startup.allocated", server.startup_bytes},
      {"replication.backlog", 0},
      {"clients.slaves", 0},
      {"clients.normal", server.ClientBytes()},
      {"cluster.links", server.LinkBytes()},
      {"aof.buffer", 0},
      {"lua.caches", 0},
      {"functions.caches", 0},
      {"overhead.total", memory.allocated - std::min(memory.allocated, engine.memory_bytes)},
      {"keys.count", engine.records},
      {"keys.bytes-per-key", engine.records == 0 ? 0 : engine.memory_bytes / engine.records},
      {"dataset.bytes", engine.memory_bytes},
      {"allocator.allocated", memory.allocated},
      {"allocator.active", memory.active},
      {"allocator.resident", memory.mapped_resident},
      // These may be negative.
      {"allocator-fragmentation.bytes", memory.active - memory.allocated},
      {"allocator-rss.bytes", memory.mapped_resident - memory.active},
      {"rss-overhead.bytes", memory.resident - memory.mapped_resident},
      {"fragmentation.bytes", memory.resident - memory.allocated},
  };
  const std::pair<std::string_view, double> shares[] = {
      {"dataset.percentage", 100 * Share(engine.memory_bytes, memory.allocated)},
      {"peak.percentage", 100 * Share(memory.allocated, memory.peak_resident)},
      {"allocator-fragmentation.ratio", Share(memory.active, memory.allocated)},
      {"allocator-rss.ratio", Share(memory.mapped_resident, memory.active)},
      {"rss-overhead.ratio", Share(memory.resident, memory.mapped_resident)},
      {"fragmentation", Share(memory.resident, memory.allocated)},
  };
  ReplyWriter reply = call.Reply();
  reply.Map(std::size(counts) + std::size(shares));
  for (const auto& [name, value] : counts) {
    reply.Bulk(name);
    reply.Integer(static_cast<int64_t>(value));
  }
  for (const auto& [name, value] : shares) {
    reply.Bulk(name);
    reply.Double(value);
  }
}

constexpr CommandRow kMemoryTable[] = {
    {"memory|doctor", 2, 0, kNoKeys, MemoryDoctor, "4.0.0",
     "Reports problems with this process's memory.", "", "the text differs from Redis's"},
    {"memory|malloc-stats", 2, 0, kNoKeys, MemoryMallocStats, "4.0.0",
     "The allocator's own report."},
    {"memory|purge", 2, 0, kNoKeys, MemoryPurge, "4.0.0", "Gives unused pages back to the kernel."},
    {"memory|stats", 2, 0, kNoKeys, MemoryStats, "4.0.0", "Lists the memory in use, by purpose.",
     "", "without `db.N`; scripts count as keys, so their caches show 0"},
    kMemoryUsage,
};

constexpr CommandRow kMemoryCommands[] = {
    {"memory", -2, 0, kNoKeys, nullptr, "4.0.0", "Shows the use of memory.", "", "", kMemoryTable},
};

}  // namespace

CommandFamily MemoryCommands() { return {"server", kMemoryCommands}; }

}  // namespace cartwheel
