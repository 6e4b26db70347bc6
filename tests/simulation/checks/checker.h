// Checker: checks the rules that hold in every run, whatever the faults. It sees every client
// operation, every image that a replica stores, and the final copies. One map holds the dot of
// every minted version, with the context that its write covers. So each check takes constant time
// per operation. The rules are:
//   - A dot has one value, and the node that it names is its minter.
//   - Every value comes from a client's write.
//   - The answer to a DYN.PUT holds the given context and the put's own dot. Only a long one may
//     gain more: versions that are replaced.
//   - If an acknowledged write covers a version, later reads and the final copies lack it.
//   - A plain put replaces every write that was acknowledged before it began, also one that its
//     minter lacked. Otherwise that value would return after the put's expiry. This needs 2W > N,
//     no fallback, and no replica that has lost data and not got it back.
//   - Every later read has an acknowledged write in its context, unless an acknowledged write
//     covers it. This needs R + W > N. It also needs all answers to both operations to come from
//     replicas. A replica that lost its tail must have caught up.
//   - At the end, an acknowledged write is there, or a chain of covering writes leads to one that
//     is.
//   - If only INCRs write a number, it contains each acknowledged one, and none twice.
//   - A program has read every write that was acknowledged before it began.
//   - EXECs write some keys together. A program that begins after an EXEC's answer sees that EXEC,
//     or a later one, in each key (checker_programs.cc).
//   - An EXEC replaces only versions that its client had seen when it watched the key.
//   - Every operation gets its answer by its deadline.
// If a loss of power may take an acknowledged write, that write counts as unknown (see Lost).
// The checker keeps the first violation, which ends the run.
#pragma once

#include <absl/container/flat_hash_map.h>
#include <absl/container/flat_hash_set.h>
#include <absl/container/inlined_vector.h>
#include <absl/functional/function_ref.h>

#include <cstdint>
#include <functional>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <tuple>
#include <utility>
#include <vector>

#include "cluster/api/client_op.h"
#include "storage/object.h"

namespace cartwheel::sim {

class Checker {
 public:
  // `tombstones_go`: replicas may drop dead versions for good within the run.
  explicit Checker(bool tombstones_go) : tombstones_go_(tombstones_go) {}

  // Adds a key that the clients will use, and returns its number.
  size_t AddKey(const Key& key, const Position& position);

  // Whether any two write quorums share a replica: 2W > N.
  void set_writes_overlap(bool overlap) { writes_overlap_ = overlap; }

  // `lacks_data` returns whether some node has yet to get back what its disk has lost.
  void set_lacks_data(std::function<bool()> lacks_data) { lacks_data_ = std::move(lacks_data); }

  // The ring's only node may drop a key in the place of a tombstone.
  void set_is_alone(bool is_alone) { is_alone_ = is_alone; }

  // Clients write the key by INCR alone.
  void CountExactly(size_t key) { keys_[key].exact = true; }

  // Programs write these `count` adjacent keys only together, with one value for all of them. Some
  // of the programs also increment the key `counter`.
  void AddGroup(size_t first, size_t count, size_t counter);
  // A key that a client watches, with the context of the client's read.
  struct Watched {
    size_t key = 0;
    CausalContext read;
  };
  // Call this after Final has seen all keys.
  void FinalGroups();

  // Notes an operation that a client is about to send. Exactly one End or Abandoned must follow.
  void Begin(uint64_t id, size_t key, const ClientOp& op, int64_t now_us, int64_t deadline_us);
  // `late_us`: how long the operation's node stood still meanwhile.
  void End(uint64_t id, const Answer& answer, int64_t now_us, int64_t late_us);
  // Notes the keys that an EXEC watches. Call it after Begin.
  void Watch(uint64_t id, std::vector<Watched> watched) {
    pending_.at(id).watched = std::move(watched);
  }
  // The operation's node died, so its outcome is unknown.
  void Abandoned(uint64_t id);

  // The voter may be the first to store that home's versions of the key.
  void OnVote(uint64_t voter, uint64_t home, std::string_view key) {
    votes_.insert({voter, home, std::string(key)});
  }
  // Notes an image that `node` stores. `given`: the context of the write that this step mints, if
  // known.
  void OnPut(uint64_t node, const Position& position, std::string_view image,
             const CausalContext* given, int64_t now_us);

  // A replica drops its copy for good, because all replicas know that it is dead. The versions in
  // the copy now count as acknowledged.
  void OnDrop(const Position& position, std::string_view image, int64_t now_us);

  // A replica forgets most of a long context, because all replicas hold the same object.
  void OnPrune(const Position& position, std::string_view image);

  // Disks lose their unsynced data. Writes acknowledged since `since_us` may be gone. So may writes
  // that are minted already and are acknowledged later.
  void Lost(int64_t since_us, int64_t now_us);

