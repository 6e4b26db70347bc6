// WaitingClientTable has the waiting clients that this node coordinates. The coordinator keeps the
// command and its timeout, and the home has only a ticket. So if the home dies, the coordinator
// sends the program to the next home. Plain data: WaitingClients has the logic. waiting_room.h
// defines the terms.
#pragma once

#include <absl/container/btree_set.h>
#include <absl/container/flat_hash_map.h>

#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "cluster/api/client_op.h"
#include "cluster/api/types.h"

namespace cartwheel {

// The state of a SlotWait.
enum class SlotWaitState : uint8_t {
  kUntried,
  kRuns,   // the program was sent, and has no answer yet
  kWaits,  // the program has found nothing, or must wait for a quorum
  kWoken,  // the program must run again: the client was woken, or its ticket is lost
};

// The part of a command that uses the keys of one slot. Each SlotWait has its own program and
// ticket. The first program that finds something ends the wait.
struct SlotWait {
  Key key;
  Bytes call;
  SlotWaitState state = SlotWaitState::kUntried;
  bool woken_early = false;  // the home woke the client in the state kRuns
  NodeId home = 0;           // the node that keeps the ticket; 0: none
  uint64_t since = 0;
};

struct WaitingClient {
  uint64_t number = 0;
  uint64_t id = 0;  // ClientOp::id
  uint8_t r = 0;
  uint8_t w = 0;
  int64_t asked_us = 0;
  int64_t until_us = INT64_MAX;
  bool runs = false;     // a SlotWait is in kRuns; never two, so the client is served once
  bool blocked = false;  // all its programs found nothing; the client counts as blocked
  WaitEnd end = WaitEnd::kNot;
  std::vector<SlotWait> waits;
};

class WaitingClientTable {
 public:
  // A ticket's number is the client's number, followed by this many bits for the SlotWait's index.
  static constexpr int kIndexBits = 20;

  // Seed before the first client, so that this node repeats no numbers from before a restart.
  bool IsSeeded() const { return last_ != 0; }
  void Seed(uint64_t random) { last_ = (random >> (kIndexBits + 1)) + 1; }

  bool empty() const { return clients_.empty(); }
  size_t size() const { return clients_.size(); }

  WaitingClient* Add(uint64_t id, int64_t now_us);
  void Remove(uint64_t number);
  WaitingClient* Find(uint64_t number) {
    const auto found = clients_.find(number);
    return found == clients_.end() ? nullptr : &found->second;
  }
  WaitingClient* FindId(uint64_t id) {
    const auto found = by_id_.find(id);
    return found == by_id_.end() ? nullptr : Find(found->second);
  }

  static uint64_t TicketOf(const WaitingClient& client, size_t index) {
    return client.number << kIndexBits | index;
  }
  // Returns nullptr if no client has that ticket.
  WaitingClient* FindTicket(uint64_t ticket, SlotWait** wait) {
    WaitingClient* const client = Find(ticket >> kIndexBits);
    const size_t index = ticket & ((uint64_t{1} << kIndexBits) - 1);
    if (client == nullptr || index >= client->waits.size()) return nullptr;
    *wait = &client->waits[index];
    return client;
  }

  void SetDeadline(WaitingClient* client, int64_t until_us);
  int64_t NextDeadline() const {
    return deadlines_.empty() ? INT64_MAX : deadlines_.begin()->first;
  }
  // If the first deadline has passed, forgets it and returns its client. Otherwise returns nullptr.
  WaitingClient* TakeDue(int64_t now_us);

  // Visits the clients in the order in which their commands arrived.
  template <typename Visit>
  void ForEach(Visit visit) {
    for (auto& [number, client] : clients_) visit(client);
  }

 private:
  uint64_t last_ = 0;
  std::map<uint64_t, WaitingClient> clients_;  // a map keeps pointers to them valid
  absl::flat_hash_map<uint64_t, uint64_t> by_id_;
  absl::btree_set<std::pair<int64_t, uint64_t>> deadlines_;
};

}  // namespace cartwheel
