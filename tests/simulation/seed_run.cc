#include "tests/simulation/seed_run.h"

#include <fmt/format.h>

#include <utility>

#include "tests/times.h"

namespace cartwheel::sim {

WorldOptions WorldOptionsOf(const SimulationOptions& options) {
  WorldOptions world;
  world.settings.partitions = 16;
  world.mutant = options.mutant;
  world.read_lease_ms = options.read_lease_ms;
  if (options.runs) world.runs_in_four = RunsInFour(options.seed);
  return world;
}

SimulationResult SeedRun::Play() {
  played_->set_on_probe(options_.on_probe);
  if (options_.trace) {
    played_->set_trace([this](const std::string& line) {
      options_.trace(
          fmt::format("{:12.3f} {}", static_cast<double>(played_->now_us()) / kMs, line));
    });
  }
  const Checker::Counts counts = PlayPhases();
  Finding failure = played_->broken();
  if (!failure) failure = failure_ ? failure_ : FailureOfClients();
  return {.failure = std::move(failure),
          .trace_hash = played_->trace_hash(),
          .simulated_us = played_->now_us(),
          .events = played_->events(),
          .hits = played_->hits(),
          .counts = counts};
}

void SeedRun::Fail(std::string why) {
  if (!IsWell()) return;
  played_->Trace("FAILED: " + why);
  failure_ = std::move(why);
}

void SeedRun::FailIf(Finding finding) {
  if (finding) Fail(std::move(*finding));
}

void SeedRun::StartNodes(int site) {
  for (int i = 0; i < played_->founders(); ++i) played_->Start(site * played_->founders() + i);
}

void SeedRun::Repeat(int64_t us, Turn turn, absl::FunctionRef<bool()> is_done) {
  const int64_t end_us = played_->now_us() + us;
  while (IsWell() && !is_done() && played_->now_us() < end_us) turn();
}

void SeedRun::Repeat(int64_t us, Turn turn) {
  Repeat(us, turn, [] { return false; });
}

void SeedRun::ActFor(int64_t us, Turn act, std::optional<int64_t> longest_pause_us) {
  Repeat(us, [&] {
    act();
    Pass(1 + Within(longest_pause_us.value_or(2 * kSecond / options_.ops_per_second)));
  });
}

Finding SeedRun::Await(int64_t patience_us, Obstacle obstacle, Turn turn) {
  Finding found;
  Repeat(patience_us, turn, [&] {
    found = obstacle();
    return !found || !IsWell();
  });
  return IsWell() ? found : std::nullopt;
}

Finding SeedRun::Await(int64_t patience_us, Obstacle obstacle, int64_t step_us) {
  return Await(patience_us, obstacle, [&] { Pass(step_us); });
}

void SeedRun::AwaitCalm(int64_t patience_us, Obstacle obstacle) {
  constexpr int64_t kStepUs = 5 * kSecond;
  if (IsWell()) Pass(kStepUs);
  FailIf(Await(patience_us - kStepUs + 1, obstacle, kStepUs));
}

void SeedRun::Send(int node, AnyOperation operation) {
  played_->Submit(node, {++counts_.operations, std::move(operation)});
}

std::optional<Answer> SeedRun::Ask(int node, AnyOperation operation, int64_t step_us) {
  const uint64_t id = next_id();
  const std::optional<Answer>& answer = awaited_[id];
  Send(node, std::move(operation));
  const auto is_answered = [&] { return answer.has_value(); };
  const auto wait = [&] { Pass(step_us); };
  Repeat(5 * kSecond, wait, is_answered);
  return awaited_.extract(id).mapped();
}

void SeedRun::OnAnswer(int /*node*/, const Answer& answer) {
  if (const auto found = awaited_.find(answer.id); found != awaited_.end()) found->second = answer;
}

}  // namespace cartwheel::sim