  // `ripe_ms` returns the latest expiry that allows a key's replicas to drop a value for good. It
  // goes by the clocks of so many replicas that every unanimous vote includes one of them.
  void set_ripe_ms(std::function<int64_t(size_t key)> ripe_ms) { ripe_ms_ = std::move(ripe_ms); }

  // Checks a key's final state. Call it after all replicas were found equal.
  void Final(size_t key, const Object& object);

  bool failed() const { return failure_.has_value(); }
  const std::optional<std::string>& failure() const { return failure_; }
  void Fail(std::string what);
  size_t pending() const { return pending_.size(); }
  // The ids of the unanswered operations, for the failure message.
  std::vector<uint64_t> Pending() const;

  struct Counts {
    uint64_t operations = 0;
    uint64_t acknowledged_writes = 0;
    uint64_t unknown_writes = 0;
    uint64_t reads = 0;
    uint64_t failed_reads = 0;
    uint64_t versions = 0;
    uint64_t dropped = 0;       // dead versions that replicas dropped since they last started
    uint64_t sloppy = 0;        // answers with the help of fallbacks
    uint64_t transactions = 0;  // EXECs and MSETs of several keys that were acknowledged
    uint64_t watches_kept = 0;  // of them, those that watched
    uint64_t watches_lost = 0;  // EXECs that did not run
    uint64_t whole_reads = 0;   // programs that read several keys, and had to see an EXEC
    uint64_t popped = 0;        // elements, by clients that waited for them
    uint64_t twins = 0;         // writes that were minted twice under one operation id
    // Final values with a twin that an acknowledged write covered (docs/internals/versions.md).
    uint64_t twins_back = 0;
    uint64_t twins_shown = 0;  // those that a GET shows
  };
  const Counts& counts() const { return counts_; }

 private:
  enum class Type : uint8_t { kRead, kPut, kPlainPut, kDelete, kProgram, kTogether, kOther };
  struct Version {
    Sibling sibling;  // without its bytes
    uint64_t bytes_hash = 0;
    int64_t size = 0;
    int64_t number = 0;      // the bytes as a number, if they are one
    bool rewritten = false;  // EXPIRE or PERSIST made it from a version of the same value
    bool dead = false;       // in all copies seen so far, the bytes had expired
    CausalContext cover;     // the versions that its write replaces; may hold its own dot
    int64_t minted_us = 0;
    bool may_be_acknowledged = false;  // one of several candidates for an acknowledged delete
    bool acknowledged = false;
    int64_t acknowledged_us = INT64_MAX;
    bool sloppy = false;             // it was acknowledged with the help of fallbacks
    bool covers = false;             // its acknowledgement also proves that `cover` is replaced
    bool dropped = false;            // for good, by some replica
    int64_t covered_us = INT64_MAX;  // when an acknowledged write covered it
    // The same for a write that needed no fallback. A read of R replicas cannot miss that write.
    int64_t strictly_covered_us = INT64_MAX;
    // When a plain put was acknowledged that began after this write's acknowledgement.
    int64_t overwritten_us = INT64_MAX;
  };
  struct WrittenValue {
    std::optional<CausalContext> given;  // the context of its write, if that had one
    uint64_t operation = 0;  // of its first version; EXPIRE makes others of the same value
    uint64_t time = 0;       // of that version
  };
  struct CountedIncr {
    int64_t acknowledged_us = 0;
    bool sloppy = false;
  };
  // Keys that share a slot. An EXEC has one time: that of its version of the first key.
  struct Group {
    struct Settled {
      uint64_t time = 0;
      int64_t acknowledged_us = 0;
    };
    size_t first = 0;
    size_t count = 0;
    size_t counter = 0;
    std::vector<Settled> settled;  // EXECs that W replicas hold
    uint64_t latest = 0;           // the latest of their times
  };
  struct KeyState {
    Key key;
    std::vector<Version> versions;                 // in the order of minting
    absl::flat_hash_map<uint64_t, size_t> by_dot;  // hash of the dot to the version
    // The versions of one client write: several when it was minted more than once.
    absl::flat_hash_map<uint64_t, absl::InlinedVector<size_t, 1>> by_operation;
    // By the hash of the bytes.
    absl::flat_hash_map<uint64_t, WrittenValue> values;
    absl::flat_hash_set<uint64_t> appended;  // hashes of the tokens
    int64_t increments = 0;
    int64_t expiry_asked_us = INT64_MIN / 2;
    int64_t erased_us = -1;
    bool exact = false;
    std::vector<CountedIncr> counted;
    std::vector<size_t> uncovered;  // versions that no acknowledged write covers
    std::vector<size_t> unseen_acknowledged;
    std::vector<size_t> not_overwritten;  // acknowledged without a fallback
    std::optional<size_t> group;
    uint64_t last_hash = 0;  // of the bytes of the newest version at the end
  };
  struct Operation {
    Type type = Type::kOther;
    size_t key = 0;
    int64_t began_us = 0;
    int64_t deadline_us = 0;
    Kind kind = Kind::kValue;
    uint64_t bytes_hash = 0;
    bool bytes_matter = false;
    bool met_loss = false;  // a put that began while a node lacked data
    bool sloppy = false;    // it was answered with the help of fallbacks
    CausalContext given;
    std::vector<std::string> words;  // of a program
    // For a program over the keys of a group. If it writes, `bytes_hash` is the hash of its value.
    bool reads = false;
    bool counts = false;
    uint64_t must_see = 0;  // the time of the latest EXEC that was answered before it began
    std::vector<Watched> watched;
  };

