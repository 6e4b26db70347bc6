#include "server/connections/input_budget.h"

#include <algorithm>
#include <cstdint>
#include <utility>

namespace cartwheel {

// A buffer may take twice its allowance, and an I/O thread may have read another one.
size_t InputBudget::TotalBytes() const {
  uint64_t bytes = options_.budgets().ReadAhead();
  if (const uint64_t most = options_.MostClientBytes(); most > 0) bytes = std::min(bytes, most / 8);
  return bytes;
}

void InputBudget::Allowance::Renew() {
  GiveBack();
  borrows_ = true;
  ++budget_.borrowers_;
  const size_t total = budget_.TotalBytes();
  const size_t unlent = total - std::min(total, budget_.lent_bytes_);  // CONFIG SET may lower total
  borrowed_bytes_ = std::min({kMostBorrowedBytes, total / budget_.borrowers_, unlent});
  budget_.lent_bytes_ += borrowed_bytes_;
}

void InputBudget::Allowance::GiveBack() {
  if (std::exchange(borrows_, false)) --budget_.borrowers_;
  budget_.lent_bytes_ -= std::exchange(borrowed_bytes_, 0);
}

}  // namespace cartwheel
