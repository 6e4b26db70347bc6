// Conversation: commands that this node sends to another Redis server as its client, for MIGRATE.
// Each reply is one line. Plain data: server/connections/conversations.h has the sockets.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "cluster/api/types.h"

namespace cartwheel {

struct Conversation {
  struct Batch {
    std::string bytes;
    size_t commands = 0;  // at least one
  };

  Address server;
  int64_t timeout_ms = 0;  // without any progress
  // A batch is sent only if all commands before it have succeeded.
  std::vector<Batch> batches;

  // --- the outcome ---
  std::vector<std::string> replies;  // as far as they came: "+OK", "-ERR ..."
  std::string failure;               // of the connection; empty: none
};

}  // namespace cartwheel
