// WaitingRoom: the tickets of the clients that wait for a home's keys. The home calls as many
// clients as a key has elements. It begins with the longest wait. A called client sends its program
// again, which takes its ticket out of the room. Plain data: Summoner and TicketService have the
// logic.
#pragma once

#include <absl/container/btree_map.h>
#include <absl/container/btree_set.h>
#include <absl/container/flat_hash_map.h>

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "base/hash.h"
#include "cluster/api/types.h"
#include "storage/collection/liveness.h"
#include "storage/key.h"

namespace cartwheel {

struct Ticket {
  TicketId id;
  uint64_t since = 0;             // a hybrid time; the client keeps it when it goes to another home
  KeyType type = KeyType::kNone;  // Waiting::type
  std::vector<Key> keys;
  bool moves = false;      // BLMOVE: its element may go on to another waiting client
  std::string group = {};  // of XREADGROUP, whose type is kStream
};

// Nodes compare their tickets by the sum of this.
inline uint64_t TicketSum(uint64_t number) {
  return Hash64({reinterpret_cast<const char*>(&number), sizeof(number)}, 1);
}

class WaitingRoom {
 public:
  // The bound on the keys of all tickets together. Beyond it, no further client may wait here.
  static constexpr size_t kMostPlaces = 4 << 20;

  bool empty() const { return tickets_.empty(); }
  size_t size() const { return tickets_.size(); }
  bool HasRoomFor(size_t keys) const { return places_ + keys <= kMostPlaces; }

  // Replaces a ticket with the same id, if there is one.
  void Enter(Ticket ticket);
  // The client does not wait, or its program runs.
  void Leave(const TicketId& id);
  // nullptr if there is none.
  const Ticket* Find(const TicketId& id) const;
  bool IsCalled(const TicketId& id) const;

  // The keys for which a client waits with that type.
  std::vector<Key> AwaitedKeys(KeyType type) const;
  // Whether a client waits for the key to have that type.
  bool Awaits(const KeyName& key, KeyType type) const;
  // The key has `count` elements. Returns the tickets to call now. Clients that were called for the
  // key and have not come yet count, too.
  std::vector<TicketId> Call(const KeyName& key, KeyType type, size_t count);
  // Whether a client was called for the key, and has not come yet.
  bool HasCalled(const KeyName& key, KeyType type) const;
  // The groups whose consumers wait for the stream.
  std::vector<std::string> WaitingGroups(const KeyName& key) const;
  // Returns the tickets of up to `count` further consumers of the group.
  std::vector<TicketId> CallGroup(const KeyName& key, const std::string& group, size_t count);

  // The tickets of one node, in order.
  std::vector<TicketId> TicketsOf(NodeId node) const;
  // Adds up the TicketSum of the node's tickets that are not called.
  uint64_t SumOf(NodeId node) const;

 private:
  struct LineName {
    KeyType type;
    Key key;
  };
  struct LineView {
    KeyType type;
    KeyName key;
  };
  struct HashName {
    using is_transparent = void;
    size_t operator()(const LineView& name) const {
      return Hash64(name.key.bytes, uint64_t{name.key.db} << 8 | static_cast<uint8_t>(name.type));
    }
    size_t operator()(const LineName& name) const { return (*this)(LineView{name.type, name.key}); }
  };
  struct SameName {
    using is_transparent = void;
    template <typename A, typename B>
    bool operator()(const A& a, const B& b) const {
      return a.type == b.type && KeyName(a.key) == KeyName(b.key);
    }
  };
  struct Place {
    std::string group;
    uint64_t since;
    TicketId id;
    auto operator<=>(const Place&) const = default;
  };
  // The clients that wait for one key to have one type.
  struct Line {
    absl::btree_set<Place> waiting;
    size_t called = 0;  // clients that were called for this key, and have not come yet
  };
  struct Entry {
    Ticket ticket;
    bool called = false;
    size_t called_for = 0;  // an index into the ticket's keys
  };

  TicketId MarkCalled(TicketId id, const KeyName& key, Line* line);
  void LeaveLines(const Ticket& ticket);
  void EraseIfEmpty(const LineView& name);

  absl::btree_map<TicketId, Entry> tickets_;
  absl::flat_hash_map<LineName, Line, HashName, SameName> lines_;
  size_t places_ = 0;
};

}  // namespace cartwheel
