// Timetable gives each operation and each forwarded program in flight an id, and knows when each is
// due. Both kinds share it, so a request id on the bus names one of them only.
//
//   id := generation << 24 | index
#pragma once

#include <algorithm>
#include <cstdint>
#include <initializer_list>
#include <vector>

#include "cluster/shared/node_context.h"

namespace cartwheel {

inline constexpr int64_t kNoDeadline = INT64_MAX;

// Moves those deadlines that are set.
inline void Postpone(std::initializer_list<int64_t*> deadlines_us, int64_t us) {
  for (int64_t* const deadline_us : deadlines_us) {
    if (*deadline_us != kNoDeadline) *deadline_us += us;
  }
}

class Timetable {
 public:
  explicit Timetable(NodeContext* context) : context_(context) {}

  static size_t IndexOf(uint64_t id) { return id & (kGeneration - 1); }
  // How many indexes exist.
  size_t size() const { return ids_.size(); }
  // The latest id with that index. It may be released.
  uint64_t IdAt(size_t index) const { return ids_[index]; }
  // The index of the next id.
  size_t NextIndex() const { return free_.empty() ? ids_.size() : free_.back(); }

  uint64_t Take();
  void Release(uint64_t id);
  // Returns a new id with the same index.
  uint64_t Renumber(uint64_t id) { return ids_[IndexOf(id)] += kGeneration; }

  size_t in_flight() const { return in_flight_; }
  // The commands of batches are in flight, too.
  void Count(ptrdiff_t more) {
    in_flight_ += static_cast<size_t>(more);
    context_->counters.operations_in_flight = in_flight_;
  }

  void SetDue(uint64_t id, int64_t due_us) {
    due_us_[IndexOf(id)] = due_us;
    next_due_us_ = std::min(next_due_us_, due_us);
  }
  // In mono_us. Nothing is due earlier.
  int64_t NextDeadline() const { return next_due_us_; }
  // Makes NextDeadline exact. Call this after all deadlines have moved.
  void FindNextDeadline();
  // Calls on_due(id, late_us) for each id that is due. `late_us` says how late this tick is.
  template <typename OnDue>
  void Tick(int64_t now_us, OnDue on_due) {
    if (now_us < next_due_us_) return;
    const int64_t late_us = now_us - next_due_us_;
    next_due_us_ = kNoDeadline;
    for (size_t i = 0; i < due_us_.size(); ++i) {
      if (due_us_[i] <= now_us) on_due(ids_[i], late_us);
      next_due_us_ = std::min(next_due_us_, due_us_[i]);
    }
  }

  // The deadlines of an operation or a program, by how a late tick treats them.
  struct Deadlines {
    int64_t final_us;                        // never moves
    int64_t* timeout_us;                     // moves once
    bool* widened;                           // it has moved
    std::initializer_list<int64_t*> others;  // move as often as needed
  };
  // If the tick is late, answers may lie unread in the sockets. Moves the deadlines that are due
  // then, and returns true.
  bool Widen(int64_t now_us, int64_t late_us, const Deadlines& deadlines);

 private:
  static constexpr uint64_t kGeneration = uint64_t{1} << 24;

  NodeContext* context_;
  std::vector<uint64_t> ids_;
  std::vector<uint32_t> free_;
  size_t in_flight_ = 0;
  // The earliest deadline of each index. Deadlines change far more often than they pass, so they
  // are not sorted. Tick checks all of them when the earliest may have passed.
  std::vector<int64_t> due_us_;
  int64_t next_due_us_ = kNoDeadline;  // none is earlier
};

}  // namespace cartwheel
