// Round: programs that run together at their home, in one step. Their writes leave as one batch.
// Peers vote on that batch, or else one question has confirmed all keys before. Slots may share a
// round if they have the same nodes. It is plain data: RoundDriver moves it through its stages.
#pragma once

#include <algorithm>
#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/clock.h"
#include "base/memory_budgets.h"
#include "cluster/api/types.h"
#include "cluster/programs/shared/batched.h"
#include "cluster/programs/shared/program_head.h"
#include "cluster/programs/shared/round_ballot.h"
#include "cluster/quorum/operations/operation.h"
#include "cluster/quorum/operations/round_keys.h"
#include "commands/program_call.h"
#include "storage/excerpt.h"

namespace cartwheel {

inline constexpr const char* kTooLargeTogether =
    "the values of this command are too large together";

struct Copies;
struct KnownRing;
class Replica;
class ScriptKeys;
class SlicedCall;

struct Round final : RoundKeys {
  static constexpr size_t kKeptBytes = 4096;  // of buffers, for the next round
  static constexpr size_t kMostPrograms = 1024;
  // A program that moves more bytes gets a round of its own.
  static constexpr size_t kMostSharedBytes = 64 << 10;

  struct Entry : ProgramHead {
    Bytes bytes = {};       // the call, encoded
    bool denied = false;    // a witness has denied it, so it must not run
    bool woken = false;     // one of the client's keys may have something
    uint64_t woken_by = 0;  // the round that woke its client; 0: a merge did
    bool answered = false;  // its client waits, or it was refused
    bool is_long = false;   // it needs slices, and a round of its own
    bool is_cold = false;   // so far only because of a page
    uint64_t seed = 0;  // of a script: each run draws the same numbers, and so names the same keys
    int64_t joined_us = 0;  // when it joined its first round
    // Of a call in a transaction across slots. Its round has only calls of that transaction.
    TransactionHead transaction = {};
    std::shared_ptr<size_t> charges = {};  // the bytes that all its rounds hold on this node
    uint32_t index = 0;                    // in the transaction
    ProgramCall call = {};                 // its views point into `bytes`
    ProgramOutcome outcome = {};

    // Call this after `bytes` has changed or moved.
    bool Decode() {
      if (!call.commands.empty() || !call.watched.empty()) call = {};
      if (bytes.is_large()) call.source = bytes;
      return DecodeCall(bytes, &call);
    }
    // Whether its commands take nothing away, like LPUSH.
    bool OnlyInserts() const;
    bool HasScript() const;
    bool Peeks() const;
  };

  // The latest run of a long program (slices.h).
  struct Sliced {
    std::shared_ptr<SlicedCall> call;
    std::shared_ptr<Copies> inputs;  // the run adds the keys that it names late
    std::shared_ptr<ScriptKeys> keys;
    uint64_t slot_sum = 0;  // this node's, when the run began
    size_t confirmed = 0;   // inputs that were confirmed before the run
    int64_t since_us = 0;   // when the first run began
    NodeId home = 0;        // the slot's home at that time
    int conflicts = 0;      // runs whose keys changed meanwhile
  };

  struct Excerpt {
    size_t key;  // its index in `places`
    std::vector<StringRange> ranges;
    size_t record_bytes;  // of the whole string
  };

  uint64_t number = 0;        // counts up; a round that RunLater splits off keeps the number
  size_t waits = 0;           // slots in which an earlier round is not answered yet
  bool gathers = false;       // it takes programs of this turn
  bool goes_first = false;    // its clients were woken, so it overtakes waiting rounds
  bool is_followed = false;   // a peer's later program waits for its end (RoundLines::Follow)
  std::deque<Entry> entries;  // in the order in which they run
  Batched batched;            // in the place of `entries`, until the round unfolds
  std::vector<Key> late;      // keys that a program named only while it ran
  Workspace workspace;        // all keys, from the time when the round asks
  std::vector<bool> lacked;   // by key: a node that answered lacks part of this node's copy
  size_t largest = 0;         // about the size of the largest value read or made
  size_t stored_bytes = 0;    // of this node's copies of all keys
  size_t loaded_charge = 0;   // these two are its parts of Entry::charges: for its keys,
  size_t made_charge = 0;     // and for its replies and writes
  size_t woken_clients = 0;   // only those that are not served yet
  bool ran = false;
  // One of its programs has changed several keys. Later rounds wait until W nodes hold these
  // writes. Otherwise they could spread one key's change, while the rest is lost with this node.
  bool binds = false;
  bool is_bound = false;  // it is confirmed, and waits for such a round
  bool doomed = false;    // it has read writes that an earlier round failed to store
  // Its transaction publishes. Once answered, it stays in its lines until RoundAnswers::LetGo.
  bool lingers = false;
  bool has_answered_early = false;
  uint64_t time = 0;  // the hybrid time of all its writes; 0: not known yet
  Sliced sliced;
  RoundBallot ballot;
  std::vector<Excerpt> excerpts;  // of its large strings, if that is all it needs
  bool has_fetched = false;       // it has waited for their pieces
  // This node's sum of the slot when it asked. It stays set only if all answers had the same sum,
  // which confirms every key.
  std::optional<uint64_t> slot_sum;

