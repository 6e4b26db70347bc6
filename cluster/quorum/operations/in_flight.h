// InFlight<T> owns the operations or the programs in flight, and finds them by their ids. It reuses
// finished ones, so a request allocates nothing. T has an `id`, a `stage`, and `transfer_us`.
#pragma once

#include <algorithm>
#include <cstdint>
#include <memory>
#include <vector>

#include "cluster/quorum/operations/timetable.h"
#include "cluster/shared/node_context.h"

namespace cartwheel {

template <typename T>
class InFlight {
 public:
  InFlight(NodeContext* context, Timetable* timetable) : context_(context), timetable_(timetable) {}

  // Returns nullptr if it is gone, or has another id now.
  T* Find(uint64_t id) const {
    T* const one = At(Timetable::IndexOf(id));
    return IsInUse(one) && one->id == id ? one : nullptr;
  }
  // Gives it a new id, so that it ignores answers to its earlier requests.
  void Renumber(T* one) { one->id = timetable_->Renumber(one->id); }
  // Prefetches it, because an answer to this request comes next.
  void LookAhead(uint64_t id) const {
    if (const T* const one = At(Timetable::IndexOf(id))) one->Prefetch();
  }

  // `visit` may free and allocate some. It may miss the new ones.
  template <typename Visit>
  void ForEach(Visit visit) {
    for (size_t i = 0, count = timetable_->size(); i < count; ++i) {
      if (T* const one = At(i); IsInUse(one)) visit(one);
    }
  }
  template <typename Is>
  bool HasAny(const Is& is) const {
    return std::ranges::any_of(all_,
                               [&](const auto& one) { return IsInUse(one.get()) && is(*one); });
  }

  // How long it waits for the nodes of one stage.
  int64_t StageUs(const T& one) const { return context_->timeouts.ReplicaUs() + one.transfer_us; }

 protected:
  // Returns a free one with a new id.
  T* Take() {
    const uint64_t id = timetable_->Take();
    const size_t index = Timetable::IndexOf(id);
    if (index >= all_.size()) all_.resize(index + 1);
    if (all_[index] == nullptr) all_[index] = std::make_unique<T>();
    all_[index]->id = id;
    LookAhead(timetable_->NextIndex());  // a thousand of them do not fit into the processor's cache
    return all_[index].get();
  }

  NodeContext* context_;
  Timetable* timetable_;

 private:
  static bool IsInUse(const T* one) {
    return one != nullptr && one->stage != decltype(T::stage)::kFree;
  }
  T* At(size_t index) const { return index < all_.size() ? all_[index].get() : nullptr; }

  std::vector<std::unique_ptr<T>> all_;  // by Timetable::IndexOf
};

}  // namespace cartwheel
