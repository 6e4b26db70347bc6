#include "server/loading/command_replay.h"

#include <fmt/format.h>

#include <utility>
#include <vector>

#include "base/text.h"

namespace cartwheel {
namespace {

constexpr size_t kMostReplayedAtOnce = 2048;
constexpr size_t kMostReplayedBytes = 4 << 20;

}  // namespace

Status ReplayFailure(std::string_view name, uint64_t offset, std::string_view why) {
  // A fresh base has only keys.
  const std::string text = fmt::format(
      "cannot run {}, which ends at offset {}: {}. Let Redis run BGREWRITEAOF, and take its new "
      "files",
      UpperCase(Shown(name)), offset, why);
  return {ErrorCode::kInvalid, WithoutControls(text)};
}

Result<void> CommandReplay::Run(StreamCommand command, const std::vector<std::string>& keys) {
  const uint64_t offset = command.offset;
  if (std::exchange(db_, command.db) != command.db) {
    if (auto sent = Send({"select", std::to_string(command.db)}, offset); !sent) return sent;
  }
  if (keys.empty()) return Send(command.words, offset);
  std::vector<PlannedStep> steps;
  const bool is_spread = !together_.Contains(command.db);
  PlanCommand(std::move(command), keys, is_spread, &steps);
  for (const PlannedStep& step : steps) {
    held_ = held_.With(step.holds);
    if (auto sent = Send(step.words, offset, step.effect); !sent) return sent;
    if (step.kind != PlannedStep::Kind::kMove) continue;
    const auto popped = Collect(0);
    if (!popped) return std::unexpected(popped.error());
    if (auto sent = Send({step.push, step.keys[1].name, popped->text}, offset); !sent) return sent;
  }
  return {};
}

Result<void> CommandReplay::Send(const OwnedCommand& words, uint64_t offset, EffectCheck effect) {
  if (sent_.size() >= kMostReplayedAtOnce || sent_bytes_ >= kMostReplayedBytes) {
    sent_bytes_ = 0;
    // The other half keeps the node busy while the next commands are read.
    if (auto taken = Collect(sent_.size() / 2); !taken) return std::unexpected(taken.error());
  }
  client_->Send(words);
  sent_.push_back({words[0], offset, effect});
  for (const std::string& word : words) sent_bytes_ += word.size();
  return {};
}

Result<Reply> CommandReplay::Collect(size_t left) {
  Result<Reply> reply = Reply();
  for (; sent_.size() > left; sent_.pop_front()) {
    reply = client_->Receive();
    if (!reply) break;
    const Sent& sent = sent_.front();
    if (const Reply* const refusal = RefusalIn(*reply)) {
      return std::unexpected(ReplayFailure(sent.name, sent.offset, refusal->text));
    }
    const ReplayEffect effect = sent.effect.Judge(*reply);
    if (effect == ReplayEffect::kLost) {
      return std::unexpected(ReplayFailure(sent.name, sent.offset,
                                           "it has no effect here, so its write would be lost"));
    }
    if (effect == ReplayEffect::kIdle && first_idle_.empty()) {
      first_idle_ = fmt::format("{}, which ends at offset {}", UpperCase(sent.name), sent.offset);
    }
  }
  return reply;
}

}  // namespace cartwheel
