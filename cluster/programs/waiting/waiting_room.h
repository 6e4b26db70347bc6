// WaitingRoom has the tickets of the clients that wait for this home's keys. The home wakes as many
// clients as a key has elements, beginning with the longest wait. Plain data: ClientWaker and
// TicketService have the logic. See docs/internals/waiting.md.
//
// The terms of cluster/programs/waiting/:
// - A *waiting client* is a client whose blocking command (BLPOP) has no answer yet.
// - A *ticket* is the home's record of a waiting client: its keys, and when it began to wait.
// - The home *wakes* a client when it asks the client's coordinator to send the program again.
// - A slot's *gate* holds back other programs until those of the woken clients have arrived.
// - A coordinator *renews* its tickets: it compares them with the homes', and replaces lost ones.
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
  bool moves = false;      // as BLMOVE: it pushes to a key that another client may wait for
  std::string group = {};  // of XREADGROUP, whose type is kStream
  bool claims = false;     // of XREADGROUP with CLAIM
};

// A hash of the ticket's number. A coordinator and a home compare the sums of these hashes.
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
  // Removes the ticket, if there is one: the client no longer waits, or its program has run.
  void Leave(const TicketId& id);
  // nullptr if there is none.
  const Ticket* Find(const TicketId& id) const;
  bool IsWoken(const TicketId& id) const;

  // The keys for which a client waits with that type.
  std::vector<Key> AwaitedKeys(KeyType type) const;
  // Whether a client waits for the key to have that type.
  bool Awaits(const KeyName& key, KeyType type) const;
  // The key has `count` elements. Marks tickets as woken until `count` are woken for the key.
  // Returns the newly marked ones.
  std::vector<TicketId> Wake(const KeyName& key, KeyType type, size_t count);
  // Whether a client was woken for the key, and still has its ticket.
  bool HasWoken(const KeyName& key, KeyType type) const;
  // The groups whose consumers wait for the stream.
  std::vector<std::string> WaitingGroups(const KeyName& key) const;
  // Marks the tickets of up to `count` further consumers of the group as woken, and returns them.
  std::vector<TicketId> WakeGroup(const KeyName& key, const std::string& group, size_t count);
  // The same for the first consumer that claims, if there is one.
  std::vector<TicketId> WakeClaimer(const KeyName& key, const std::string& group);

  // The tickets of one node, in order.
  std::vector<TicketId> TicketsOf(NodeId node) const;
  // Adds up the TicketSum of the node's tickets that are not woken.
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
    size_t woken = 0;  // clients that were woken for this key, and still have their tickets
  };
  struct Entry {
    Ticket ticket;
    bool woken = false;
    size_t woken_for = 0;  // an index into the ticket's keys
  };

  TicketId MarkWoken(TicketId id, const KeyName& key, Line* line);
  void LeaveLines(const Ticket& ticket);
  void EraseIfEmpty(const LineView& name);

  absl::btree_map<TicketId, Entry> tickets_;
  absl::flat_hash_map<LineName, Line, HashName, SameName> lines_;
  size_t places_ = 0;
};

}  // namespace cartwheel
