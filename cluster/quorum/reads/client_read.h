// ClientRead is what Reads must know of a read to choose its way. A ReadOperation and a command of
// a run both become one. It does not own its key.
#pragma once

#include <cstdint>

#include "cluster/api/client_op.h"
#include "cluster/replica/versions.h"

namespace cartwheel {

// The fields without a comment are those of ReadOperation.
struct ClientRead {
  KeyRef key;
  uint8_t r = 0;
  ReplyBound bound = {};
  bool explain = false;
  bool peeks = false;
  bool shows_uses = false;  // the client may see the key's uses, which several replicas know
  bool may_wait = true;     // under a lease, for the open quorum reads of its key
};

}  // namespace cartwheel
