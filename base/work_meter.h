// WorkMeter: counts the work of a computation, so that a long one does not hold its thread. A unit
// is about a nanosecond. The meter reads no clock, so a simulation repeats.
//   - With a fiber, the computation pauses each time it has spent the budget.
//   - Without one, the computation gives up when Affords says no, or when IsOverdrawn.
#pragma once

#include <algorithm>
#include <cstdint>
#include <string>
#include <string_view>

#include "base/fiber.h"

namespace cartwheel {

// The work of common steps. Reading or copying a byte costs one unit.
inline constexpr uint64_t kCompareWork = 20;
inline constexpr uint64_t kReadElementWork = 200;
inline constexpr uint64_t kWriteElementWork = 1000;
inline constexpr uint64_t kCommandWork = 500;

class WorkMeter {
 public:
  // Affords everything.
  WorkMeter() = default;
  explicit WorkMeter(uint64_t budget, Fiber* fiber = nullptr) : budget_(budget), fiber_(fiber) {}

  // May pause. Data that the computation does not own may change meanwhile.
  void Spend(uint64_t work) {
    spent_ += work;
    if (fiber_ == nullptr || spent_ < budget_) return;
    spent_ = 0;
    fiber_->Pause();
  }
  // Pauses, because the computation waits for another one. Only if it takes turns.
  void Yield() {
    spent_ = 0;
    yields_ = true;
    fiber_->Pause();
    yields_ = false;
  }
  bool yields() const { return yields_; }
  // Whether its owner resumes it until its end, in turn with all others that say so.
  bool takes_turns() const { return takes_turns_; }
  void set_takes_turns() { takes_turns_ = true; }
  // Returns whether the computation may do this much more work. A no is final.
  bool Affords(uint64_t work) {
    if (fiber_ == nullptr && spent_ + work > budget_) Stop();
    return !stopped_;
  }
  // Whether the computation must give up, although it is half-way. Only if it can be undone.
  bool IsOverdrawn() const { return spent_ > budget_ && can_undo_; }
  void set_can_undo(bool can) { can_undo_ = can; }
  void Stop() { stopped_ = true; }
  bool stopped() const { return stopped_; }
  // The work since the last pause.
  uint64_t spent() const { return spent_; }
  bool pauses() const { return fiber_ != nullptr; }

 private:
  uint64_t budget_ = UINT64_MAX;
  uint64_t spent_ = 0;
  Fiber* fiber_ = nullptr;
  bool stopped_ = false;
  bool can_undo_ = false;
  bool takes_turns_ = false;
  bool yields_ = false;
};

// In these helpers the meter may be nullptr.
inline void Spend(WorkMeter* meter, uint64_t work) {
  if (meter != nullptr) meter->Spend(work);
}

// Divides `bytes` into pieces, and calls visit(begin, count) for each in order.
template <typename Visit>
void ForEachPiece(WorkMeter* meter, uint64_t bytes, Visit visit) {
  constexpr uint64_t kPieceBytes = 256 << 10;
  for (uint64_t begin = 0; begin < bytes; begin += kPieceBytes) {
    const uint64_t count = std::min(kPieceBytes, bytes - begin);
    visit(begin, count);
    Spend(meter, count);
  }
}

inline void AppendMetered(WorkMeter* meter, std::string_view bytes, std::string* out) {
  out->reserve(out->size() + bytes.size());
  ForEachPiece(meter, bytes.size(),
               [&](size_t begin, size_t count) { out->append(bytes, begin, count); });
}

template <typename Range, typename Less>
void SortMetered(WorkMeter* meter, Range* range, Less less) {
  if (meter == nullptr || !meter->pauses()) return std::sort(range->begin(), range->end(), less);
  std::sort(range->begin(), range->end(), [&](const auto& a, const auto& b) {
    meter->Spend(kCompareWork);
    return less(a, b);
  });
}

}  // namespace cartwheel
