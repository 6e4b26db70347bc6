// Reads single keys and the libraries from a running server, and makes small RDB files of them. So
// they reach the ring on the same way as a snapshot. One thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <set>
#include <span>
#include <string>
#include <vector>

#include "base/status.h"
#include "ctl/copying/psync.h"
#include "ctl/frame/connection.h"

namespace cartwheel::ctl {

// All their values are in memory together.
inline constexpr size_t kKeysPerDump = 250;

struct DumpedKey {
  std::string name;
  std::string dump;           // empty if the key is missing
  int64_t expires_at_ms = 0;  // 0: never
  bool is_exact = true;       // before Redis 7.0, this machine's clock enters the deadline
  StreamPlace place;          // only from DumpKeysInPlace
};

// The keys are those of the connection's database. An error names the key.
Result<std::vector<DumpedKey>> DumpKeys(Connection* server, std::span<const std::string> names);
// Also tells exactly at which place of the server's stream each key had this value. All keys have
// the same place. In a cluster, that holds for the keys of a slot.
Result<std::vector<DumpedKey>> DumpKeysInPlace(Connection* server,
                                               std::span<const std::string> names, bool is_cluster);
// It leaves out the missing keys.
std::string RdbOfKeys(uint32_t db, std::span<const DumpedKey> keys);

// The code of each library. It is none if the server has no functions.
Result<std::set<std::string>> ListLibraries(Connection* server);
std::string RdbOfLibraries(const std::set<std::string>& libraries);

}  // namespace cartwheel::ctl
