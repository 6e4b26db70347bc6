#include "server/hotkeys/top_keys.h"

#include <algorithm>

namespace cartwheel {
namespace {

[[gnu::noinline]] void KeepLongName(std::string_view key, std::string* room) {
  room->assign(key.substr(0, TopKeys::kMostNameBytes));
}

}  // namespace

// The key replaces the lightest one and inherits its weight, so that it gets time to prove itself.
void TopKeys::Admit(uint64_t hash, uint32_t db, std::string_view key, uint64_t weight) {
  Bucket& bucket = buckets_[hash % kBuckets];
  size_t way = 0;
  for (size_t other = 1; other < kWays; ++other)
    way = bucket.weights[other] < bucket.weights[way] ? other : way;
  Tenant& tenant = tenants_[hash % kBuckets * kWays + way];
  tenant.inherited = bucket.weights[way];
  tenant.db = db;
  tenant.bytes = key.size();
  bucket.hashes[way] = hash;
  bucket.weights[way] += weight;
  if (key.size() > tenant.room.size()) return KeepLongName(key, &tenant.room);
  std::copy_n(key.data(), key.size(), tenant.room.data());
}

std::vector<TopKeys::Entry> TopKeys::Entries() const {
  std::vector<Entry> entries;
  for (size_t index = 0; index < tenants_.size(); ++index) {
    const Tenant& tenant = tenants_[index];
    const uint64_t weight = buckets_[index / kWays].weights[index % kWays] - tenant.inherited;
    if (weight == 0) continue;
    const std::string_view name = std::string_view(tenant.room).substr(0, tenant.bytes);
    entries.push_back({tenant.db, name, tenant.bytes - name.size(), weight});
  }
  return entries;
}

}  // namespace cartwheel
