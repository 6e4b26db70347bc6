// Parses the replies of DYN.GET, DYN.SIBLINGS and DYN.STATUS for the chaos checker.
#pragma once

#include <hiredis/hiredis.h>

#include <optional>
#include <string>
#include <vector>

#include "redis-tests/chaos/history.h"
#include "redis-tests/chaos/quorum_watch.h"

namespace cartwheel::chaos {

struct Versions {
  std::string token;
  CausalContext context;
  std::vector<std::string> values;
};

// These return nothing if the reply has another form, or if its token holds no context.
std::optional<Versions> ParseVersions(const redisReply& reply);
std::optional<std::vector<SeenSibling>> ParseSiblings(const redisReply& reply);
// Sets the counters of `poll`. Returns false if the reply lacks them.
bool ParseStatus(const redisReply& reply, StatusPoll* poll);

}  // namespace cartwheel::chaos
