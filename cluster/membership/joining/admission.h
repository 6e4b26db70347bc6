// Admission: whether a node and a ring fit together. A member answers a joiner with these
// functions, and the joiner checks the ring's settings. They keep nothing.
#pragma once

#include <optional>
#include <string>

#include "cluster/membership/changes/wish.h"
#include "cluster/membership/control_step.h"
#include "cluster/membership/own_ring.h"
#include "cluster/ring/node_options.h"

namespace cartwheel {

// Why our ring would not take the probe's sender. Empty if it would, or has taken it already.
std::string WhyNotAdmitted(const OwnRing& ring, NodeId from, const SeedProbe& probe);

// Returns the wish to take the request's sender into our ring. If there is nothing to decide,
// answers the request instead.
std::optional<Wish> AdmitJoiner(ControlStep step, const OwnRing& ring, NodeId from,
                                const JoinRequest& request);

// Names an option of this node that a ring's settings contradict. Empty if there is none.
std::string SettingsConflict(const NodeOptions& options, const SeedAnswer& ring);

}  // namespace cartwheel
