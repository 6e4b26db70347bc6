// RunPool, of server/execution/run_in_flight.h.
#include <memory>
#include <string_view>
#include <utility>

#include "io/time/clocks.h"
#include "server/execution/run_in_flight.h"
#include "server/execution/server.h"

namespace cartwheel {

RunInFlight* RunPool::Take() {
  if (free_.empty()) {
    const uint64_t id = (uint64_t{1} << kTagShift) + runs_.size() * kIdsOfRun;
    return runs_.emplace_back(std::make_unique<RunInFlight>(this, id)).get();
  }
  RunInFlight* const run = free_.back();
  free_.pop_back();
  return run;
}

void RunPool::Deliver(const Replies& replies) {
  const int64_t now_us = MonotonicUs();
  std::string_view bytes = replies.bytes;
  for (const Replies::Reply& reply : replies.list) {
    RunOf(reply.id).Deliver(reply, bytes.substr(0, reply.bytes), now_us);
    bytes.remove_prefix(reply.bytes);
  }
}

void RunPool::SendDueWaves() {
  // NOLINTNEXTLINE(modernize-loop-convert): a wave may make further ones due
  for (size_t i = 0; i < due_.size(); ++i) due_[i]->SendWave();
  due_.clear();
}

// A run's commands have several homes, which answer in different turns. Writing each part to the
// client would cost both sides a system call.
void RunPool::Watch(Server* server, RunInFlight* run) {
  constexpr int64_t kWaitUs = 10'000;
  watched_.push_back(run);
  if (watched_.size() > 1) return;
  server->timers.Add(server->now.mono_us + kWaitUs, [this] {
    for (RunInFlight* const watched : std::exchange(watched_, {})) watched->StopWaiting();
  });
}

}  // namespace cartwheel
