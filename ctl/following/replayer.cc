#include "ctl/following/replayer.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "base/text.h"
#include "ctl/frame/stop.h"

namespace cartwheel::ctl {

Result<void> Replayer::Replay(std::vector<PlannedStep> steps, uint64_t doubt_until) {
  for (PlannedStep& step : steps) {
    if (Awaits(step)) Collect();
    if (MayRun(step, doubt_until)) Send(std::move(step));
  }
  while (!sent_.empty()) Collect();
  nodes_.clear();
  if (!trouble_.empty()) {
    if (auto back = job_.ring->Recover(std::exchange(trouble_, {})); !back) return back;
    job_.ring->Fence();
  }
  return mender_->Mend();
}

// Pushes leave in the order of their pops, so a move need not wait for an earlier one's push.
bool Replayer::Awaits(const PlannedStep& step) const {
  const auto is_awaiting = [this](const DbKey& key) { return awaiting_.contains(key); };
  return step.kind == PlannedStep::Kind::kMove ? is_awaiting(step.keys[0])
                                               : std::ranges::any_of(step.keys, is_awaiting);
}

// A step runs only if all its keys stand exactly before it. Otherwise all of them become stale, so
// that one fetch brings them to the same offset.
bool Replayer::MayRun(const PlannedStep& step, uint64_t doubt_until) {
  const auto is_ahead = [&](const DbKey& key) { return mender_->IsAhead(key, step.offset); };
  if (std::ranges::all_of(step.keys, is_ahead)) return false;
  const auto is_elsewhere = [&](const DbKey& key) {
    return is_ahead(key) || mender_->IsStale(key);
  };
  if (step.offset > doubt_until && step.kind != PlannedStep::Kind::kFetch &&
      std::ranges::none_of(step.keys, is_elsewhere)) {
    return true;
  }
  for (const DbKey& key : step.keys) {
    step.offset <= doubt_until ? mender_->MarkDoubted(key) : mender_->MarkStale(key);
  }
  return false;
}

// A cache may have evicted a key on which the step builds. An INCR would then begin at 0. So the
// step's keys are fetched whole, unless a TOUCH before it finds them. The same holds for a filter
// in any ring: the source's defaults shape a new one, and the copy may have left an old one out.
std::span<const DbKey> Replayer::KeysToProbe(const PlannedStep& step) const {
  const std::string& name = step.words[0];
  if (!job_.ring->evicts() && !name.starts_with("bf.")) return {};
  const bool keeps_ttl = name == "set" && EqualsIgnoreCase(step.words.back(), "KEEPTTL");
  const bool replaces = name == "set" || name == "del" || name == "restore";
  return replaces && !keeps_ttl ? std::span<const DbKey>() : step.keys;
}

void Replayer::Send(PlannedStep step) {
  const uint32_t db = step.keys[0].db;
  if (trouble_.empty() && !nodes_.contains(db)) {
    const auto node = job_.ring->In(job_.choice.Target(db));
    if (node) nodes_[db] = *node;
    if (!node) trouble_ = node.error().message;
  }
  if (!trouble_.empty()) {
    for (const DbKey& key : step.keys) mender_->MarkStale(key);
    return;
  }
  for (const DbKey& key : KeysToProbe(step)) nodes_[db]->Send({"TOUCH", key.name});
  SendCommand(step.words, nodes_[db]);
  if (step.kind == PlannedStep::Kind::kMove) awaiting_.insert(step.keys[1]);
  sent_.push_back(std::move(step));
}

// Takes all outstanding replies, and then sends the pushes.
void Replayer::Collect() {
  const int64_t start_ms = SteadyMs();
  std::vector<PlannedStep> pushes;
  for (const PlannedStep& step : sent_) {
    Connection* const node = nodes_[step.keys[0].db];
    for (const DbKey& key : KeysToProbe(step)) {
      if (node->Receive().value_or(Reply()).integer != 1) mender_->MarkStale(key);
    }
    const auto reply = node->Receive();
    reply ? Judge(step, *reply, &pushes) : Doubt(step, reply.error().message);
  }
  // While a home returns, a program that has waited for long may be overtaken by later ones.
  if (!job_.ring->was_whole() && 3 * (SteadyMs() - start_ms) > job_.ring->replica_timeout_ms()) {
    for (const PlannedStep& step : sent_) {
      for (const DbKey& key : step.keys) mender_->MarkStale(key);
    }
  }
  sent_.clear();
  awaiting_.clear();
  for (PlannedStep& push : pushes) {
    if (!mender_->IsStale(push.keys[0])) Send(std::move(push));
  }
}

void Replayer::Judge(const PlannedStep& step, const Reply& reply,
                     std::vector<PlannedStep>* pushes) {
  if (IsRingFailure(reply)) return Doubt(step, reply.text);
  const Reply* const refusal = RefusalIn(reply);
  const ReplayEffect effect = refusal != nullptr ? ReplayEffect::kLost : step.effect.Judge(reply);
  // An earlier step of this pipeline may have failed, and this one has built on its key.
  const bool is_stale =
      std::ranges::any_of(step.keys, [this](const DbKey& key) { return mender_->IsStale(key); });
  if (refusal != nullptr) {
    WarnOnce(step, "the ring refuses", Shown(refusal->text));
  } else if (effect == ReplayEffect::kLost && !is_stale) {
    WarnOnce(step, "the ring does not apply", "it has no effect there");
  }
  if (effect != ReplayEffect::kApplied || is_stale) {
    for (const DbKey& key : step.keys) mender_->MarkStale(key);
  } else if (step.kind == PlannedStep::Kind::kMove) {
    const DbKey& key = step.keys[1];
    pushes->push_back(
        {PlannedStep::Kind::kRun, step.offset, {key}, {step.push, key.name, reply.text}});
  }
}

void Replayer::WarnOnce(const PlannedStep& step, std::string_view what, std::string_view why) {
  const std::string name = UpperCase(step.words[0]);
  if (!warned_.insert(fmt::format("{} {}", what, name)).second) return;
  job_.console->Warn(fmt::format("{} {} at offset {} ({}), so such keys are fetched whole", what,
                                 name, step.offset, why));
}

void Replayer::Doubt(const PlannedStep& step, std::string_view why) {
  if (trouble_.empty()) trouble_ = why;
  for (const DbKey& key : step.keys) mender_->MarkDoubted(key);
}

}  // namespace cartwheel::ctl
