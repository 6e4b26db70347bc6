// Round: programs that run together at their home. One question to other replicas confirms all
// their keys, all run in one step, and their writes leave as one batch. Slots may share a round if
// they have the same nodes. Plain data of the Coordinator (coordinator_round.cc).
#pragma once

#include <absl/container/inlined_vector.h>

#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "cluster/api/types.h"
#include "commands/program_call.h"

namespace cartwheel {

class SlicedCall;
struct Minted;

struct Round {
  static constexpr size_t kKeptBytes = 4096;  // of buffers, for the next round
  struct Entry {
    NodeId from = 0;  // the node that asked; this one for its own clients
    uint64_t request = 0;
    Bytes bytes = {};        // the call, encoded
    bool when_full = false;  // ProgramRequest::when_full
    TicketId ticket = {};    // of its client, if that may wait
    uint64_t since = 0;      // since when the client has waited; 0: not yet
    uint64_t name = 0;       // ProgramRequest::name; 0: it needs no witnesses
    int64_t sent_us = 0;     // when it got that name
    uint64_t placement = 0;  // ProgramRequest::placement
    bool denied = false;     // by a witness: it must not run
    bool called = false;     // one of the client's keys may have something
    uint64_t caller = 0;     // the round that has called it; 0: a merge
    bool answered = false;   // its client waits, or it was refused
    bool is_long = false;    // it needs slices, and a round of its own
    uint16_t slot = 0;
    int64_t joined_us = 0;  // its first round
    ProgramCall call = {};  // its views point into `bytes`
    ProgramOutcome outcome = {};

    // After `bytes` has changed or moved.
    bool Decode() {
      if (!call.commands.empty() || !call.watched.empty()) call = {};
      if (bytes.is_large()) call.source = bytes;
      return DecodeCall(bytes, &call);
    }
    // LPUSH and the like: they take nothing.
    bool OnlyInserts() const;
  };

  // The latest run of a long program (coordinator_slices.h).
  struct Sliced {
    // The version of a key that the run has copied.
    struct Input {
      uint64_t hash;
      uint64_t mark;
      uint64_t flushed_before;
      bool operator==(const Input&) const = default;
    };
    std::shared_ptr<SlicedCall> call;
    std::vector<Input> inputs;
    int64_t since_us = 0;  // when the first run began
    NodeId home = 0;       // of the slot, at that time
    int conflicts = 0;     // runs whose keys changed meanwhile
  };

  uint64_t number = 0;  // they count up; what runs later for a late key keeps it
  absl::InlinedVector<uint16_t, 4> slots;
  size_t waits = 0;              // slots in which an earlier round is not answered yet
  bool gathers = false;          // it takes programs of this turn
  bool goes_first = false;       // its clients were called: it runs before those that were there
  bool settled = true;           // all its slots have the same nodes, as when it began
  std::deque<Entry> entries;     // in the order in which they run
  std::vector<Key> late;         // keys that a program named only while it ran
  Workspace workspace;           // all keys, once they are asked about
  std::vector<Position> places;  // where each of them is stored
  std::vector<uint64_t> have;    // the hash of each of them that the others were told
  std::vector<bool> lacked;      // by key: a node that has answered lacks some of this node's copy
  bool has_copies = true;        // this node could read its copy of every key
  bool knows_all = true;         // and there was something of each
  size_t largest = 0;            // bytes of a value that is read or made, about
  size_t calls = 0;              // clients that it has called, and that are not served yet
  bool ran = false;
  bool stored = false;  // W nodes hold its writes
  // One of its programs has changed several keys. Later rounds wait until W nodes hold all of that:
  // their writes could spread one key's part, and the rest could be lost with this node.
  bool binds = false;
  bool is_bound = false;  // it is confirmed, and waits for such a round
  bool doomed = false;    // it has read what an earlier round failed to store
  uint64_t time = 0;      // hybrid, of all that it writes; 0: not known yet
  Rope writes;            // WritesRequest::writes
  std::string receipts;   // WritesRequest::receipts
  Sliced sliced;
  // This node's sum of the slot when it asked, if all answers had the same. That confirms every
  // key.
  std::optional<uint64_t> slot_sum;

  bool IsLong() const { return !entries.empty() && entries.front().is_long; }
  bool IsLacked(size_t key) const { return key < lacked.size() && lacked[key]; }
  // A DEL looks at no value and makes none.
  bool OnlyRemoves() const;
  bool RemovesAny() const;
  // Whether all commands of all programs have the flag.
  bool AllHave(CommandFlag flag) const;
  // Takes over a program from another place, as its last one.
  Entry& Add(Entry&& entry);
  // Pushes overtake the clients before them that may wait. Those then need not wait at all.
  void PutPushesFirst();

  void AddWrite(const Key& key, const Minted& minted);

  // For witnesses (cluster/context/witness.h).
  std::string Names() const;
  void Deny(std::string_view names);
  // Whether a witness may have denied a program before that time, which it does not remember.
  bool HasNamesBefore(int64_t us) const;
  // If the answers also rest on writes of earlier rounds, only clients that may wait get receipts.
  void WriteReceipts(bool rests_on_others);

  void Clear() {
    if (sliced.call) sliced = {};
    slots.clear();
    waits = 0;
    gathers = goes_first = false;
    settled = true;
    entries.clear();
    late.clear();
    workspace.Clear();
    places.clear();
    have.clear();
    has_copies = knows_all = true;
    largest = 0;
    calls = 0;
    ran = stored = binds = is_bound = doomed = false;
    time = 0;
    writes.Clear();
    receipts.clear();
    if (receipts.capacity() > kKeptBytes) receipts.shrink_to_fit();
  }
};

}  // namespace cartwheel