  bool is_batched() const { return !batched.empty(); }
  KeyName KeyAt(size_t index) const override {
    return is_batched() ? batched.keys[index] : KeyName(workspace.entries()[index].key);
  }
  // Adds each key of the batched commands to `places`, once.
  void NoteBatchedKeys(const KnownRing& ring);
  // Gives each batched command an entry. The round must not have run. It keeps its confirmations.
  void Unfold();
  // The same for the commands from `first` on, after the earlier ones have run.
  void UnfoldFrom(size_t first);
  // The peers have refused this run. The round unfolds, and lists all keys that the run has used.
  void ForgetRun();
  // Logs the lines of a script, or keeps them until the vote is won.
  void Log(const NodeStep& step, ProgramOutcome* outcome);
  // Calls visit(const ProgramHead&) for each batched command.
  template <typename Visit>
  void ForEachBatched(const Visit& visit) const {
    for (size_t i = 0; i < batched.size(); ++i) visit(batched.HeadOf(i));
  }
  // The id of the transaction across slots that it is a part of, or 0.
  uint64_t transaction() const { return entries.empty() ? 0 : entries.front().transaction.id; }
  // Whether its writes wait in `ballot` when it has run.
  bool IsUnstored() const { return is_voted || transaction() != 0; }
  bool IsLong() const { return !entries.empty() && entries.front().is_long; }
  bool RunsLongScript() const override {
    return IsLong() && !entries.front().is_cold && entries.front().HasScript();
  }
  // Whether one of its programs would delay the programs of other slots.
  bool IsUneven() const {
    return slots.size() > 1 && (largest > kMostSharedBytes || !has_copies || IsLong());
  }
  // Whether the replicas get the whole collection in place of its delta.
  static bool SendsAll(bool is_lacked, const Object& delta, const Object& collection);
  // Whether all commands remove keys, like DEL. Those read no value and make none.
  bool OnlyRemoves() const;
  bool RemovesAny() const;
  // Whether all commands of all programs have the flag.
  bool AllHave(CommandFlag flag) const;
  // Whether the client of a program may wait.
  bool HasTickets() const;
  // Whether it has a program of the sender and slot.
  bool HasProgramOf(NodeId sender, uint16_t slot) const;
  bool OnlyReads() const override { return AllHave(kReadonly); }
  bool AnyPeeks() const override;
  bool WantsSameSlots() const override { return batched.same_slots != 0; }
  // Whether its keys are too large to be in memory together.
  bool IsOversized() const {
    const size_t of_others =
        transaction() != 0 ? *entries.front().charges - loaded_charge - made_charge : 0;
    return (places.size() > 1 || of_others > 0) && of_others + LoadedBytes() > kMostLoadedBytes;
  }
  // The rounds of a transaction stay in memory until it ends, so they share one bound.
  void Charge(size_t* part, size_t bytes) {
    if (transaction() != 0) *entries.front().charges += bytes - std::exchange(*part, bytes);
  }
  // Before its programs move to other rounds.
  void Refund() {
    Charge(&loaded_charge, 0);
    Charge(&made_charge, 0);
  }
  bool IsOverdrawn() const {
    return transaction() != 0 && *entries.front().charges > kMostLoadedBytes && !NeedsNoValues();
  }
  size_t LoadedBytes() const {
    size_t bytes = stored_bytes;
    for (const Excerpt& excerpt : excerpts) bytes -= std::min(bytes, excerpt.record_bytes);
    return bytes;
  }
  // Whether no command looks at the bytes of a string.
  bool NeedsNoValues() const;
  // Whether each command reads one short part of a string.
  bool OnlyReadsParts() const;
  // Moves a program to the end of this round.
  Entry& Add(Entry&& entry);
  // Pushes overtake earlier programs whose clients may wait. Those clients then need not wait.
  void PutPushesFirst();

  // Returns one time for all keys. It is later than every version that the programs may replace.
  uint64_t Time(Replica* replica, const Now& now);

  // For witnesses (cluster/shared/witness.h).
  std::string Names() const override;
  void Deny(std::string_view names);
  // Whether a program got its name before `us`. A witness may have denied it and forgotten that.
  bool HasNamesBefore(int64_t us) const { return OldestNameUs() < us; }
  // INT64_MAX if no program has a name.
  int64_t OldestNameUs() const;
  // If the answers also rest on writes of earlier rounds, only clients that may wait get receipts.
  void WriteReceipts(bool rests_on_others);
  void AddReceipt(uint64_t name, bool keeps_order, const ProgramOutcome& outcome);

  void Clear() override;
};

// Only for an operation that is a round.
inline Round& RoundOf(const Operation& op) { return static_cast<Round&>(*op.round); }

}  // namespace cartwheel
