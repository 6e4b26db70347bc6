#include "cluster/membership/standing.h"

#include "cluster/membership/control_messages.h"
#include "cluster/messages/messages.h"

namespace cartwheel {

bool MaySay(Standing standing, uint8_t type) {
  switch (type) {
    case Ping::kType:  // opens every connection: later requests on it are timed by its stamp
    // A node needs these to find a ring, and to join it.
    case SeedProbe::kType:
    case SeedAnswer::kType:
    case JoinRequest::kType:
    case JoinAnswer::kType:
    // With these a node learns that a ring has accepted it, or has gone on without it.
    case Digest::kType:
    case StatePush::kType: return true;
    // A former member must learn that it is no member any more. Strangers never see the state.
    case StateAsk::kType: return standing != Standing::kStranger;
    default: return standing == Standing::kMember;
  }
}

}  // namespace cartwheel
