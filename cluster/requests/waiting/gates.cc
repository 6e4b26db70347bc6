#include "cluster/requests/waiting/gates.h"

#include <algorithm>
#include <utility>

namespace cartwheel {

bool Gates::HaveAllCome(uint16_t slot) const {
  const auto gate = gates_.find(slot);
  return gate != gates_.end() && std::ranges::all_of(gate->second, &Called::came);
}

void Gates::Await(uint16_t slot, const TicketId& ticket, uint64_t caller, int64_t until_us) {
  gates_[slot].push_back({.ticket = ticket, .caller = caller, .until_us = until_us});
}

bool Gates::Receive(uint16_t slot, uint8_t r, uint8_t w, Round::Entry* entry) {
  const auto gate = gates_.find(slot);
  if (gate == gates_.end()) return false;
  for (Called& called : gate->second) {
    if (called.came || called.ticket != entry->ticket) continue;
    called.came = true;
    called.r = r;
    called.w = w;
    called.entry = std::move(*entry);
    called.entry.called = true;
    called.entry.caller = called.caller;
    return true;
  }
  return false;
}

std::optional<uint64_t> Gates::Strike(uint16_t slot, const TicketId& ticket) {
  const auto gate = gates_.find(slot);
  if (gate == gates_.end()) return std::nullopt;
  const auto called = std::ranges::find(gate->second, ticket, &Called::ticket);
  // If the program has arrived, it is about to run.
  if (called == gate->second.end() || called->came) return std::nullopt;
  const uint64_t caller = called->caller;
  gate->second.erase(called);
  return caller;
}

Gate Gates::Open(uint16_t slot) {
  const auto found = gates_.find(slot);
  Gate gate = std::move(found->second);
  gates_.erase(found);
  return gate;
}

std::vector<TicketId> Gates::Late(int64_t now_us) const {
  std::vector<TicketId> late;
  for (const auto& [slot, gate] : gates_) {
    for (const Called& called : gate) {
      if (!called.came && called.until_us <= now_us) late.push_back(called.ticket);
    }
  }
  return late;
}

int64_t Gates::NextDeadline() const {
  int64_t next_us = INT64_MAX;
  for (const auto& [slot, gate] : gates_) {
    for (const Called& called : gate) {
      if (!called.came) next_us = std::min(next_us, called.until_us);
    }
  }
  return next_us;
}

void Gates::Forgive(int64_t us) {
  for (auto& [slot, gate] : gates_) {
    for (Called& called : gate) called.until_us += us;
  }
}

}  // namespace cartwheel
