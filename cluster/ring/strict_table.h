// StrictTable: the part of the cluster state that names the strict databases.
// cluster/ring/strict_changes.h changes it.
//
//   table := count { db:varint mode:varint life:fixed64 flushed:varint forced_ms:varint }
#pragma once

#include <cstdint>
#include <map>
#include <string>

#include "base/coding.h"

namespace cartwheel {

// ON goes from kOff over kHeld to kOn. OFF goes from kOn over kDraining and kHeld to kOff.
enum class StrictMode : uint8_t {
  kOff,   // the table has no entry
  kHeld,  // Dynamo's rules hold, and new commands wait
  kOn,
  kDraining,  // the strict rules hold, and new commands wait
};

struct StrictEntry {
  StrictMode mode = StrictMode::kOn;
  uint64_t life = 0;      // differs each time that the database becomes strict
  uint64_t flushed = 0;   // the database's flush time at that moment
  int64_t forced_ms = 0;  // when an operator last accepted a loss

  bool operator==(const StrictEntry&) const = default;
};

using StrictTable = std::map<uint32_t, StrictEntry>;

void EncodeStrictTable(const StrictTable& table, std::string* out);
bool DecodeStrictTable(Reader* in, StrictTable* table);

}  // namespace cartwheel
