#include "server/tracking/tracking.h"

#include <algorithm>
#include <utility>

#include "base/hash.h"
#include "server/users/rules/acl_user.h"

namespace cartwheel {
namespace {

constexpr int64_t kTrackingTickUs = 100'000;
// Keep following this long after the last client, so that peers need not restart for each new one.
constexpr int64_t kFollowOnUs = 2'000'000;
constexpr size_t kChangePlaces = 1 << 16;
constexpr int kEvictionsAtOnce = 5000;
// What an invalidation, and each of its keys, counts beside the names. It stands for their work.
constexpr size_t kMessageBytes = 256;
constexpr size_t kKeyBytes = 32;

// If the client is writing the key, counts the change: Tracking::EndWrites decides about it.
bool DeferToOwnWrite(Session* client, std::string_view key) {
  const auto found = client->tracking.own_writes.find(key);
  if (found == client->tracking.own_writes.end()) return false;
  ++found->second.heard;
  return true;
}

using NameInDatabase = std::pair<std::string_view, uint32_t>;

// The same for all changed keys with that prefix, without a look at each.
void CountOwnWrites(Session* client, std::string_view prefix,
                    std::span<const NameInDatabase> sorted) {
  for (auto& [key, own] : client->tracking.own_writes) {
    if (!key.starts_with(prefix)) continue;
    const auto changes =
        std::ranges::equal_range(sorted, std::string_view(key), {}, &NameInDatabase::first);
    for (const auto& [name, db] : changes) own.heard += client->user->MayUse(db, name) ? 1U : 0U;
  }
}

}  // namespace

void Tracking::Follow() {
  follow_until_us_ = now_->mono_us + kFollowOnUs;
  if (!last_changes_.empty()) return;
  last_changes_.resize(kChangePlaces);
  node_->Tell(Following{true});
  Tick();
}

void Tracking::Tick() {
  const int64_t now_us = now_->mono_us;
  if (clients_.empty() && now_us >= follow_until_us_) {
    node_->Tell(Following{false});
    last_changes_ = std::vector<ChangeCount>();
    table_ = {};
    return;
  }
  Evict();
  invalidations_.Tick();
  timers_->Add(now_us + kTrackingTickUs, [this] { Tick(); });
}

void Tracking::Enable(Session* client, const TrackingMode& mode,
                      std::span<const std::string> prefixes) {
  Follow();
  clients_.insert(client->id);
  TrackingState& state = client->tracking;
  state.on = true;
  state.mode = mode;
  state.broken_redirect = false;
  state.prefixes.insert(prefixes.begin(), prefixes.end());
  if (mode.broadcast && prefixes.empty()) state.prefixes.emplace();
  for (const std::string& prefix : state.prefixes) by_prefix_[prefix].insert(client->id);
}

void Tracking::Disable(Session* client) {
  if (!client->tracking.on) return;
  for (const std::string& prefix : client->tracking.prefixes) {
    const auto found = by_prefix_.find(prefix);
    found->second.erase(client->id);
    if (found->second.empty()) by_prefix_.erase(found);
  }
  clients_.erase(client->id);
  client->tracking = {};
  follow_until_us_ = now_->mono_us + kFollowOnUs;
}

void Tracking::OnChanged(const ChangedKeys& changed) {
  if (last_changes_.empty()) return;
  ++changes_;
  if (changed.all) return InvalidateAll();
  if (std::exchange(turn_us_, now_->mono_us) != now_->mono_us)
    spare_bytes_ = options_->budgets().Invalidations();
  for (const auto& [db, key] : changed.keys) {
    LastChangeOf(key) = changes_;
    for (const uint64_t id : table_.Take(key)) {
      Session* const client = FindReader(id);
      if (client == nullptr || DeferToOwnWrite(client, key)) continue;
      if (spare_bytes_ == 0) {
        left_out_.insert(id);
        continue;
      }
      Charge(kMessageBytes + key.size());
      invalidations_.Send(client, key);
    }
  }
  if (!by_prefix_.empty()) Broadcast(changed.keys);
  if (!left_out_.empty()) InvalidateLeftOut();
}

// One short message for each client takes the place of one for each key.
void Tracking::InvalidateLeftOut() {
  for (const uint64_t id : std::exchange(left_out_, {})) {
    Session* const client = invalidations_.Find(id);
    if (client != nullptr) invalidations_.Send(client, std::span<const std::string_view>());
  }
}

void Tracking::OnRightsChanged(Session* client) {
  if (client->tracking.on && client->tracking.mode.broadcast && !client->user->has_all_rights())
    invalidations_.Send(client, std::span<const std::string_view>());
}

void Tracking::InvalidateAll() {
  last_change_of_all_ = changes_;
  table_ = {};
  for (const uint64_t id : clients_) {
    Session* const client = invalidations_.Find(id);
    if (client != nullptr) invalidations_.Send(client, std::span<const std::string_view>());
  }
}

// As in Redis, a client gets one message for each of its prefixes.
void Tracking::Broadcast(std::span<const Key> keys) {
  std::vector<NameInDatabase> sorted;
  sorted.reserve(keys.size());
  for (const Key& key : keys) sorted.emplace_back(key.bytes, key.db);
  std::sort(sorted.begin(), sorted.end());
  std::vector<std::string_view> message;
  for (const auto& [prefix, ids] : by_prefix_) {
    const auto first =
        std::lower_bound(sorted.begin(), sorted.end(), std::pair(std::string_view(prefix), 0U));
    if (first == sorted.end() || !first->first.starts_with(prefix)) continue;
    for (const uint64_t id : ids) {
      Session* const client = invalidations_.Find(id);
      if (client == nullptr) continue;
      if (spare_bytes_ == 0) {
        left_out_.insert(id);
        CountOwnWrites(client, prefix, sorted);
        continue;
      }
      message.clear();
      Charge(kMessageBytes);
      for (auto key = first; key != sorted.end() && key->first.starts_with(prefix); ++key) {
        const auto& [name, db] = *key;
        Charge(kKeyBytes + name.size());
        if (!client->user->MayUse(db, name) || DeferToOwnWrite(client, name)) continue;
        if (message.empty() || message.back() != name) message.push_back(name);
      }
      if (!message.empty()) invalidations_.Send(client, message);
    }
  }
}

void Tracking::Evict() {
  const uint64_t most = options_->tracking_table_max_keys;
  const uint64_t most_bytes = options_->budgets().Tracking();
  const auto is_over = [&] {
    return (most != 0 && table_.keys() > most) || table_.bytes() > most_bytes;
  };
  for (int i = 0; i < kEvictionsAtOnce && is_over(); ++i) {
    const std::string key = table_.NextToEvict();
    for (const uint64_t id : table_.Take(key)) {
      if (Session* const client = FindReader(id)) invalidations_.Send(client, key);
    }
  }
}

Session* Tracking::FindReader(uint64_t id) const {
  Session* const client = invalidations_.Find(id);
  const bool reads = client != nullptr && client->tracking.on && !client->tracking.mode.broadcast;
  return reads ? client : nullptr;
}

ChangeCount& Tracking::LastChangeOf(std::string_view key) {
  return last_changes_[Hash64(key, 0) % kChangePlaces];
}

}  // namespace cartwheel
