#include "cluster/strict/home/publisher.h"

#include <algorithm>
#include <string>
#include <utility>

#include "base/memory_budgets.h"
#include "cluster/pubsub/ring_subscriptions.h"

namespace cartwheel::strict {

namespace {

bool FitBatch(const std::vector<ScriptMessage>& messages) {
  size_t bytes = 0;
  for (const auto& [sharded, channel, text] : messages) bytes += channel.size() + text.size();
  return bytes <= kMostPublishedBytes;
}

void SpreadMessages(const NodeStep& step, std::string_view messages, RingSubscriptions* audience) {
  Reader in(messages);
  for (uint64_t id = in.Fixed64(); !in.done(); id += id != 0 ? 1 : 0) {
    const bool sharded = in.Byte() != 0;
    const std::string_view channel = in.Bytes();
    const std::string_view text = in.Bytes();
    if (!in.ok()) return;
    audience->Spread(step, sharded, channel, text, id);
    audience->Deliver(step, sharded, channel, text, id);
  }
}

}  // namespace

std::string EncodeMessages(uint64_t first_id, const std::vector<ScriptMessage>& messages) {
  std::string bytes;
  PutFixed64(&bytes, first_id);
  for (const auto& [sharded, channel, text] : messages) {
    bytes.push_back(sharded ? 1 : 0);
    PutBytes(&bytes, channel);
    PutBytes(&bytes, text);
  }
  return bytes;
}

Publisher::Publisher(const Group* group, Copy* copy, const HomeBallot& ballot)
    : group_(group), copy_(copy), ballot_(ballot) {
  for (const Receipt& receipt : copy->ledger().receipts) {
    if (receipt.node != kMessageLane) continue;
    unsent_.push_back({NextSerial(), receipt.number, receipt.replies});
  }
  CODE_PROBE_IF(group_, "strict/new-home-inherits-messages", !unsent_.empty());
}

// Any batch settles. An idle database needs one for that, or a much later home would send old
// messages to nodes that have started since.
bool Publisher::MustSettle() const {
  constexpr int64_t kIdleUs = 100'000;
  if (settled_ == 0 || group_->now_us() < sent_us_ + kIdleUs) return false;
  const auto is_sent = [this](const Receipt& receipt) {
    return receipt.node == kMessageLane && receipt.number < settled_;
  };
  return std::ranges::any_of(copy_->ledger().receipts, is_sent) &&
         group_->entry().mode == StrictMode::kOn &&
         !group_->context()->replica.disk().TakesNothing();
}

bool Publisher::EndRound(const std::vector<ScriptMessage>& messages, Ledger* news) {
  if (settled_ != 0) news->progress.LaneOf(kMessageLane).settled = settled_;
  if (messages.empty()) return MustSettle();
  CHECK(unsent_.empty() || unsent_.back().serial < NextSerial());
  NodeContext* const context = group_->context();
  if (context->whole().members.size() == 1) {
    unsent_.push_back({NextSerial(), 0, EncodeMessages(0, messages)});
    return true;
  }
  // Numbers from the ledger would repeat after a loss of batches.
  if (next_id_ == 0) next_id_ = 1 + context->random.Below(INT64_MAX);
  unsent_.push_back({NextSerial(), 0, EncodeMessages(next_id_, messages)});
  next_id_ += messages.size();
  const bool is_chosen_at_once = group_->IsPair(group_->self(), group_->self());
  if (is_chosen_at_once || !FitBatch(messages)) return true;
  LaneMarks& marks = news->progress.LaneOf(kMessageLane);
  unsent_.back().receipt = marks.receipt;
  news->receipts.push_back({kMessageLane, marks.run, marks.receipt++, unsent_.back().messages, {}});
  return true;
}

void Publisher::Send(const NodeStep& step) {
  for (; !unsent_.empty(); unsent_.pop_front()) {
    const Unsent& first = unsent_.front();
    if (copy_->chosen() < first.serial) return;
    SpreadMessages(step, first.messages, &group_->context()->audience);
    if (first.receipt == 0) continue;
    settled_ = first.receipt + 1;
    sent_us_ = group_->now_us();
  }
}

}  // namespace cartwheel::strict