  static uint64_t HashOf(const Position& position);
  static uint64_t HashOf(const Dot& dot);
  const Version* Find(const KeyState& state, const Dot& dot) const;
  void Meet(KeyState* state, uint64_t node, const Object& object, const Sibling& sibling,
            const CausalContext* given, int64_t now_us);
  static void CoverFirstVersion(const KeyState& state, Version* version);
  static bool WasOriginReplaced(const KeyState& state, const Sibling& copy);
  void MeetAgain(const KeyState& state, const Sibling& sibling, Version* known);
  bool KnownValue(const KeyState& state, std::string_view bytes) const;
  void CheckRead(const KeyState& state, const Object& object, const Operation& op);
  void CheckNumber(const KeyState& state, const Object& object, int64_t least);
  void EndPut(const Operation& op, const PutAnswer& answer, int64_t now_us);
  static void Overwrite(KeyState* state, int64_t began_us, int64_t now_us);
  void CheckNotOverwritten(const KeyState& state, const Sibling& sibling, const Version& version,
                           int64_t began_us);
  void EndReplacedPut(const Operation& op, KeyState* state, int64_t now_us);
  void EndProgram(const Operation& op, const std::string& reply, int64_t now_us);
  void EndReplace(const Operation& op, int64_t now_us);
  void BeginProgram(Operation* op, const ProgramOperation& program);
  void BeginTogether(Operation* op, const ProgramOperation& program);
  void EndTogether(const Operation& op, const std::string& reply, int64_t now_us);
  void EndWritten(const Operation& op, int64_t now_us);
  void CheckTogether(const Operation& op, const std::vector<std::string>& values);
  void CheckWatched(const Operation& op, size_t key, const Version& written);
  void CheckProgram(const KeyState& state, const Operation& op, const Version& written);
  void ForgetSettled(int64_t since_us);
  void EndDelete(const Operation& op, const DeleteAnswer& answer, int64_t now_us);
  // The key's versions minted since `since_us` that `wanted` accepts, newest first.
  static std::vector<size_t> MintedSince(const KeyState& state, int64_t since_us,
                                         absl::FunctionRef<bool(const Version&)> wanted);
  // An acknowledged write covers those versions for which `covers(index)` holds.
  static void Cover(KeyState* state, int64_t now_us, bool sloppy,
                    absl::FunctionRef<bool(size_t index)> covers);
  // `covers`: exactly this version is known to be stored, so the versions that it covers are gone.
  void Acknowledge(KeyState* state, size_t version, int64_t now_us, bool sloppy,
                   bool covers = true);
  void Forget(KeyState* state, const CausalContext& context);
  // Marks the versions that `version` covers as replaced, by a write acknowledged at `now_us`.
  void Cover(KeyState* state, size_t version, int64_t now_us);
  bool Knows(const KeyState& state, const CausalContext& context, const Version& version) const;
  std::string Describe(const KeyState& state, const Version& version) const;

  // Whether all replicas may drop the sibling together one day. Nothing then shows that it existed.
  bool MayBeDropped(const Sibling& sibling) const {
    return tombstones_go_ &&
           (sibling.kind == Kind::kTombstone || sibling.expires_at_ms != 0 || sibling.is_orphan());
  }
  // Like MayBeDropped, but an expiry must also have passed by the clocks that decide (`ripe_ms_`).
  bool MayBeGone(const KeyState& state, const Sibling& sibling) const;
  bool IsBeingDeleted(size_t key) const;
  static bool HasCoveredTwin(const KeyState& state, const Sibling& sibling);

  const bool tombstones_go_;
  bool writes_overlap_ = false;
  bool is_alone_ = false;
  std::function<bool()> lacks_data_ = [] { return false; };
  std::function<int64_t(size_t key)> ripe_ms_;
  int64_t lost_us_ = -1;  // when a disk last lost acknowledged writes
  std::vector<KeyState> keys_;
  std::vector<Group> groups_;
  absl::flat_hash_map<uint64_t, size_t> key_by_position_;
  absl::flat_hash_map<uint64_t, Operation> pending_;
  std::optional<std::string> failure_;
  std::set<std::tuple<uint64_t, uint64_t, std::string>> votes_;
  Counts counts_;
};

}  // namespace cartwheel::sim
