// ClientOp is a request to the core, and Answer is its result. server/ may split one command into
// several operations (MGET, DEL a b c). The core answers each exactly once, within 2 x
// replica-timeout + 100 ms. Time in which a long program holds the slot does not count. A
// RepairOperation takes as long as it needs. Waiting programs and searches have own timeouts.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "base/status.h"
#include "cluster/api/resolver_change.h"
#include "cluster/api/search.h"
#include "cluster/api/sites.h"
#include "cluster/api/step.h"
#include "cluster/api/strict.h"
#include "cluster/api/tool_note.h"
#include "cluster/api/types.h"
#include "commands/execution.h"
#include "commands/reply_bound.h"
#include "commands/running_script.h"
#include "storage/object.h"

namespace cartwheel {

// The id of an operation whose answer is not needed.
inline constexpr uint64_t kNobody = UINT64_MAX;
// A node's driver uses the ids below this. Those from here on are for the node's own operations.
inline constexpr uint64_t kFirstOwnOperation = uint64_t{3} << 61;
// A guest is an operation of another site's client (cluster/sites/home/gateway.h).
inline constexpr uint64_t kFirstGuest = uint64_t{1} << 63;
constexpr bool IsGuest(uint64_t client) { return client != kNobody && client >= kFirstGuest; }

// An r or w of 0 means the ring's default. The server refuses values above N.

// GET, DYN.GET, EXISTS, TTL and the like: merges R replicas. With `explain`, asks all N and lists
// each answer.
struct ReadOperation {
  Key key;
  uint8_t r = 0;
  bool explain = false;
  bool peeks = false;    // the read counts as no use, and its answer reports the uses
  bool watches = false;  // the answer may have `watched` in the place of the object
  // If a copy is larger, the answer is a ProgramAnswer whose reply is a refusal.
  ReplyBound bound = {};
};

// A write that needs no read. Without a context it is a plain SET, which replaces all of the
// minter's versions. With a context it is a DYN.PUT or DYN.DEL, which replaces the covered
// versions.
struct PutOperation {
  Key key;
  std::optional<CausalContext> context;
  Kind kind = Kind::kValue;
  Bytes bytes;
  int64_t expires_at_ms = 0;
  uint8_t w = 0;
  // The retried siblings that the context's reader saw (storage/object.h). The write also replaces
  // their twins.
  std::vector<Replaced> replaces = {};
};

// A plain DEL reads R replicas. If the key is live, a tombstone replaces their versions and the
// minter's.
struct DeleteOperation {
  Key key;
  uint8_t r = 0;
  uint8_t w = 0;
};

// A command that reads before it writes, or uses several keys atomically. It runs at the home of
// its slot.
struct ProgramOperation {
  Key key;     // any of its keys, which all share a slot
  Bytes call;  // a ProgramCall, encoded
  uint8_t r = 0;
  uint8_t w = 0;
  uint32_t connection = 0;  // the writes of one connection keep their order; several may share one
  // For a call that may wait: the same call for its keys in other slots. The coordinator tries them
  // in order, until one finds something.
  std::vector<std::pair<Key, std::string>> others = {};
  // If not 0, the client has waited since then, under the other mode of its database.
  int64_t asked_us = 0;
};
// Ends a program's wait. The program answers at once, unless it has just found something. This
// operation has no answer of its own.
enum class WaitEnd : uint8_t {
  kNot,
  kTimeout,    // as if its timeout were over
  kUnblocked,  // CLIENT UNBLOCK with ERROR
  kGone,       // its client is gone
};
struct EndWaitOperation {
  uint64_t operation = 0;  // ClientOp::id
  WaitEnd how = WaitEnd::kGone;
};

// Asks all live members for their long scripts. Each member first kills its busy scripts of that
// kind.
struct ScriptsOperation {
  ScriptKind kill = ScriptKind::kNone;
  bool libraries_changed = false;  // each peer also sets Effects::libraries_changed
};

// One page of the ring's keys of a db, from a cursor on.
struct ScanOperation {
  uint32_t db = 0;
  uint64_t cursor = 0;
  uint32_t count = 10;  // about how many keys to look at, at least 1
  uint8_t r = 0;
  bool whole = false;      // covers all slots, whatever the mode
  bool conflicts = false;  // lists only the keys in conflict
  uint16_t last_slot = kSlotCount - 1;
};

// How many keys of a db have a value, over the whole ring.
struct CountOperation {
  uint32_t db = 0;
  bool whole = false;  // as in ScanOperation
  // Also counts the keys with an expiry. It hardly waits for a silent replica, and leaves out the
  // partitions that nobody has counted.
  bool for_info = false;
  bool lists_databases = false;  // with for_info: counts nothing, and only finds those in use
};

// An operator's commands. The register decides them.
struct JoinOperation {
  Address peer;         // its bus address
  NodeId replaces = 0;  // the member whose place this node takes
};
struct LeaveOperation {};
struct RemoveOperation {
  std::vector<NodeId> nodes;
  bool force = false;
};
struct SettingsOperation {
  QuorumSettings settings;
};
struct UpgradeOperation {};
struct FlushOperation {
  std::optional<uint32_t> db;  // nothing: all
};

// PUBLISH, SPUBLISH: sends the message to every live member, without acknowledgement. A slow peer
// may miss it, as in Redis Cluster. The caller must tell this node's own subscribers.
struct PublishOperation {
  bool sharded = false;
  std::string channel;
  std::string message;
};

// Waits until the messages that this node has published have arrived (cluster/pubsub/deliveries.h).
struct DeliveryOperation {
  std::optional<uint16_t> slot;  // if set, those of its home instead
};

// Sends a keyspace event to these peers, in the same way. It has no answer.
struct EventOperation {
  std::vector<NodeId> listeners;
  std::string channel;
  std::string message;
};

// Waits until the live peers know this node's subscribers and events
// (cluster/pubsub/ring_subscriptions.h).
struct AudienceOperation {};

// Waits until the live peers have this node's users (cluster/users/ring_users.h).
struct UsersOperation {};

// For WAIT and WAITAOF: asks the live nodes what they hold of these keys and slots, and has them
// sync it. The answer comes when all have reported, or after `patience_us`.
struct SyncOperation {
  std::vector<NodeId> nodes;
  std::vector<Key> keys;
  std::vector<uint16_t> slots;
  int64_t patience_us = 0;
  bool skips_sync = false;
};

// Compares this node's data with its live peers now. It has no deadline while it makes progress.
struct RepairOperation {};

// Reads the next bytes of a backup: an RDB file with all keys of the ring. An answer comes within
// a moment, perhaps without bytes. A failure ends the backup.
struct BackupOperation {
  uint64_t backup = 0;  // from an earlier answer; 0 begins a backup
  bool ends = false;    // gives the backup up
  // For a new backup: the form for deadlines of hash fields, and whether the client can replace
  // the first bytes at the end.
  bool for_valkey = false;
  bool can_seek = false;
  bool force = false;  // for a new backup: take the best copies in reach, also without a quorum
};

// DYN.LAYOUT db TOGETHER | SPREAD [FLUSH]. It answers Done when the change is complete, or else a
// Status.
struct LayoutOperation {
  uint32_t db = 0;
  bool together = false;
  bool flushes = false;
};

struct AnyOperation
    : std::variant<ReadOperation, PutOperation, DeleteOperation, ProgramOperation, ScanOperation,
                   CountOperation, JoinOperation, LeaveOperation, RemoveOperation,
                   SettingsOperation, FlushOperation, RepairOperation, PublishOperation,
                   EndWaitOperation, ScriptsOperation, UpgradeOperation, EventOperation,
                   AudienceOperation, UsersOperation, SyncOperation, BackupOperation, ToolNote,
                   StrictOperation, SitesOperation, SearchOperation, LayoutOperation,
                   ResolverChange, DeliveryOperation, StepOperation> {
  using variant::variant;
  AnyOperation();
  AnyOperation(const AnyOperation&);
  AnyOperation(AnyOperation&&) noexcept;
  AnyOperation& operator=(const AnyOperation&);
  AnyOperation& operator=(AnyOperation&&) noexcept;
  ~AnyOperation();
};

struct ClientOp {
  uint64_t id = 0;  // the caller's, returned with the answer
  AnyOperation operation;
  uint8_t sites = 0;  // a write is answered when so many sites have it; 0 and 1: its own
};

struct ReplicaAnswer {
  // A live version of a string. One that is stored in chunks has no beginning here.
  struct Value {
    static constexpr size_t kMostBytes = 256;

