// ClusterState: the small value that all members agree on. Operators' commands and the phases of a
// motion change it, but outages never do. The register decides each change
// (cluster/membership/register.h). The changes are pure functions (cluster/ring/state_changes.h).
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "base/coding.h"
#include "base/feature.h"
#include "base/status.h"
#include "cluster/api/sites.h"
#include "cluster/api/types.h"
#include "cluster/ring/imports.h"
#include "cluster/ring/layouts.h"
#include "cluster/ring/placement.h"
#include "cluster/ring/resolvers.h"
#include "cluster/ring/strict_table.h"
#include "storage/context_token.h"
#include "storage/object.h"
#include "storage/position.h"

namespace cartwheel {

// A joining member is not in the serving placement yet. A leaving member gets no seat in the
// target, and departs when it holds nothing.
enum class MemberStatus : uint8_t { kJoining = 0, kNormal = 1, kLeaving = 2 };

struct Member {
  NodeId id = 0;
  std::string host;
  uint16_t port = 0;
  uint16_t bus_port = 0;
  std::string zone = "default";
  uint32_t weight_thousandths = 1000;
  MemberStatus status = MemberStatus::kNormal;
  uint8_t site = 0;  // Site::number

  bool operator==(const Member&) const = default;
};

inline constexpr uint8_t kMaxReplicas = 7;

struct ClusterSettings {
  uint8_t n = 3;
  uint8_t r = 2;
  uint8_t w = 2;
  uint32_t partitions = 256;
  PlacementStrategy placement = PlacementStrategy::kEqual;
  KeyPlacement keys = {Partitioner::kSlot, TogetherSet(1, 15)};
  uint32_t tokens = 64;  // with kTokens

  bool operator==(const ClusterSettings&) const = default;
};

struct Change {
  uint64_t epoch = 0;  // the epoch it made
  int64_t wall_ms = 0;
  NodeId proposer = 0;
  std::string what;

  bool operator==(const Change&) const = default;
};

// The phase of a ring in motion (docs/internals/ring.md).
enum class MotionPhase : uint8_t {
  kSettled = 0,
  kFetch = 1,   // writes go to both placements, reads to the serving one; gainers fetch
  kSwitch = 2,  // writes go to both placements, reads to the target
};

// A joining site serves no client yet. It has no vote, and neither has a site that is away.
enum class SiteStatus : uint8_t { kJoining = 0, kNormal = 1, kAway = 2, kLeaving = 3 };

// The part of a ring that stands in one data centre (cluster/ring/sites.h).
struct Site {
  uint8_t number = 0;  // below kMostSites
  std::string name;
  SiteStatus status = SiteStatus::kNormal;
  uint64_t since_epoch = 0;  // of its status
  Placement serving = {};
  Placement target = {};
  MotionPhase phase = MotionPhase::kSettled;
  uint8_t most_copies = kMaxReplicas;  // it keeps so many of each key, or N if that is lower

  const Placement& reading() const { return phase == MotionPhase::kSwitch ? target : serving; }
  bool votes() const { return status == SiteStatus::kNormal || status == SiteStatus::kLeaving; }
  bool operator==(const Site&) const = default;
};

// The site that runs all commands of a database.
struct HomeSite {
  uint8_t site = 0;
  bool is_closed = false;  // commands wait until that site has the writes of the others
  // The site that has run the database so far. It differs from `site` only while `is_closed`.
  // Its replicas elect a strict database's home, which goes on serving by majorities of both sites.
  uint8_t voting_site = site;

