#include "cluster/strict/shared/tail.h"

#include <algorithm>
#include <utility>

#include "base/memory_budgets.h"
#include "cluster/shared/node_context.h"

namespace cartwheel::strict {

Tail::Tail(TailBudget* budget, const Serial* chosen) : budget_(budget), chosen_(chosen) {
  budget->tails_.push_back(this);
}

Tail::~Tail() {
  Clear();
  std::erase(budget_->tails_, this);
  CHECK(!budget_->tails_.empty() || budget_->bytes_ == 0);
}

void Tail::Add(const Serial& previous, const Serial& serial, Rope bytes) {
  constexpr size_t kOverhead = 2 * sizeof(Batch);
  CHECK(batches_.empty() || batches_.back().serial == previous);
  const size_t size = bytes.size() + kOverhead;
  batches_.push_back({previous, serial, std::move(bytes), all_bytes_});
  all_bytes_ += size;
  budget_->bytes_ += size;
}

void Tail::Clear() {
  budget_->bytes_ -= BytesFrom(0);
  batches_.clear();
}

bool Tail::MayDropUpTo(uint64_t number) const {
  return !batches_.empty() && batches_.front().serial <= *chosen_ &&
         batches_.front().serial.number <= number;
}

void Tail::DropFirst() {
  CHECK(batches_.front().serial <= *chosen_ && budget_->bytes_ >= BytesFrom(0));
  budget_->bytes_ -= BytesFrom(0) - BytesFrom(1);
  batches_.pop_front();
}

void Tail::Trim(uint64_t needless) {
  while (MayDropUpTo(needless)) DropFirst();
}

// --- the budget ---

uint64_t TailBudget::MostBytes(const NodeContext& context) {
  return std::min(kMostTailBytes, context.options.programs.max_write_bytes);
}

void TailBudget::DropSpare(uint64_t most_bytes) {
  const auto length = [](const Tail* tail) {
    return tail->MayDropUpTo(tail->wanted_after_) ? tail->BytesFrom(0) : 0;
  };
  while (bytes_ > most_bytes) {
    Tail* const longest = std::ranges::max(tails_, {}, length);
    if (length(longest) == 0) return;
    longest->DropFirst();
  }
}

// A tail's first batch does not count, so one large value makes no healthy follower copy.
void TailBudget::DropWanted(uint64_t most_bytes) {
  const auto length = [](const Tail* tail) {
    return tail->MayDropUpTo(UINT64_MAX) ? tail->BytesFrom(1) : 0;
  };
  uint64_t bytes = 0;
  for (const Tail* const tail : tails_) bytes += length(tail);
  while (bytes > most_bytes) {
    Tail* const longest = std::ranges::max(tails_, {}, length);
    bytes -= length(longest);
    longest->DropFirst();
    bytes += length(longest);
  }
}

// The engine's free room is what remains beside the tails. They take no more than that.
void TailBudget::Enforce(const NodeContext& context) {
  // The slower one of two healthy followers lags by about this much.
  constexpr uint64_t kUsualLagBytes = 1 << 20;
  const uint64_t most_bytes = MostBytes(context);
  const auto fitting = [&](uint64_t reserve) {
    uint64_t bytes = std::min(bytes_, most_bytes);
    while (bytes > 0 && !context.replica.HasRoomFor(bytes + reserve)) bytes /= 2;
    return bytes;
  };
  // Spare batches also leave room for the largest write of the next turn.
  const uint64_t spare_bytes =
      std::max(fitting(most_bytes), std::min(kUsualLagBytes, most_bytes / 16));
  if (bytes_ <= spare_bytes) return;
  CODE_PROBE_IF(&context, "strict/tails-yield-to-data", spare_bytes < most_bytes);
  DropSpare(spare_bytes);
  DropWanted(std::max(fitting(0), std::min(kUsualLagBytes, most_bytes)));
}

}  // namespace cartwheel::strict
