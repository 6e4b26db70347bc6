// TreeCoding: the fields of TreeRequest, TreeResponse and FetchRequest
// (cluster/messages/messages.h), and their types. Readers return nullopt for malformed bytes.
//   entries   := { step:varint sum:fixed64 }            ascending by index
//   groups    := { step:varint below:bytes }            ascending by index
//   step      := index - previous index - 1
//   below     := { sum:fixed64 }                        of all children, in order
//              | { sum:2 bytes }                        the same, brief: their lower 16 bits
//              | { high:fixed64 low:fixed64 hash:fixed64 }   of a bucket's versions, in order
//   positions := { slot:be16 high:be64 low:be64 }
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "storage/bucket.h"
#include "storage/position.h"

namespace cartwheel {

// The levels of the tree that two replicas compare (cluster/repair/merkle_tree.h). The last three
// concern buckets (storage/bucket.h). kBucket asks for their children's sums, and kLeaf for their
// versions. kMissed asks for the objects that the asker missed (cluster/repair/missed_writes.h).
enum class TreeLevel : uint8_t {
  kRoot = 0,
  kPartition = 1,
  kSlot = 2,
  kBucket = 3,
  kLeaf = 4,
  kMissed = 5
};

struct TreeEntry {
  uint64_t index = 0;
  uint64_t sum = 0;
};
struct TreeGroup {
  uint64_t index = 0;
  std::string_view below;
};
// A key's version, by VersionHash.
struct VersionAt {
  Position position;
  uint64_t hash = 0;
};

// `*next` must be 0 before the first entry or group.
void PutTreeEntry(const TreeEntry& entry, uint64_t* next, std::string* entries);
std::optional<std::vector<TreeEntry>> ReadTreeEntries(std::string_view entries);

void PutTreeGroup(uint64_t index, std::string_view below, uint64_t* next, std::string* groups);
std::optional<std::vector<TreeGroup>> ReadTreeGroups(std::string_view groups);
inline uint64_t Abridge(uint64_t sum, bool brief) { return brief ? sum & 0xffff : sum; }
void PutSum(uint64_t sum, bool brief, std::string* below);
// Fails unless there are exactly `count` sums.
std::optional<std::vector<uint64_t>> ReadSums(std::string_view below, size_t count, bool brief);
void PutLeafVersion(const VersionAt& version, std::string* below);
// Fails unless all versions lie in this bucket, in order.
std::optional<std::vector<VersionAt>> ReadLeafVersions(const Bucket& leaf, std::string_view below);

void PutPosition(const Position& position, std::string* positions);
std::optional<std::vector<Position>> ReadPositions(std::string_view positions);

}  // namespace cartwheel
