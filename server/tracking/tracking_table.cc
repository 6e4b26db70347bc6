#include "server/tracking/tracking_table.h"

#include <algorithm>
#include <utility>

#include "base/hash.h"

namespace cartwheel {

void TrackingTable::Add(const std::string& key, uint64_t reader,
                        const std::set<uint64_t>& clients) {
  const NameView name(Hash64(key, 0), key);
  auto found = readers_.find(name);
  if (found == readers_.end()) found = readers_.try_emplace(Name(name)).first;
  Readers& readers = found->second;
  if (readers.empty()) key_bytes_ += key.size() + kEntryBytes;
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
  const auto found = readers_.find(NameView(Hash64(key, 0), key));
  if (found == readers_.end()) return {};
  Readers readers = std::move(found->second);
  key_bytes_ -= key.size() + kEntryBytes;
  readers_.erase(found);
  items_ -= readers.size();
  return readers;
}

std::string TrackingTable::NextToEvict() {
  const auto next = readers_.upper_bound(evicted_);
  evicted_ = (next == readers_.end() ? readers_.begin() : next)->first;
  return evicted_.second;
}

}  // namespace cartwheel
