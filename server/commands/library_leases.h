// A node runs the functions of its catalog under a lease (server/scripts/function_catalog.h). So a
// change of the libraries may reply only when no other node has a lease from before it.
#pragma once

#include <cstdint>
#include <variant>

#include "base/feature.h"
#include "server/execution/command.h"
#include "server/scripts/function_catalog.h"

namespace cartwheel {

// Calls `then` at the time in the call's counter.
template <Joined then>
void OutlastLibraryLeases(Call& call) {
  const int64_t left_us = call.counter - call.now().mono_us;
  left_us > 0 ? call.Later(left_us, then) : then(call);
}

// Calls `then` when no node can use a catalog from before `stored_us` any more. It asks the peers
// to end their leases. If one is silent or of another site, it waits until the leases are over.
template <Joined then>
void AfterLibraryLeases(Call& call, int64_t stored_us) {
  const ClusterState& ring = call.server().node->cluster().whole_state();
  // The margin is for clocks of different speeds, and for the replicas beyond W.
  call.counter = stored_us + FunctionCatalog::kLeaseUs + FunctionCatalog::kLeaseUs / 4;
  if (ring.members.size() == 1 || call.counter <= call.now().mono_us) return then(call);
  if (!ring.Has(Feature::kEndedLeases) || ring.has_several_sites())
    return OutlastLibraryLeases<then>(call);
  call.Start(ScriptsOperation{.libraries_changed = true}, [](Call& asked, Answer& answer) {
    const auto* const ended = std::get_if<ScriptsAnswer>(&answer.result);
    const size_t members = asked.server().node->cluster().whole_state().members.size();
    ended != nullptr && ended->peers + 1 == members ? then(asked)
                                                    : OutlastLibraryLeases<then>(asked);
  });
}

}  // namespace cartwheel
