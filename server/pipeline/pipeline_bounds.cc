// The part of Pipeline that makes commands wait for memory, or for a late checkpoint
// (docs/internals/server.md).
#include <algorithm>

#include "base/memory_budgets.h"
#include "server/pipeline/pipeline.h"

namespace cartwheel {

// If a hard limit is set, a client that does not read is closed at that limit, as in Redis.
size_t Pipeline::MostOutput() const {
  constexpr size_t kOfShortBudget = 64 << 10;
  if (server_->reads.IsShort()) return kOfShortBudget;
  const uint64_t hard_bytes = server_->options.output_limits.normal.hard_bytes;
  if (hard_bytes > 0) return hard_bytes;
  return std::min<uint64_t>(kMostOutputBytes, server_->reads.MostUnreadBytes() / 8);
}

bool Pipeline::Full() const {
  if (server_->NeedsAuth(session_) &&
      output_bytes() + session_.kept_bytes >= kMaxStrangerOutputBytes) {
    return true;
  }
  return calls_.size() >= kMaxCalls || calls_.bytes() >= kMostCallBytes || HasMostOutput() ||
         calls_.deferred().has_any();
}

void Pipeline::Bound(const Command& command, Call* call) {
  if (server_->node->cluster().state().strict.contains(session_.db)) calls_.Bind(call);
  const size_t keys = std::max<size_t>(KeysOf(command, words_).count, 1);
  call->Bound(calls_.deferred().BoundFor(keys, &call->place()));
}

void Pipeline::RepeatReads() {
  DeferredReads& reads = calls_.deferred();
  const bool is_heard = !is_gone_ && !unheard_;
  while (reads.has_any()) {
    if (is_heard && HasMostOutput()) return reads.StepAside();
    if (!calls_.RepeatReads(is_heard)) return;
    server_->deliver();
  }
}

void Pipeline::AwaitCheckpoint(const Command& command) {
  wants_room_ = false;
  waits_since_us_ = 0;
  if (server_->writers.are_refused && !is_gone_ && !server_->writers.waiting.contains(this)) {
    ++server_->counters.busy_refusals;
    return Reject(
        command,
        "BUSY a checkpoint is late, and the writes of clients that have left fill their queue");
  }
  server_->writers.waiting.insert(this);
  blocked_ = true;
}

}  // namespace cartwheel
