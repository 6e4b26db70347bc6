#include "ctl/following/heartbeat.h"

#include <memory>
#include <utility>

#include "ctl/frame/stop.h"

namespace cartwheel::ctl {
namespace {

constexpr int64_t kBeatPeriodMs = 2000;
constexpr int64_t kBeatTimeoutMs = 3000;
constexpr int64_t kBeatTickMs = 20;

}  // namespace

Heartbeat::Heartbeat(Command beat, std::vector<Endpoint> nodes)
    : beat_(std::move(beat)),
      nodes_(std::move(nodes)),
      thread_([this](const std::stop_token& stop) { Beat(stop); }) {}

void Heartbeat::set_nodes(std::vector<Endpoint> nodes) {
  const std::lock_guard lock(mutex_);
  nodes_ = std::move(nodes);
}

Endpoint Heartbeat::NodeAfter(size_t failures) {
  const std::lock_guard lock(mutex_);
  return nodes_[failures % nodes_.size()];
}

void Heartbeat::Beat(const std::stop_token& stop) {
  std::unique_ptr<Connection> node;
  size_t failures = 0;
  for (int64_t due_ms = 0; !stop.stop_requested(); SleepMs(kBeatTickMs)) {
    if (SteadyMs() < due_ms) continue;
    due_ms = SteadyMs() + kBeatPeriodMs;
    if (node == nullptr) {
      node = Connection::Open(NodeAfter(failures), kBeatTimeoutMs).value_or(nullptr);
    }
    if (node != nullptr && node->Call(std::vector<std::string_view>(beat_.begin(), beat_.end()))) {
      continue;
    }
    node.reset();
    ++failures;
  }
}

}  // namespace cartwheel::ctl
