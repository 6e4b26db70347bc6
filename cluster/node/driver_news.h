// DriverNews: what a driver tells its node between steps (Node::Tell). News has no effects at once.
#pragma once

#include <cstdint>
#include <functional>
#include <variant>

#include "base/clock.h"
#include "cluster/api/health.h"
#include "cluster/api/types.h"

namespace cartwheel {

// The driver has looked up a name among the seeds.
struct LookedUp {
  Now now;
  SeedLookUp seed;
};
// The address refuses connections.
struct DialRefused {
  Now now;
  Address address;
};
// A command on the database has got -NOQUORUM.
struct QuorumMissed {
  uint32_t db = 0;
};
// Whether Effects::changed tells of the keys that change in the ring.
struct Following {
  bool is_on = false;
};
// While this is on, a ring of one admits no member, and never joins another ring.
struct Loads {
  bool is_on = false;
};
// DEBUG SET-ACTIVE-EXPIRE: whether expired values are emptied in the background.
struct ActiveExpiry {
  bool is_on = false;
};
// For a driver that may write answers after their turn. The function returns the time of the oldest
// turn that still has some, or INT64_MAX. Peers keep a pop until its answer has left.
struct UnsentSince {
  std::function<int64_t()> mono_us;
};

using DriverNews = std::variant<LookedUp, DialRefused, QuorumMissed, Usage, Notices, Following,
                                Loads, ActiveExpiry, UnsentSince>;

}  // namespace cartwheel
