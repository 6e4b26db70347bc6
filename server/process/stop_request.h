// StopRequest: a supervisor's word that it will stop this node as soon as the ring can spare it
// (docs/internals/health.md). It lapses unless the supervisor repeats it. It stops nothing itself.
// The loop's thread only.
#pragma once

#include <cstdint>
#include <string>

#include "server/execution/server.h"

namespace cartwheel {

class StopRequest {
 public:
  // The server outlives this, and has its node before the first call.
  explicit StopRequest(const Server* server) : server_(*server) {}

  // Makes or repeats the request. Returns why the supervisor must wait, or nothing.
  std::string Ask();
  // Call this a few times a second.
  void DropIfLapsed();

 private:
  void Announce(uint64_t asked_ms);

  const Server& server_;
  int64_t repeated_us_ = 0;
};

}  // namespace cartwheel