    size_t length = 0;
    std::string beginning;
  };

  NodeId node = 0;
  bool primary = true;  // one of the N; else a fallback
  int64_t answered_in_us = 0;
  Object object;                  // without bytes
  size_t different_elements = 0;  // compared with the merge
  bool same = false;              // this copy equals the merge
  std::vector<Value> values = {};
};

struct ReadAnswer {
  Object object;                        // empty context: nothing there
  std::vector<ReplicaAnswer> replicas;  // with explain only
  KeyUse use = {};                      // with peeks only
  uint64_t watched = 0;                 // if not 0, the WatchedVersion
};
struct PutAnswer {
  CausalContext context;  // the given context plus the new dot; empty for a plain write
  bool fresh = false;     // the minter had no live version of the key
};
struct DeleteAnswer {
  bool deleted = false;
  NodeId home = 0;  // as in ProgramAnswer
};
struct ProgramAnswer {
  ProgramOutcome outcome;
  NodeId home = 0;  // in a ring of several sites: the node that has run it, if that is known
};
// The program names keys of several slots. Nothing was done.
struct Scattered {};
struct ScanAnswer {
  struct Found {
    std::string key;
    KeyType type = KeyType::kString;
  };
  uint64_t cursor = 0;      // where the next page begins; 0: this was the last
  std::vector<Found> keys;  // live keys, each at most once in a page
};
struct CountAnswer {
  uint64_t keys = 0;
  uint64_t expiring = 0;
  std::vector<bool> in_use = {};  // for lists_databases: whether each database may have keys
};
struct RepairAnswer {
  uint64_t keys = 0;  // keys that changed here or at a peer
};
struct ScriptsAnswer {
  bool killed = false;
  RunningScript oldest;  // the oldest script that still runs
  size_t peers = 0;      // how many have answered
};
// What one node holds, in the order of the SyncOperation's keys and slots.
struct SyncReport {
  NodeId node = 0;
  bool has_disk = false;
  std::vector<CausalContext> contexts = {};  // a fallback gives those of its hints
  std::vector<uint64_t> sums = {};           // a fallback gives 1 if it has hints there, else 0
};
struct SyncAnswer {
  std::vector<SyncReport> reports;  // a peer has synced all that it reports, if asked to
  uint64_t own_sequence = 0;        // this node's report is on its disk once this is synced
};
struct BackupAnswer {
  uint64_t backup = 0;
  std::string bytes;
  uint32_t keys = 0;  // that begin in these bytes
  uint32_t partitions_done = 0;
  uint32_t partitions = 0;
  std::string_view signature;      // only in the last answer: it replaces the file's first bytes
  uint32_t partitions_behind = 0;  // so far; they may lack acknowledged writes
  bool has_unresolved = false;     // so far, a resolver has failed for some key
};
// The sum of a backup's answers.
struct SavedBackup {
  uint64_t keys = 0;
  uint32_t partitions_behind = 0;
};
struct Done {};
// Fewer replicas than needed answered in time. For a write the outcome is unknown, not undone.
struct NoQuorum {
  char which = 'R';  // 'R', 'W' or kOfMajority
  uint8_t needed = 0;
  uint8_t answered = 0;
};
// A program was sent to its home, which did not answer: it may or may not have run.
struct Unknown {};
// The ring is not known yet.
struct Loading {};

struct AnyResult
    : std::variant<ReadAnswer, PutAnswer, DeleteAnswer, ProgramAnswer, ScanAnswer, CountAnswer,
                   Done, NoQuorum, Unknown, Scattered, Loading, Status, RepairAnswer, ScriptsAnswer,
                   SyncAnswer, BackupAnswer, SearchAnswer, StepAnswer> {
  using variant::variant;
  AnyResult();
  AnyResult(const AnyResult&);
  AnyResult(AnyResult&&) noexcept;
  AnyResult& operator=(const AnyResult&);
  AnyResult& operator=(AnyResult&&) noexcept;
  ~AnyResult();
};

struct Answer {
  uint64_t id = 0;
  uint64_t after = 0;  // the storage sequence it must wait for
  AnyResult result;
  bool sloppy = false;  // the quorum needed fallbacks, so it may not overlap other quorums
};

}  // namespace cartwheel
