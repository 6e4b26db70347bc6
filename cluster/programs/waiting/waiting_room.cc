#include "cluster/programs/waiting/waiting_room.h"

#include <algorithm>
#include <utility>

#include "base/sort.h"

namespace cartwheel {

void WaitingRoom::Enter(Ticket ticket) {
  Leave(ticket.id);
  places_ += ticket.keys.size();
  for (const Key& key : ticket.keys) {
    lines_[LineName{ticket.type, key}].waiting.insert({ticket.group, ticket.since, ticket.id});
  }
  const TicketId id = ticket.id;
  tickets_[id] = {.ticket = std::move(ticket)};
}

void WaitingRoom::EraseIfEmpty(const LineView& name) {
  const auto line = lines_.find(name);
  if (line != lines_.end() && line->second.waiting.empty() && line->second.woken == 0) {
    lines_.erase(line);
  }
}

// A ticket may name a key several times.
void WaitingRoom::LeaveLines(const Ticket& ticket) {
  for (const Key& key : ticket.keys) {
    const auto line = lines_.find(LineView{ticket.type, key});
    if (line != lines_.end()) line->second.waiting.erase({ticket.group, ticket.since, ticket.id});
  }
}

void WaitingRoom::Leave(const TicketId& id) {
  const auto found = tickets_.find(id);
  if (found == tickets_.end()) return;
  const Entry entry = std::move(found->second);
  tickets_.erase(found);
  const Ticket& ticket = entry.ticket;
  places_ -= ticket.keys.size();
  if (entry.woken) {
    --lines_.find(LineView{ticket.type, ticket.keys[entry.woken_for]})->second.woken;
  } else {
    LeaveLines(ticket);
  }
  for (const Key& key : ticket.keys) EraseIfEmpty({ticket.type, key});
}

const Ticket* WaitingRoom::Find(const TicketId& id) const {
  const auto found = tickets_.find(id);
  return found == tickets_.end() ? nullptr : &found->second.ticket;
}

bool WaitingRoom::IsWoken(const TicketId& id) const {
  const auto found = tickets_.find(id);
  return found != tickets_.end() && found->second.woken;
}

std::vector<Key> WaitingRoom::AwaitedKeys(KeyType type) const {
  std::vector<Key> keys;
  for (const auto& [id, entry] : tickets_) {
    const Ticket& ticket = entry.ticket;
    if (ticket.type == type) keys.insert(keys.end(), ticket.keys.begin(), ticket.keys.end());
  }
  Sort(&keys);
  keys.erase(std::unique(keys.begin(), keys.end()), keys.end());
  return keys;
}

bool WaitingRoom::Awaits(const KeyName& key, KeyType type) const {
  return lines_.contains(LineView{type, key});
}

std::vector<TicketId> WaitingRoom::Wake(const KeyName& key, KeyType type, size_t count) {
  std::vector<TicketId> woken;
  const auto line = lines_.find(LineView{type, key});
  if (line == lines_.end()) return woken;
  while (line->second.woken < count && !line->second.waiting.empty()) {
    woken.push_back(MarkWoken(line->second.waiting.begin()->id, key, &line->second));
  }
  return woken;
}

TicketId WaitingRoom::MarkWoken(TicketId id, const KeyName& key, Line* line) {
  Entry& entry = tickets_.at(id);
  LeaveLines(entry.ticket);
  entry.woken = true;
  while (KeyName(entry.ticket.keys[entry.woken_for]) != key) ++entry.woken_for;
  ++line->woken;
  return id;
}

bool WaitingRoom::HasWoken(const KeyName& key, KeyType type) const {
  const auto line = lines_.find(LineView{type, key});
  return line != lines_.end() && line->second.woken > 0;
}

std::vector<std::string> WaitingRoom::WaitingGroups(const KeyName& key) const {
  std::vector<std::string> groups;
  const auto line = lines_.find(LineView{KeyType::kStream, key});
  if (line == lines_.end()) return groups;
  const auto& waiting = line->second.waiting;
  for (auto at = waiting.begin(); at != waiting.end();
       at = waiting.lower_bound({at->group + '\0', 0, {}})) {
    groups.push_back(at->group);
  }
  return groups;
}

std::vector<TicketId> WaitingRoom::WakeGroup(const KeyName& key, const std::string& group,
                                             size_t count) {
  std::vector<TicketId> woken;
  const auto line = lines_.find(LineView{KeyType::kStream, key});
  while (line != lines_.end() && woken.size() < count) {
    const auto first = line->second.waiting.lower_bound({group, 0, {}});
    if (first == line->second.waiting.end() || first->group != group) break;
    woken.push_back(MarkWoken(first->id, key, &line->second));
  }
  return woken;
}

std::vector<TicketId> WaitingRoom::WakeClaimer(const KeyName& key, const std::string& group) {
  const auto line = lines_.find(LineView{KeyType::kStream, key});
  if (line == lines_.end()) return {};
  const auto& waiting = line->second.waiting;
  for (auto at = waiting.lower_bound({group, 0, {}}); at != waiting.end() && at->group == group;
       ++at) {
    if (Find(at->id)->claims) return {MarkWoken(at->id, key, &line->second)};
  }
  return {};
}

std::vector<TicketId> WaitingRoom::TicketsOf(NodeId node) const {
  std::vector<TicketId> ids;
  for (auto at = tickets_.lower_bound({node, 0}); at != tickets_.end(); ++at) {
    if (at->first.node != node) break;
    ids.push_back(at->first);
  }
  return ids;
}

uint64_t WaitingRoom::SumOf(NodeId node) const {
  uint64_t sum = 0;
  for (auto at = tickets_.lower_bound({node, 0}); at != tickets_.end(); ++at) {
    if (at->first.node != node) break;
    if (!at->second.woken) sum += TicketSum(at->first.number);
  }
  return sum;
}

}  // namespace cartwheel