  bool operator==(const HomeSite&) const = default;
};

inline constexpr size_t kHistoryLength = 32;
inline constexpr size_t kMaxMembers = 1024;
inline constexpr size_t kMaxRemoved = 1024;
inline constexpr uint32_t kMaxWeightThousandths = 1'000'000;
inline constexpr uint32_t kMaxTokens = 1024;
inline constexpr uint32_t kMaxDbs = 65536;

struct ClusterState {
  uint64_t ring_id = 0;         // 0: no ring
  uint64_t parent_ring_id = 0;  // the ring from which FORCE made this one
  uint64_t epoch = 0;
  uint32_t level = kOldestLevel;  // base/feature.h; it never falls
  ContextKey context_key{};       // made with the ring, never shown
  // Each member has derived the key by itself, so the ring replaces it once.
  bool key_is_provisional = false;
  ClusterSettings settings;
  uint8_t lowest_w = 2;         // the lowest W that the ring ever had
  std::vector<Member> members;  // by id
  // May name nodes that were removed since it was decided.
  Placement serving;
  Placement target;  // in motion
  MotionPhase phase = MotionPhase::kSettled;
  uint64_t placement_version = 0;               // goes up with each change of the three above
  std::vector<NodeId> removed;                  // may not come back; the latest last
  std::map<uint32_t, uint64_t> flushed_before;  // db to hybrid time; kAllDbs for all
  std::vector<Change> history;                  // newest first, at most kHistoryLength
  std::vector<Import> imports;
  int64_t backup_ms = 0;  // of a recent backup (cluster/shared/tool_watch.h); 0: none
  StrictTable strict;
  Layouts layouts;
  Resolvers resolvers;
  // 0: off. Nothing: the ring has never had leases.
  std::optional<uint8_t> read_lease_ms;
  std::vector<Site> sites;                  // by number
  std::map<uint32_t, HomeSite> home_sites;  // by database
  uint64_t away_epoch = 0;                  // if AWAY with FORCE has made this ring: that change
  uint8_t most_copies = kMaxReplicas;       // lower only in a site's view, which is never encoded

  ClusterState();
  ClusterState(const ClusterState&);
  ClusterState(ClusterState&&) noexcept;
  ClusterState& operator=(const ClusterState&);
  ClusterState& operator=(ClusterState&&) noexcept;
  ~ClusterState();

  // The N of the next placement. A view has the settings of the whole ring.
  uint8_t copies() const { return std::min(settings.n, most_copies); }
  bool Has(Feature feature) const { return cartwheel::Has(level, feature); }
  bool in_motion() const { return phase != MotionPhase::kSettled; }
  int64_t ReadLeaseUs() const { return int64_t{read_lease_ms.value_or(0)} * 1000; }
  // Whether a lease may run, perhaps one from an earlier state.
  bool HasHadReadLeases() const { return read_lease_ms.has_value(); }
  bool has_several_sites() const { return sites.size() > 1; }
  StrictMode StrictModeOf(uint32_t db) const {
    const auto found = strict.find(db);
    return found == strict.end() ? StrictMode::kOff : found->second.mode;
  }
  // Whether only batches may change the database.
  bool IsStrict(uint32_t db) const {
    return !strict.empty() && StrictModeOf(db) >= StrictMode::kOn;
  }
  // The placement that reads use.
  const Placement& reading() const { return phase == MotionPhase::kSwitch ? target : serving; }
  const Member* Find(NodeId id) const;
  const Member* FindByBus(const Address& bus) const;
  std::vector<NodeId> MemberIds() const;
  bool WasRemoved(NodeId id) const;
  // The hybrid time before which versions of the db are dead.
  uint64_t FlushedBefore(uint32_t db) const;
  View ViewOf(uint32_t db, int64_t wall_ms) const {
    const uint64_t flush = flushed_before.empty() ? 0 : FlushedBefore(db);
    if (imports.empty()) return {wall_ms, flush};
    const int64_t clock_ms = StandingClock(imports, db).value_or(wall_ms);
    return {clock_ms, flush, wall_ms - clock_ms};
  }
  bool operator==(const ClusterState&) const = default;
};

void EncodeMember(const Member& member, std::string* out);
Result<Member> DecodeMember(Reader* in);
// A state that decodes has kOldestLevel at least, and is sound (cluster/ring/state_rules.h).
void EncodeState(const ClusterState& state, std::string* out);
Result<ClusterState> DecodeState(std::string_view bytes);
// Reads only the level. Returns 0 for no bytes. Any later release keeps the level in this place.
uint32_t LevelOfState(std::string_view bytes);

}  // namespace cartwheel
