// Sorting for short ranges, and for work that is seldom done. The standard's sorts are compiled
// again for each element type and each order. These are compiled once, and take a few times as
// long to run. They give the same results as those, also for equal elements.
#pragma once

#include <absl/functional/function_ref.h>

#include <cstddef>
#include <functional>
#include <utility>

namespace cartwheel {

enum class Ties : bool { kAnyOrder, kKeepOrder };

// The functions get indices. `is_less` is only called before the first swap.
void SortByIndex(size_t size, Ties ties, absl::FunctionRef<bool(size_t, size_t)> is_less,
                 absl::FunctionRef<void(size_t, size_t)> swap);

// Orders the elements by `less` of their keys. No exception may leave either function.
template <typename Range, typename Less = std::less<>, typename KeyOf = std::identity>
void Sort(Range* range, Less less = {}, KeyOf key_of = {}, Ties ties = Ties::kAnyOrder) {
  if (range->size() < 2) return;
  auto* const items = range->data();
  SortByIndex(
      range->size(), ties,
      [&](size_t a, size_t b) {
        return less(std::invoke(key_of, items[a]), std::invoke(key_of, items[b]));
      },
      [items](size_t a, size_t b) { std::swap(items[a], items[b]); });
}

template <typename Range, typename Less = std::less<>, typename KeyOf = std::identity>
void StableSort(Range* range, Less less = {}, KeyOf key_of = {}) {
  Sort(range, less, key_of, Ties::kKeepOrder);
}

}  // namespace cartwheel
