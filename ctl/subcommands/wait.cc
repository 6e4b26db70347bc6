// cartwheelctl wait: returns when the node may be stopped, as /safe-to-stop judges it.
#include <fmt/format.h>

#include <string>

#include "ctl/frame/progress.h"
#include "ctl/frame/stop.h"
#include "ctl/members/ring_report.h"
#include "ctl/subcommands/table.h"

namespace cartwheel::ctl {
namespace {

constexpr int64_t kLookAtNodeMs = 200;
// A node that has just been started may not listen yet.
constexpr int64_t kStartingMs = 5000;

constexpr Argument kWaitArguments[] = {
    {"--timeout", "SECONDS", "give up after this long (default: never)"},
};

Result<void> WaitUntilSafe(const Invocation& invocation, Console* console) {
  const auto timeout_s = invocation.Number("--timeout");
  if (!timeout_s) return std::unexpected(timeout_s.error());
  const int64_t most_ms = 1000 * int64_t{timeout_s->value_or(UINT32_MAX)};
  const std::string name = invocation.ring.Name();
  StepBar bar(console);
  std::unique_ptr<Connection> node;
  for (int64_t heard_ms = 0; !StopRequested(); SleepMs(kLookAtNodeMs)) {
    const auto ring = RingReport::AskAgain(invocation.ring, &node);
    const bool is_late = bar.elapsed_ms() >= most_ms;
    if (!ring) {
      const bool may_start =
          ring.error().code == ErrorCode::kIo && bar.elapsed_ms() - heard_ms < kStartingMs;
      if (may_start && !is_late) continue;
      return std::unexpected(ring.error());
    }
    heard_ms = bar.elapsed_ms();
    const std::string& why = ValueOf(ring->health, "not-safe-to-stop").text;
    if (why.empty()) {
      console->result().Add("elapsed_ms", bar.elapsed_ms());
      console->Say(name + " may be stopped.");
      return {};
    }
    if (is_late || ValueOf(ring->health, "never-safe-to-stop").integer != 0) {
      return Error(ErrorCode::kInvalid, fmt::format("{} is not safe to stop: {}", name, why));
    }
    bar.Update(why);
  }
  return Interrupted();
}

}  // namespace

const Subcommand kWait = {"wait", "Wait until this node may be stopped", kWaitArguments,
                          WaitUntilSafe};

}  // namespace cartwheel::ctl
