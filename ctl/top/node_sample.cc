#include "ctl/top/node_sample.h"

#include <fmt/format.h>

#include <utility>

#include "ctl/frame/info.h"
#include "ctl/frame/stop.h"

namespace cartwheel::ctl {
namespace {

// A slow node can delay the last sample of the others.
constexpr uint32_t kSpareTrackingSeconds = 5;

// Sends the commands of one sample, and notes the refusals.
class Sampler {
 public:
  explicit Sampler(Connection* node) : node_(node) {}

  NodeSample& sample() { return sample_; }

  // Returns the reply, also an error. After a failure of the connection, it returns null.
  Reply Send(Words command) {
    node_->Send(command);
    Result<Reply> reply = node_->Receive();
    if (!reply) failure_ = reply.error();
    return std::move(reply).value_or(Reply());
  }

  Reply Ask(std::string_view name, Words command) {
    Reply reply = Send(command);
    if (!reply.is_error()) return reply;
    NoteRefusal(name, reply.text);
    return {};
  }

  void NoteRefusal(std::string_view name, const std::string& error) {
    sample_.gaps.push_back(error.starts_with("NOPERM")
                               ? fmt::format("this user may not run {}", name)
                           : error.starts_with("ERR unknown command")
                               ? fmt::format("no {}: the node hides it (rename-command)", name)
                               : fmt::format("{} fails: {}", name, error));
  }

  void AskInfo() {
    sample_.info = Ask("INFO", {"INFO", "stats", "commandstats"});
    sample_.taken_ms = SteadyMs();
  }

  void AskClients() { sample_.clients = Ask("CLIENT LIST", {"CLIENT", "LIST"}); }

  // Returns false if the node refuses.
  bool AskHotKeys() {
    const size_t gaps = sample_.gaps.size();
    Reply reply = Ask("HOTKEYS GET", {"HOTKEYS", "GET"});
    sample_.hot_keys = reply.elements.empty() ? Reply() : std::move(reply.elements.front());
    return sample_.gaps.size() == gaps;
  }

  void StartTracking(uint32_t seconds) {
    const std::string duration = std::to_string(seconds + kSpareTrackingSeconds);
    const Reply reply = Send(
        {"HOTKEYS", "START", "METRICS", "2", "CPU", "NET", "COUNT", "64", "DURATION", duration});
    AskHotKeys();
    if (!reply.is_error()) {
      sample_.own_tracking = sample_.tracking_start_ms();
    } else if (!sample_.is_tracking()) {  // otherwise somebody else was quicker
      NoteRefusal("HOTKEYS START", reply.text);
    }
  }

  Result<NodeSample> Finish() {
    if (failure_) return std::unexpected(*failure_);
    return std::move(sample_);
  }

 private:
  Connection* node_;
  NodeSample sample_;
  std::optional<Status> failure_;
};

}  // namespace

bool NodeSample::is_tracking() const { return ValueOf(hot_keys, "tracking-active").integer != 0; }

int64_t NodeSample::tracking_start_ms() const {
  return ValueOf(hot_keys, "collection-start-time-unix-ms").integer;
}

// INFO comes last here and first in the last sample, so that it counts few of our own commands.
Result<NodeSample> TakeFirstSample(const Endpoint& node, uint32_t seconds) {
  return Connection::Open(node, kSampleTimeoutMs).and_then([seconds](const auto& connection) {
    Sampler sampler(connection.get());
    if (sampler.AskHotKeys() && !sampler.sample().is_tracking()) sampler.StartTracking(seconds);
    sampler.AskClients();
    sampler.AskInfo();
    return sampler.Finish();
  });
}

Result<NodeSample> TakeLastSample(const Endpoint& node, const NodeSample& first) {
  return Connection::Open(node, kSampleTimeoutMs).and_then([&first](const auto& connection) {
    Sampler sampler(connection.get());
    NodeSample& sample = sampler.sample();
    sampler.AskInfo();
    sampler.AskClients();
    sampler.AskHotKeys();
    if (sample.is_tracking() && first.own_tracking == sample.tracking_start_ms()) {
      sampler.Ask("HOTKEYS STOP", {"HOTKEYS", "STOP"});
    }
    sample.slow_log = sampler.Ask("SLOWLOG GET", {"SLOWLOG", "GET", "10"});
    return sampler.Finish();
  });
}

}  // namespace cartwheel::ctl
