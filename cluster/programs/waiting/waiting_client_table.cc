#include "cluster/programs/waiting/waiting_client_table.h"

namespace cartwheel {

WaitingClient* WaitingClientTable::Add(uint64_t id, int64_t now_us) {
  WaitingClient& client = clients_[++last_];
  client.number = last_;
  client.id = id;
  client.asked_us = now_us;
  by_id_[id] = last_;
  return &client;
}

void WaitingClientTable::Remove(uint64_t number) {
  const auto found = clients_.find(number);
  if (found == clients_.end()) return;
  deadlines_.erase({found->second.until_us, number});
  by_id_.erase(found->second.id);
  clients_.erase(found);
}

void WaitingClientTable::SetDeadline(WaitingClient* client, int64_t until_us) {
  deadlines_.erase({client->until_us, client->number});
  client->until_us = until_us;
  if (until_us != INT64_MAX) deadlines_.insert({until_us, client->number});
}

WaitingClient* WaitingClientTable::TakeDue(int64_t now_us) {
  if (NextDeadline() > now_us) return nullptr;
  const uint64_t number = deadlines_.begin()->second;
  deadlines_.erase(deadlines_.begin());
  return Find(number);
}

}  // namespace cartwheel
