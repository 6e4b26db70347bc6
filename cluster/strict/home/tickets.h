// Tickets: the clients that wait for keys of a strict database, at its home. The home keeps their
// calls, and runs them right after the write that they wait for. A new home has no tickets.
#pragma once

#include <deque>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "cluster/api/types.h"
#include "commands/execution.h"

namespace cartwheel::strict {

class Tickets {
 public:
  struct Waiter {
    uint64_t since = 0;
    Bytes call;
    KeyType type = KeyType::kNone;
    std::vector<Key> keys;
    std::string group;       // of XREADGROUP
    std::string claim = {};  // the word after its CLAIM
  };

  bool empty() const { return waiters_.empty(); }
  void Enter(const TicketId& id, Waiter waiter);
  void Leave(const TicketId& id);
  // Returns whether the node had any.
  bool LeaveAll(NodeId node);

  // A call may have changed the key.
  void Touch(std::string_view key);
  void TouchAll();
  bool HasTouched() const { return !touched_.empty(); }
  void ForgetTouched() { touched_.clear(); }
  // Tries the clients of the touched keys, the longest wait first. `serve` returns whether the wait
  // is over. It may touch further keys.
  void Serve(absl::FunctionRef<bool(const TicketId&, const Bytes& call)> serve);

 private:
  // Clients that wait for the same: if one finds nothing, so would those behind it.
  using Kind = std::tuple<KeyType, std::string, std::string>;
  using Line = std::set<std::pair<uint64_t, TicketId>>;

  // The first client behind `after`, apart from those of the given kinds.
  std::optional<Line::value_type> NextOf(std::string_view key, const Line::value_type& after,
                                         const std::set<Kind>& in_vain) const;

  std::map<TicketId, Waiter> waiters_;
  std::map<std::string, std::map<Kind, Line>, std::less<>> lines_;  // by key
  std::deque<std::string> touched_;
};

}  // namespace cartwheel::strict
