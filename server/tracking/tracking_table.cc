#include "server/tracking/tracking_table.h"

#include <algorithm>
#include <utility>

namespace cartwheel {

void TrackingTable::Add(const std::string& key, uint64_t reader,
                        const std::set<uint64_t>& clients) {
  Readers& readers = readers_[key];
  items_ -= readers.size();
  // A key that nobody writes would collect the ids of closed connections for ever.
  if (readers.size() > 2 * clients.size()) {
    const auto is_gone = [&](uint64_t id) { return !clients.contains(id); };
    readers.erase(std::remove_if(readers.begin(), readers.end(), is_gone), readers.end());
  }
  auto* const place = std::lower_bound(readers.begin(), readers.end(), reader);
  if (place == readers.end() || *place != reader) readers.insert(place, reader);
  items_ += readers.size();
}

TrackingTable::Readers TrackingTable::Take(const std::string& key) {
  const auto found = readers_.find(key);
  if (found == readers_.end()) return {};
  Readers readers = std::move(found->second);
  readers_.erase(found);
  items_ -= readers.size();
  return readers;
}

std::string TrackingTable::NextToEvict() {
  const auto next = readers_.upper_bound(evicted_);
  evicted_ = (next == readers_.end() ? readers_.begin() : next)->first;
  return evicted_;
}

}  // namespace cartwheel
