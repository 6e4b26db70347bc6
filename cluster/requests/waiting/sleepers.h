// Sleepers has one Sleeper for each waiting client that this node coordinates. The coordinator
// keeps the command and its timeout, and the home has only a ticket. So if the home dies, the
// coordinator sends the program to the next home. Plain data: WaitingClients has the logic.
// waiting_room.h defines the terms.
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

// The state of a Sleeper::Place.
enum class PlaceState : uint8_t {
  kUntried,
  kRuns,   // the program was sent, and has no answer yet
  kWaits,  // the program has found nothing, or must wait for a quorum
  kWoken,  // the program must run again: the client was woken, or its ticket is lost
};

struct Sleeper {
  // The part of a command that uses the keys of one slot. Each Place has its own program and
  // ticket. The first program that finds something ends the wait.
  struct Place {
    Key key;
    Bytes call;
    PlaceState state = PlaceState::kUntried;
    bool woken_early = false;  // the home woke the client in the state kRuns
    NodeId home = 0;           // the node that keeps the ticket; 0: none
    uint64_t since = 0;
  };

  uint64_t number = 0;
  uint64_t client = 0;  // ClientOp::id
  uint8_t r = 0;
  uint8_t w = 0;
  int64_t asked_us = 0;
  int64_t until_us = INT64_MAX;
  bool runs = false;    // a Place is in kRuns; never two, so the client is served once
  bool sleeps = false;  // all its programs found nothing; the client counts as blocked
  WaitEnd end = WaitEnd::kNot;
  std::vector<Place> places;
};

class Sleepers {
 public:
  // A ticket's number is Sleeper::number, followed by this many bits for the index of the Place.
  static constexpr int kPlaceBits = 20;

  // Seed before the first client, so that this node repeats no numbers from before a restart.
  bool IsSeeded() const { return last_ != 0; }
  void Seed(uint64_t random) { last_ = (random >> (kPlaceBits + 1)) + 1; }

  bool empty() const { return sleepers_.empty(); }
  size_t size() const { return sleepers_.size(); }

  Sleeper* Add(uint64_t client, int64_t now_us) {
    Sleeper& sleeper = sleepers_[++last_];
    sleeper.number = last_;
    sleeper.client = client;
    sleeper.asked_us = now_us;
    by_client_[client] = last_;
    return &sleeper;
  }
  void Remove(uint64_t number) {
    const auto found = sleepers_.find(number);
    if (found == sleepers_.end()) return;
    deadlines_.erase({found->second.until_us, number});
    by_client_.erase(found->second.client);
    sleepers_.erase(found);
  }
  Sleeper* Find(uint64_t number) {
    const auto found = sleepers_.find(number);
    return found == sleepers_.end() ? nullptr : &found->second;
  }
  Sleeper* FindClient(uint64_t client) {
    const auto found = by_client_.find(client);
    return found == by_client_.end() ? nullptr : Find(found->second);
  }

  static uint64_t TicketOf(const Sleeper& sleeper, size_t place) {
    return sleeper.number << kPlaceBits | place;
  }
  // Returns nullptr if no client has that ticket.
  Sleeper* FindTicket(uint64_t ticket, Sleeper::Place** place) {
    Sleeper* const sleeper = Find(ticket >> kPlaceBits);
    const size_t index = ticket & ((uint64_t{1} << kPlaceBits) - 1);
    if (sleeper == nullptr || index >= sleeper->places.size()) return nullptr;
    *place = &sleeper->places[index];
    return sleeper;
  }

  void SetDeadline(Sleeper* sleeper, int64_t until_us) {
    deadlines_.erase({sleeper->until_us, sleeper->number});
    sleeper->until_us = until_us;
    if (until_us != INT64_MAX) deadlines_.insert({until_us, sleeper->number});
  }
  int64_t NextDeadline() const {
    return deadlines_.empty() ? INT64_MAX : deadlines_.begin()->first;
  }
  // If the first deadline has passed, forgets it and returns its client. Otherwise returns nullptr.
  Sleeper* TakeDue(int64_t now_us) {
    if (NextDeadline() > now_us) return nullptr;
    const uint64_t number = deadlines_.begin()->second;
    deadlines_.erase(deadlines_.begin());
    return Find(number);
  }

  // Visits the clients in the order in which their commands arrived.
  template <typename Visit>
  void ForEach(Visit visit) {
    for (auto& [number, sleeper] : sleepers_) visit(sleeper);
  }

 private:
  uint64_t last_ = 0;
  std::map<uint64_t, Sleeper> sleepers_;  // a map keeps pointers to them valid
  absl::flat_hash_map<uint64_t, uint64_t> by_client_;
  absl::btree_set<std::pair<int64_t, uint64_t>> deadlines_;
};

}  // namespace cartwheel
