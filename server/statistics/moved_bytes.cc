#include "server/statistics/moved_bytes.h"

#include <algorithm>
#include <functional>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "base/sort.h"

namespace cartwheel {
namespace {

constexpr size_t kSampledPartitions = 32;  // besides those of whole databases
constexpr uint64_t kSampledRecords = 2048;
constexpr uint64_t kLeastSampledRecords = 64;  // of each sampled partition

struct HeldPartition {
  uint32_t number = 0;
  uint64_t keys = 0;
  bool has_whole_database = false;
  double bytes = 0;
};

// The partitions that matter most come first.
std::vector<HeldPartition> HeldPartitionsOf(const Server& server) {
  const Ring& ring = server.node->cluster().ring();
  std::vector<uint32_t> used;
  std::set<uint32_t> of_whole_databases;
  for (uint32_t db = 0; db < server.options.databases; ++db) {
    if (server.engine->CountKeys(db, 0, kSlotCount - 1).keys == 0) continue;
    used.push_back(db);
    const std::optional<uint16_t> slot = server.node->cluster().state().settings.keys.SlotOfAll(db);
    if (slot) of_whole_databases.insert(ring.PartitionOf(*slot));
  }
  std::vector<HeldPartition> held;
  for (uint32_t number = 0; number < ring.partition_count(); ++number) {
    const uint16_t first = ring.FirstSlot(number);
    if (!Contains(ring.Replicas(first), server.node->id())) continue;
    HeldPartition partition{number, 0, of_whole_databases.contains(number)};
    for (const uint32_t db : used) {
      partition.keys += server.engine->CountKeys(db, first, ring.LastSlot(number)).keys;
    }
    held.push_back(partition);
  }
  Sort(&held, std::greater(), [](const HeldPartition& partition) {
    return std::pair(partition.has_whole_database, partition.keys);
  });
  return held;
}

// Tombstones move too, so their bytes count for the keys beside them.
double SampleBytes(const Server& server, const HeldPartition& partition, uint64_t most_records) {
  const Ring& ring = server.node->cluster().ring();
  uint64_t records = 0;
  uint64_t keys = 0;
  uint64_t bytes = 0;
  const auto visit = [&](const Position&, ScannedRecord& met) {
    keys += met.LeafShare().has_value ? 1 : 0;
    bytes += met.ByteSize();
    return ++records < most_records;
  };
  const Result<void> scanned =
      server.engine->Scan({ring.FirstSlot(partition.number), 0, 0},
                          {ring.LastSlot(partition.number), UINT64_MAX, UINT64_MAX}, visit);
  if (scanned && records < most_records) return static_cast<double>(bytes);
  return static_cast<double>(bytes) * static_cast<double>(partition.keys) /
         static_cast<double>(std::max<uint64_t>(keys, 1));
}

// Sets the bytes of each partition. Returns their mean, without those of whole databases.
double WeighPartitions(const Server& server, std::vector<HeldPartition>* held) {
  const auto whole =
      static_cast<size_t>(std::ranges::count(*held, true, &HeldPartition::has_whole_database));
  double bytes = 0;
  double keys = 0;
  for (size_t index = 0; index < held->size(); ++index) {
    HeldPartition& partition = (*held)[index];
    if (index < whole) {
      partition.bytes =
          SampleBytes(server, partition, std::max(kSampledRecords / whole, kLeastSampledRecords));
      continue;
    }
    partition.bytes = index < whole + kSampledPartitions
                          ? SampleBytes(server, partition, kLeastSampledRecords)
                          : static_cast<double>(partition.keys) * bytes / std::max(keys, 1.0);
    bytes += partition.bytes;
    keys += static_cast<double>(partition.keys);
  }
  return bytes / static_cast<double>(std::max<size_t>(held->size() - whole, 1));
}

}  // namespace

MovedBytes EstimateMovedBytes(const Server& server, const Plan& plan) {
  const Node& node = *server.node;
  std::vector<HeldPartition> held = HeldPartitionsOf(server);
  const double mean = WeighPartitions(server, &held);
  MovedBytes moved{.unseen = plan.partitions_moved};
  uint64_t unseen_copies = plan.replicas_gained;
  for (const HeldPartition& partition : held) {
    const uint8_t copies = plan.gains[partition.number];
    if (copies == 0) continue;
    moved.unseen -= 1;
    unseen_copies -= copies;
    const auto bytes = static_cast<uint64_t>(partition.bytes * copies);
    moved.all += bytes;
    const auto replicas =
        node.cluster().ring().Replicas(node.cluster().ring().FirstSlot(partition.number));
    const auto first =
        std::ranges::find_if(replicas, [&](NodeId id) { return node.cluster().IsAlive(id); });
    if (first != replicas.end() && *first == node.id()) moved.own += bytes;
  }
  moved.all += static_cast<uint64_t>(mean * static_cast<double>(unseen_copies));
  return moved;
}

}  // namespace cartwheel
