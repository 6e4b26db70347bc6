#include "cluster/strict/home/tickets.h"

namespace cartwheel::strict {

void Tickets::Enter(const TicketId& id, Waiter waiter) {
  Leave(id);
  for (const Key& key : waiter.keys)
    lines_[key.bytes][{waiter.type, waiter.group, waiter.claim}].emplace(waiter.since, id);
  waiters_.emplace(id, std::move(waiter));
}

void Tickets::Leave(const TicketId& id) {
  const auto found = waiters_.extract(id);
  if (!found) return;
  const Waiter& waiter = found.mapped();
  const Kind kind(waiter.type, waiter.group, waiter.claim);
  for (const Key& key : waiter.keys) {
    std::map<Kind, Line>& lines = lines_[key.bytes];
    lines[kind].erase({waiter.since, found.key()});
    if (lines[kind].empty()) lines.erase(kind);
    if (lines.empty()) lines_.erase(key.bytes);
  }
}

bool Tickets::LeaveAll(NodeId node) {
  const size_t before = waiters_.size();
  for (auto at = waiters_.lower_bound({node, 0}); at != waiters_.end() && at->first.node == node;) {
    const TicketId id = at++->first;
    Leave(id);
  }
  return waiters_.size() != before;
}

void Tickets::Touch(std::string_view key) {
  if (lines_.contains(key) && (touched_.empty() || touched_.back() != key))
    touched_.emplace_back(key);
}

void Tickets::TouchAll() {
  for (const auto& [key, lines] : lines_) touched_.push_back(key);
}

std::optional<Tickets::Line::value_type> Tickets::NextOf(std::string_view key,
                                                         const Line::value_type& after,
                                                         const std::set<Kind>& in_vain) const {
  std::optional<Line::value_type> first;
  const auto lines = lines_.find(key);
  if (lines == lines_.end()) return first;
  for (const auto& [kind, line] : lines->second) {
    const auto next = line.upper_bound(after);
    if (next != line.end() && !in_vain.contains(kind) && (!first || *next < *first)) first = *next;
  }
  return first;
}

void Tickets::Serve(absl::FunctionRef<bool(const TicketId&, const Bytes& call)> serve) {
  while (!touched_.empty()) {
    const std::string key = std::move(touched_.front());
    touched_.pop_front();
    std::set<Kind> in_vain;
    for (auto next = NextOf(key, {}, in_vain); next; next = NextOf(key, *next, in_vain)) {
      const Waiter& waiter = waiters_.at(next->second);
      const size_t touched = touched_.size();
      if (serve(next->second, waiter.call)) {
        Leave(next->second);
        continue;
      }
      touched_.resize(touched);
      // Each client of XREAD waits for its own id.
      if (waiter.type != KeyType::kNone) in_vain.emplace(waiter.type, waiter.group, waiter.claim);
    }
  }
}

}  // namespace cartwheel::strict
