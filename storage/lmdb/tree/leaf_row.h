// LeafRow: the tree's summary of one slot, which a start reads whole. It has the sums of version
// hashes by bucket, and the number of records. For each database it counts the keys with a value.
// Some slots also have the sums of fine leaves (storage/leaf_table.h).
//
//   leaves: slot:2 bytes big-endian -> row
//           slot:2 group:2 -> { sum:fixed64 } x 128    of fine leaves
//   row:    has_fine:byte { sum:fixed64 } x 16 records:varint { db:varint count:varint }*
#pragma once

#include <array>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>

#include "storage/leaf_table.h"
#include "storage/position.h"
#include "storage/record.h"

namespace cartwheel {

struct LeafRow {
  bool has_fine = false;
  std::array<uint64_t, kBucketsPerSlot> sums{};
  uint64_t records = 0;
  std::map<uint32_t, uint64_t> counts;  // by db

  // Replaces one record's share with another's. An empty head means "no record".
  void Replace(const Position& position, const RecordHead& before, const RecordHead& after);
};

// Three of these groups fit in a page.
inline constexpr uint32_t kFineGroup = 128;
using FineSums = std::array<uint64_t, kFineGroup>;

// A checkpoint's work on the leaves, besides adding the changes of its entries.
struct LeafChanges {
  // The checkpoint recomputes these leaves' sums from their records (StorageEngine::Recount).
  std::set<Position> recounted;
  std::set<uint16_t> fine_slots;  // slots that must have fine leaves
};

std::string EncodeRow(const LeafRow& row);
std::string EncodeFineSums(const FineSums& sums);
// False when the bytes are not a row.
bool DecodeRow(std::string_view bytes, LeafRow* row);
bool DecodeFineSums(std::string_view bytes, FineSums* sums);

}  // namespace cartwheel
