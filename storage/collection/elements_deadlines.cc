// Elements: the order of a hash's fields by their deadlines.
#include <algorithm>
#include <vector>

#include "storage/collection/deadlines.h"
#include "storage/collection/elements.h"

namespace cartwheel {

int64_t Elements::FirstDeadline() const {
  return deadlines_ ? static_cast<int64_t>(deadlines_->blocks().first_order()) : 0;
}

[[gnu::noinline]] size_t Elements::CountExpired(int64_t wall_ms) const {
  if (!deadlines_ || FirstDeadline() > wall_ms) return 0;
  return deadlines_->RankOf(deadlines_->LowerBound({static_cast<uint64_t>(wall_ms) + 1, {}}));
}

[[gnu::noinline]] void Elements::MoveDeadline(std::string_view name, int64_t old_ms,
                                              int64_t next_ms, PageFile* file) {
  const auto from = static_cast<uint64_t>(old_ms);
  const auto to = static_cast<uint64_t>(next_ms);
  if (from == to) return;
  if (!deadlines_) deadlines_ = ElementTable({}, shape_);
  if (from != 0) deadlines_->Erase({from, name}, file);
  if (to != 0) deadlines_->Put({to, name}, {}, file);
  if (deadlines_->empty()) deadlines_ = {};
}

void Elements::OrderByDeadline() {
  std::vector<ElementTable::Element> places;
  ForEach([&](ElementKind, const ElementKey& key, const Element& element) {
    const auto deadline_ms = static_cast<uint64_t>(DeadlineOf(element));
    if (deadline_ms != 0) places.push_back({{deadline_ms, key.rest}, {}});
  });
  std::ranges::sort(places, {}, &ElementTable::Element::key);
  if (!places.empty()) deadlines_ = ElementTable(places, shape_);
}

}  // namespace cartwheel
