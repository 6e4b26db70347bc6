// The nouns that everything in cluster/ shares.
#pragma once

#include <absl/container/inlined_vector.h>

#include <algorithm>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "storage/key.h"

namespace cartwheel {

// 64 random bits, drawn when the data directory is made. 0 names no node.
using NodeId = uint64_t;

// An engine keeps counts for each database.
inline constexpr uint32_t kScriptsDb = kSelectableDatabases;
inline constexpr uint32_t kLibrariesDb = kSelectableDatabases + 1;
inline constexpr std::string_view kLibrariesKey = "libraries";
inline constexpr uint32_t kAllDbs = UINT32_MAX;

// 40 hex digits, as Redis tools expect: the first 16 are the id itself, the rest a hash of it.
std::string FormatNodeId(NodeId id);
// Takes 16 or 40 hex digits. Returns 0 if they are no node id.
NodeId ParseNodeId(std::string_view text);

// An encoded message, as the fields of its RESP array.
using FrameFields = absl::InlinedVector<std::string_view, 6>;

struct Address {
  std::string host;
  uint16_t port = 0;

  auto operator<=>(const Address&) const = default;
};

std::string ToString(const Address& address);
// "host:port" or "[::1]:port".
std::optional<Address> ParseAddress(std::string_view text);

enum class Subscription : uint8_t { kChannel, kPattern, kShard };

// Whether the host is an IP address, and so needs no look-up.
bool IsNumericHost(std::string_view host);

// The addresses of a name among the seeds.
struct SeedLookUp {
  std::string name;
  std::vector<std::string> hosts;
  std::string failure = {};  // why there are none
};

// Whether the text is safe to print in a line of a log or a reply.
bool IsPrintable(std::string_view text);
// The same for one word of a line. It has no blanks, and is no longer than a host or a zone may be.
bool IsName(std::string_view text);

inline bool Contains(std::span<const NodeId> nodes, NodeId node) {
  return std::find(nodes.begin(), nodes.end(), node) != nodes.end();
}

// Whether a client could have named the key. Peers may send anything.
inline bool MayName(uint64_t db, std::string_view key) {
  return db < kMaxDatabases && key.size() <= kMaxKeyBytes;
}

// A replica has stored this version of the key.
struct KeyChange {
  Key key;
  uint64_t version = 0;  // VersionHash
};

// Names a client that waits for keys, by its coordinator and a number from that node.
struct TicketId {
  NodeId node = 0;
  uint64_t number = 0;  // 0: nobody waits

  auto operator<=>(const TicketId&) const = default;
};

enum class PlacementStrategy : uint8_t { kEqual = 0, kTokens = 1, kArcs = 2 };

// 0 or nullopt keeps the ring's current value.
struct QuorumSettings {
  uint8_t n = 0;
  uint8_t r = 0;
  uint8_t w = 0;
  std::optional<PlacementStrategy> placement = std::nullopt;
  std::optional<uint8_t> read_lease_ms = std::nullopt;  // 0: off

  bool operator==(const QuorumSettings&) const = default;
};

}  // namespace cartwheel
