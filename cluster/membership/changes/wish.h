// Wish: a change of the cluster state that this node wants decided. The functions here say what
// each kind of wish does to a state, and how its client or joiner learns the result. They keep
// nothing.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string_view>
#include <vector>

#include "base/status.h"
#include "cluster/api/resolver_change.h"
#include "cluster/api/tool_note.h"
#include "cluster/membership/control_step.h"
#include "cluster/membership/own_ring.h"
#include "cluster/ring/site_changes.h"
#include "cluster/ring/state_changes.h"

namespace cartwheel {

// A ring's refusal of joiners during its first load. Other founders recognise this text.
inline constexpr std::string_view kFounderLoads = "its founder is still loading Redis's data";

struct Wish {
  enum class Kind {
    kJoin,
    kUpdate,
    kFlush,
    kLeave,
    kRemove,
    kSettings,
    kPhase,
    kDepart,
    kLevel,
    kKey,
    kMove,
    kToolNote,
    kStrict,
    kLayout,
    kSites,
    kSiteStep,
    kResolver
  } kind;
  uint64_t serial = 0;  // Decider numbers the wishes
  int64_t deadline_us = INT64_MAX;
  std::optional<uint64_t> client_op_id = {};     // the operation that waits for it
  Member member = {};                            // kJoin: the joiner; kUpdate: this node
  NodeId replaces = 0;                           // kJoin
  Release release = {};                          // kJoin
  std::string site = std::string(kDefaultSite);  // kJoin
  uint32_t db = 0;                               // kFlush, kStrict
  StrictMode mode = StrictMode::kOff;            // kStrict
  std::vector<NodeId> nodes = {};                // kRemove
  QuorumSettings settings = {};                  // kSettings
  uint64_t placement_version = 0;                // kPhase
  uint32_t level = 0;                            // kLevel
  // kLevel, kMove, kStrict, kLayout, kSiteStep and some kSites: the wish ends with this state.
  uint64_t state_hash = 0;
  ContextKey key = {};                       // kKey
  std::map<NodeId, Address> addresses = {};  // kMove
  ToolNote note = {};                        // kToolNote
  SitesOperation sites = {};                 // kSites
  SiteStep site_step = SiteStep::kVote;      // kSiteStep
  LayoutChange layout = {};                  // kLayout
  ResolverChange resolver = {};              // kResolver

  // Whether its client waits until the live members know of it.
  bool must_spread() const {
    return kind == Kind::kFlush || kind == Kind::kToolNote || kind == Kind::kResolver;
  }
};

// The next state, or why the ring refuses the wish. `flush_time` is a hybrid time, for kFlush.
Result<ClusterState> WithWish(const OwnRing& ring, const Wish& wish, uint64_t flush_time,
                              int64_t wall_ms);
Result<void> MayWish(const OwnRing& ring, const Wish& wish);
// Never true for a flush: the state does not show whose flush it holds.
bool HasComeTrue(const OwnRing& ring, const Wish& wish);

// These tell the wish's client or joiner that the wish is decided, or why the ring refuses it.
void GrantWish(ControlStep step, const OwnRing& ring, const Wish& wish);
void RefuseWish(ControlStep step, const Wish& wish, const Status& why);

}  // namespace cartwheel
