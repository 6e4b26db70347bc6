#include "server/process/stop_request.h"

#include "server/statistics/readings.h"

namespace cartwheel {
namespace {

constexpr int64_t kStopRequestHoldsUs = 10'000'000;

}  // namespace

std::string StopRequest::Ask() {
  repeated_us_ = server_.now.mono_us;
  if (server_.node->status().notices().stop_asked_ms == 0) {
    Announce(static_cast<uint64_t>(server_.now.wall_ms));
  }
  const Health health = HealthOf(server_);
  // In these two cases, the supervisor would wait for ever.
  return health.is_never_safe || health.stops_with_all ? "" : health.why_not_safe;
}

void StopRequest::DropIfLapsed() {
  if (server_.now.mono_us - repeated_us_ > kStopRequestHoldsUs && !server_.stops) Announce(0);
}

void StopRequest::Announce(uint64_t asked_ms) {
  Notices notices = server_.node->status().notices();
  notices.stop_asked_ms = asked_ms;
  server_.node->Tell(notices);
}

}  // namespace cartwheel
