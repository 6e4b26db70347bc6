#include "cluster/programs/waiting/gates.h"

#include <algorithm>
#include <utility>

namespace cartwheel {

bool Gates::HaveAllCome(uint16_t slot) const {
  const auto gate = gates_.find(slot);
  return gate != gates_.end() && std::ranges::all_of(gate->second, &WokenClient::came);
}

void Gates::Await(uint16_t slot, const TicketId& ticket, uint64_t woken_by, int64_t until_us) {
  gates_[slot].push_back({.ticket = ticket, .woken_by = woken_by, .until_us = until_us});
}

bool Gates::Receive(Round::Entry* entry) {
  const auto gate = gates_.find(entry->slot);
  if (gate == gates_.end()) return false;
  for (WokenClient& woken : gate->second) {
    if (woken.came || woken.ticket != entry->ticket) continue;
    woken.came = true;
    woken.entry = std::move(*entry);
    woken.entry.woken = true;
    woken.entry.woken_by = woken.woken_by;
    return true;
  }
  return false;
}

std::optional<uint64_t> Gates::Strike(uint16_t slot, const TicketId& ticket) {
  const auto gate = gates_.find(slot);
  if (gate == gates_.end()) return std::nullopt;
  // If the program has arrived, it is about to run.
  const auto woken = std::ranges::find_if(gate->second, [&](const WokenClient& client) {
    return client.ticket == ticket && !client.came;
  });
  if (woken == gate->second.end()) return std::nullopt;
  const uint64_t woken_by = woken->woken_by;
  gate->second.erase(woken);
  return woken_by;
}

Gate Gates::Open(uint16_t slot) {
  const auto found = gates_.find(slot);
  Gate gate = std::move(found->second);
  gates_.erase(found);
  return gate;
}

std::vector<std::pair<uint16_t, TicketId>> Gates::Late(int64_t now_us) const {
  std::vector<std::pair<uint16_t, TicketId>> late;
  for (const auto& [slot, gate] : gates_) {
    for (const WokenClient& woken : gate) {
      if (!woken.came && woken.until_us <= now_us) late.emplace_back(slot, woken.ticket);
    }
  }
  return late;
}

int64_t Gates::NextDeadline() const {
  int64_t next_us = INT64_MAX;
  for (const auto& [slot, gate] : gates_) {
    for (const WokenClient& woken : gate) {
      if (!woken.came) next_us = std::min(next_us, woken.until_us);
    }
  }
  return next_us;
}

void Gates::Forgive(int64_t us) {
  for (auto& [slot, gate] : gates_) {
    for (WokenClient& woken : gate) woken.until_us += us;
  }
}

}  // namespace cartwheel
