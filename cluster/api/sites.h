// What the core's callers know of sites (docs/sites.md).
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace cartwheel {

inline constexpr size_t kMostSites = 8;
inline constexpr std::string_view kDefaultSite = "default";
// In the place of a site's name: a database has no home site.
inline constexpr std::string_view kAnySite = "any";

inline constexpr std::string_view kSitesForbidEviction =
    "a ring of several sites cannot evict keys: use `maxmemory-policy noeviction`, or a cache of "
    "its "
    "own in each data centre";

// Whether a site may have that name.
bool IsSiteName(std::string_view name);

// NoQuorum::which, if too few sites have confirmed a write that its own site has stored.
inline constexpr char kOfSites = 'S';
// The same, if too few answer. The operation has not taken effect.
inline constexpr char kOfReachedSites = 'T';
// The same, if the database's home site is silent or moves. The operation has not taken effect.
inline constexpr char kOfHomeSite = 'H';

// DYN.SITES with a change. It answers Done, NoQuorum or a Status.
struct SitesOperation {
  enum class Change : uint8_t { kRename, kHome, kAway, kRemove, kCopies };

  Change change = Change::kRename;
  std::string site = {};
  std::string new_name = {};  // kRename
  uint32_t db = 0;            // kHome
  bool force = false;
  uint8_t copies = 0;  // kCopies
  // kHome: the site may keep fewer copies than N. Unlike `force`, this gives up no writes.
  bool accepts_small_site = false;
};

// A site, as one node sees it.
struct SiteReport {
  enum class State : uint8_t { kJoining, kNormal, kSilent, kAway, kLeaving, kEmptied };

  std::string name;
  State state = State::kNormal;
  bool is_own = false;
  uint32_t nodes = 0;
  int64_t round_trip_us = 0;
  uint64_t waiting_bytes = 0;  // in this node's queue
  // That site has all writes of this node's site that are older.
  int64_t lag_ms = 0;
  // This node's site has all writes of that site that are older.
  int64_t behind_ms = 0;
  std::vector<uint32_t> databases = {};  // whose home site it is
};
std::string_view NameOf(SiteReport::State state);

}  // namespace cartwheel
