// Key: a key of a client, with the database it is in. KeyName is a view of one.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

namespace cartwheel {

inline constexpr size_t kMaxKeyBytes = 64 << 10;

inline constexpr uint32_t kMaxDatabases = 65536;
// Clients can select all databases but the last two. In those two, the ring keeps its scripts and
// its libraries of functions. FLUSHALL spares them.
inline constexpr uint32_t kSelectableDatabases = kMaxDatabases - 2;

struct Key {
  uint32_t db = 0;
  std::string bytes;

  auto operator<=>(const Key&) const = default;
};

struct KeyName {
  uint32_t db = 0;
  std::string_view bytes;

  KeyName() = default;
  KeyName(uint32_t database, std::string_view name) : db(database), bytes(name) {}
  KeyName(const Key& key) : db(key.db), bytes(key.bytes) {}  // NOLINT: a view, as of a string

  Key Copy() const { return {db, std::string(bytes)}; }
  bool operator==(const KeyName&) const = default;
};

// Which keys a cache may evict. Each value includes the keys of the values before it.
enum class Evicts : uint8_t { kNothing, kExpiring, kAll };

// The values of OBJECT IDLETIME and OBJECT FREQ.
struct KeyUse {
  uint32_t idle_s = 0;
  uint8_t frequency = 0;
};

// How many keys hold a value, and how many of those have an expiry.
struct KeyCount {
  uint64_t keys = 0;
  uint64_t expiring = 0;
};

}  // namespace cartwheel
