#include "base/sort.h"

#include <absl/container/fixed_array.h>

#include <algorithm>
#include <numeric>

namespace cartwheel {

void SortByIndex(size_t size, Ties ties, absl::FunctionRef<bool(size_t, size_t)> is_less,
                 absl::FunctionRef<void(size_t, size_t)> swap) {
  absl::FixedArray<size_t> source(size);  // for each place, the index of the element that gets it
  std::iota(source.begin(), source.end(), 0);
  if (ties == Ties::kKeepOrder) {
    std::stable_sort(source.begin(), source.end(), is_less);
  } else {
    std::sort(source.begin(), source.end(), is_less);
  }
  // The first element of each cycle travels along it, to the last place.
  for (size_t first = 0; first < size; ++first) {
    size_t place = first;
    while (source[place] != first) {
      swap(place, source[place]);
      place = std::exchange(source[place], place);
    }
    source[place] = place;
  }
}

}  // namespace cartwheel
