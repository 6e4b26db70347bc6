#include "storage/expiry_counts.h"

#include <algorithm>
#include <numeric>

namespace cartwheel {

[[gnu::noinline]] void ExpiryCounts::Add(uint32_t db, uint16_t slot, int64_t change) {
  auto& pages = counts_[db];
  pages.resize(kSlotCount / kPageSlots);
  std::unique_ptr<Page>& page = pages[slot / kPageSlots];
  if (page == nullptr) page = std::make_unique<Page>();
  int32_t& count = (*page)[slot % kPageSlots];
  count = static_cast<int32_t>(count + change);
}

void ExpiryCounts::Add(const ExpiryChanges& changes) {
  for (const auto& [place, change] : changes) {
    if (place == kPlaceOfConflicts) {
      conflicts_ += change;
    } else {
      Add(place.first, place.second, change);
    }
  }
}

KeyCount ExpiryCounts::Count(const LeafTable& leaves, uint32_t db, uint16_t first,
                             uint16_t last) const {
  const uint64_t keys = leaves.CountOf(db, first, last);
  const auto found = counts_.find(db);
  if (keys == 0 || found == counts_.end()) return {keys, 0};
  int64_t sum = 0;
  for (size_t slot = first; slot <= last;) {
    const size_t at = slot % kPageSlots;
    const size_t count = std::min<size_t>(kPageSlots - at, last + 1 - slot);
    if (const auto& page = found->second[slot / kPageSlots])
      sum = std::accumulate(page->data() + at, page->data() + at + count, sum);
    slot += count;
  }
  return {keys, std::min(static_cast<uint64_t>(std::max<int64_t>(sum, 0)), keys)};
}

}  // namespace cartwheel
