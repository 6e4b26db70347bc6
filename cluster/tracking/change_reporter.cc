#include "cluster/tracking/change_reporter.h"

namespace cartwheel {
namespace {

constexpr size_t kReportBytes = 64 << 10;

}  // namespace

void ChangeReporter::OnRequest(const NodeStep& step, NodeId from) {
  const auto [place, is_new] = followers_.try_emplace(from);
  Follower& follower = place->second;
  // The follower must see a gap after a restart of this node, or after the end of its lease.
  if (is_new) follower.number = context_->random.Next();
  follower.until_us = step.now.mono_us + kLeaseUs;
  step.Respond(from, ChangeReport{++follower.number, context_->epoch(), {}});
}

void ChangeReporter::Note(const NodeStep& step, const KeyChange& change) {
  if (followers_.empty()) return;
  AppendKeyChange(change, &changes_);
  if (changes_.size() >= kReportBytes) Flush(step);
}

void ChangeReporter::NoteAll(const NodeStep& step) {
  for (auto& [node, follower] : followers_) {
    follower.number += 2;
    step.Respond(node, ChangeReport{follower.number, reported_epoch_, {}});
  }
}

void ChangeReporter::Flush(const NodeStep& step) {
  if (followers_.empty()) return;
  std::erase_if(followers_,
                [&](const auto& entry) { return entry.second.until_us <= step.now.mono_us; });
  if (changes_.empty() && reported_epoch_ == context_->epoch()) return;
  reported_epoch_ = context_->epoch();
  for (auto& [node, follower] : followers_) {
    step.Respond(node, ChangeReport{++follower.number, reported_epoch_, changes_});
  }
  changes_.clear();
}

}  // namespace cartwheel
