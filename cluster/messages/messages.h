// Messages: the requests and responses about data. Each travels as one frame
// (cluster/messages/frame.h). A node counts and ignores an unknown type. Type numbers are never
// reused.
//
// A request travels on the sender's own link. Its response returns on the same connection.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "base/status.h"
#include "cluster/api/health.h"
#include "cluster/api/release.h"
#include "cluster/api/told_time.h"
#include "cluster/api/types.h"
#include "cluster/messages/audience_messages.h"
#include "cluster/messages/backup_messages.h"
#include "cluster/messages/batch_messages.h"
#include "cluster/messages/cache_messages.h"
#include "cluster/messages/change_messages.h"
#include "cluster/messages/frame.h"
#include "cluster/messages/lease_messages.h"
#include "cluster/messages/long_turn_messages.h"
#include "cluster/messages/part_messages.h"
#include "cluster/messages/program_messages.h"
#include "cluster/messages/script_messages.h"
#include "cluster/messages/search_messages.h"
#include "cluster/messages/segment_messages.h"
#include "cluster/messages/site_messages.h"
#include "cluster/messages/step_messages.h"
#include "cluster/messages/strict_messages.h"
#include "cluster/messages/sync_messages.h"
#include "cluster/messages/transit.h"
#include "cluster/messages/tree_coding.h"
#include "cluster/messages/user_messages.h"
#include "cluster/messages/vote_messages.h"
#include "commands/reply_bound.h"
#include "storage/object.h"

namespace cartwheel {

// Reads one key. A replica with the same VersionHash answers kSame. A fallback answers with the
// copies that it keeps for others.
struct ReadRequest {
  static constexpr uint8_t kType = 10;
  uint64_t request = 0;
  uint64_t epoch = 0;
  uint64_t have = 0;  // the asker's VersionHash, 0: nothing
  bool fallback = false;
  uint32_t db = 0;
  std::string_view key;
  bool peeks = false;  // ReadOperation::peeks
  uint16_t slot = 0;
  bool wants_hash = false;  // a replica sends its VersionHash, and no object
  ReplyBound bound = {};    // a replica with a larger object sends only its size
};
enum class ReadStatus : uint8_t { kObject = 0, kSame = 1, kNothing = 2, kFailed = 3 };
struct ReadResponse {
  static constexpr uint8_t kType = 11;
  uint64_t request = 0;
  ReadStatus status = ReadStatus::kNothing;
  bool behind =
      false;  // may lack acknowledged writes, so does not count (cluster/shared/catch_up.h)
  uint64_t placement = 0;        // as the answering node knows it
  std::string_view object = {};  // with kObject, encoded
  uint64_t floor = 0;            // NodeContext::FloorOf
  KeyUse use = {};               // if the read peeks
  uint16_t slot = 0;
  uint64_t hash = 0;  // with kSame, if the request wants it

  std::string_view& body() { return object; }
};

// Asks a replica whether it has the same versions of these keys
// (cluster/quorum/reads/read_batches.h). Each key that is not the same also gets a
// ReadResponse. Its request id is `request` plus the key's index.
struct SameRequest {
  static constexpr uint8_t kType = 113;
  uint64_t request = 0;
  uint64_t epoch = 0;
  std::string_view keys;  // as in ConfirmRequest
  bool has_sums = false;
  ReplyBound bound = {};  // of each key, as in ReadRequest
};
struct SameResponse {
  static constexpr uint8_t kType = 114;
  uint64_t request = 0;
  uint64_t placement = 0;  // as the answering node knows it
  std::string_view same;   // a byte for each key: 1 if the version is the same, and counts
  // Small versions that differ, as in a ValuesResponse. They get no ReadResponse.
  std::string_view others = {};
};

// The request makes its replica read or write a large record, so the answer takes longer.
struct LargeAnswer {
  static constexpr uint8_t kType = 112;
  uint64_t request = 0;
  uint32_t bytes = 0;
  uint16_t slot = 0;
  bool is_refusal = false;  // the object exceeds ReadRequest::bound, so no response follows
};

// Read repair for a replica that a read did not ask. It names the version of `holder`, another
// replica. If the receiver's version differs, the two exchange copies (MergeRequest). Otherwise the
// receiver stays silent.
struct CompareRequest {
  static constexpr uint8_t kType = 12;
  uint64_t epoch = 0;
  uint64_t have = 0;
  NodeId holder = 0;
  uint32_t db = 0;
  std::string_view key;
  uint16_t slot = 0;
};

// Asks a replica to mint a version: to apply the write locally under a new dot. If the request is
// so late that the coordinator may have asked another node, the replica refuses it. A fallback
// mints on its hint.
struct MintRequest {
  static constexpr uint8_t kType = 14;
  uint64_t request = 0;
  uint64_t epoch = 0;
  uint64_t operation = 0;
  bool plain = true;      // the minter adds its whole context to `context`
  bool may_pass = false;  // a replica that is not up to date may leave the write to another
  bool warm = false;      // a minter has prepared the large siblings, so the write waits no more
  uint8_t attempt = 0;    // nodes that were asked before and may have minted it
  Kind kind = Kind::kValue;
  int64_t expires_at_ms = 0;
  int64_t patience_us = 0;  // after this time the coordinator asks another node
  NodeId hint_for = 0;      // 0: the asked node is one of the key's replicas
  uint32_t db = 0;
  Stamp stamp;
  std::string_view key;
  std::string_view context;   // encoded
  std::string_view replaces;  // the retried siblings and the increments in the context
  std::string_view bytes = {};
  uint16_t slot = 0;

  std::string_view& body() { return bytes; }
};
enum class MintStatus : uint8_t {
  kMinted = 0,
  kTooMany = 1,
  kFull = 2,
  kFailed = 3,
  kPassed = 4,
  kCollection = 5,
  kHeld = 6,      // a long program holds the slot: ask again
  kBusy = 7,      // the program is a script past busy-reply-threshold
  kPrepared = 8,  // the record is in memory now: ask again
};
// Carries the delta without its value, because the coordinator has that.
struct MintResponse {
  static constexpr uint8_t kType = 15;
  uint64_t request = 0;
  MintStatus status = MintStatus::kFailed;
  bool fresh = false;       // Minted::fresh
  uint64_t placement = 0;   // as the answering node knows it
  std::string_view object;  // the delta with empty bytes, encoded
  std::string_view error;
  uint16_t slot = 0;
  bool may_be_stale = false;      // the minter of a plain write may lack acknowledged writes
  std::string_view holders = {};  // of the sender's read leases (cluster/messages/lease_messages.h)
};

// "Merge this object into your copy": replication, read repair, hints, anti-entropy and transfer.
struct MergeRequest {
  static constexpr uint8_t kType = 16;
  uint64_t request = 0;  // 0: no answer is wanted
  uint64_t epoch = 0;
  bool exchange = false;  // if the merge holds more than `object`, send it back, without this flag
  bool synced = false;    // answer only after a sync, whatever the fsync policy
  bool compared = false;  // sent by anti-entropy: contains the sender's full object
  NodeId hint_for = 0;    // keep it as a hint for that node (Dynamo, section 4.6); 0: no hint
  Stamp stamp;
  uint32_t db = 0;
  std::string_view key;
  std::string_view object = {};
  uint16_t slot = 0;
  bool wants_report = false;  // the object is the delta of a put (cluster/replica/unreplaced.h)
  bool is_plain = false;      // that put has no context

  std::string_view& body() { return object; }
};
struct MergeResponse {
  static constexpr uint8_t kType = 17;
  uint64_t request = 0;
  bool stored = false;
  uint64_t placement = 0;  // as the answering node knows it
  uint16_t slot = 0;
  // These answer the deltas of puts.
  // For a plain one as in ReadResponse. For others: a round of the key has just been voided.
  bool behind = false;
  std::string_view report = {};   // cluster/replica/unreplaced.h
  std::string_view holders = {};  // as in MintResponse
};

// Asks for the keys of a run of slots, from a cursor on.
struct ScanRequest {
  static constexpr uint8_t kType = 20;
  uint64_t request = 0;
  uint64_t epoch = 0;
  uint32_t db = 0;
  uint64_t cursor = 0;
  uint16_t last_slot = 0;
  uint32_t count = 0;
  bool lean = false;       // the answer may leave out the records without a value
  bool conflicts = false;  // only the keys in conflict
};
struct ScanResponse {
  static constexpr uint8_t kType = 21;
  struct Entry {
    std::string_view key;
    KeyType type = KeyType::kNone;
    std::string_view object;  // LocalPage::Entry::object
  };
  uint64_t request = 0;
  bool failed = false;
  uint64_t next = 0;       // everything before this cursor was listed
  uint64_t placement = 0;  // as the answering node knows it
  std::vector<Entry> entries;
};

// How many keys of a db have a value in each of the given partitions. Without partitions, it asks
// which databases have a value on the node.
struct CountRequest {
  static constexpr uint8_t kType = 22;
  uint64_t request = 0;
  uint64_t epoch = 0;
  uint32_t db = 0;
  std::string_view partitions;  // varints
  bool expiring = false;
};
struct CountResponse {
  static constexpr uint8_t kType = 23;
  uint64_t request = 0;
  uint64_t placement = 0;  // as the answering node knows it
  // Varints, in the order of the partitions. If asked for, the counts of expiring keys follow.
  // Without partitions: how many databases are in use, and their numbers.
  std::string_view counts;
  bool was_early = false;  // the other replicas may have counted before its copies arrived
};

// Asks whether the peer lives, and for its time. A ping opens every link, and probes idle ones.
struct Ping {
  static constexpr uint8_t kType = 24;
  uint64_t request = 0;  // when it was sent, in the sender's mono_us
  uint64_t epoch = 0;
  Stamp stamp;
  bool off_duty = false;  // the sender runs no programs (cluster/requests/home_duty.h)
  bool full = false;      // the sender's disk has no room for values
  Release release = {};
  // Optional (cluster/shared/tool_watch.h).
  uint64_t backup_ms = 0;
  std::string imports = {};  // { id:varint heard_ms:varint }
  // Optional (cluster/shared/forgetting.h).
  uint64_t ring = 0;
  uint64_t forgotten_ms = 0;
  uint64_t voted_ms = 0;
};
struct Pong {
  static constexpr uint8_t kType = 25;
  uint64_t request = 0;
  uint64_t wall_ms = 0;  // by the answering machine's own clock
  Stamp stamp;
  bool off_duty = false;
  Release release = {};
  Vitals vitals = {};
  ToldTime time = {};
  uint64_t forgotten_ms = 0;  // as in a Ping
  uint8_t repaired_w = 0;     // cluster/node/settings_guard.h
};

// Asks whether a replica's disk has all writes that the context covers. The asker wants to drop its
// own copy.
struct HoldsRequest {
  static constexpr uint8_t kType = 50;
  uint64_t request = 0;
  uint64_t epoch = 0;
  uint32_t db = 0;
  std::string_view key;
  std::string_view context;  // encoded
  uint16_t slot = 0;
};
struct HoldsResponse {
  static constexpr uint8_t kType = 51;
  uint64_t request = 0;
  bool holds = false;
  uint64_t placement = 0;  // as the answering node knows it
  uint16_t slot = 0;
};

// Asks which of these Merkle leaves are the same on a replica's disk. The asker wants to drop its
// own copies. `leaves` := { bucket:varint sum:fixed64 }.
struct LeavesRequest {
  static constexpr uint8_t kType = 59;
  uint64_t request = 0;
  uint64_t epoch = 0;
  std::string_view leaves;
};
struct LeavesResponse {
  static constexpr uint8_t kType = 60;
  uint64_t request = 0;
  uint64_t placement = 0;  // as the answering node knows it
  std::string_view same;   // a byte for each leaf, in the order of the question: 1, or 0
};

// Asks every member whether these dead versions may be dropped (cluster/repair/reaper.h). `entries`
// is a list of (position, version hash).
struct ReapRequest {
  static constexpr uint8_t kType = 52;
  uint64_t request = 0;
  uint64_t epoch = 0;
  std::string_view entries;
  // These exist in a ring of several sites (cluster/sites/fences.h).
  uint64_t ring = 0;
  uint8_t absent = 0;            // a bit for each site that is not asked
  std::string_view actors = {};  // if there is one: the encoded context of each entry, as bytes
  uint64_t latest_ms = 0;        // when the last of the entries died (cluster/shared/forgetting.h)
};
// Only a member in the same epoch answers.
struct ReapResponse {
  static constexpr uint8_t kType = 53;
  uint64_t request = 0;
  std::string_view votes;  // a byte per entry: Reaper::Vote
};
// Drop these versions: all members have agreed, twice.
struct ReapCommit {
  static constexpr uint8_t kType = 54;
  uint64_t epoch = 0;
  Stamp stamp;
  std::string_view entries;
  uint64_t latest_ms = 0;  // as in the request, or 0 if a site has not voted
};

// Anti-entropy (Dynamo, section 4.7): one level down the tree of the keys that both nodes replicate
// (cluster/repair/merkle_tree.h). Carries the asker's sums for some tree nodes of one level.
struct TreeRequest {
  static constexpr uint8_t kType = 26;
  uint64_t request = 0;
  uint64_t epoch = 0;
  TreeLevel level = TreeLevel::kRoot;
  bool catching_up = false;  // the asker needs this comparison (cluster/shared/catch_up.h)
  uint64_t placement = 0;    // both nodes must know the same placement
  bool brief = false;        // the answer may carry only the low 16 bits of each sum
  Position from;             // with kLeaf and kMissed: earlier positions are done
  std::string_view entries;  // TreeEntry, ascending by index
};
enum class TreeStatus : uint8_t {
  kHere,
  kRefused,  // the node knows another placement than the asker, or cannot read
  kBusy,     // ask later: the node compares with another, or will begin with the asker itself
};
// Lists the tree nodes whose sums differ here, each with the level below it. A response without
// groups also ends a FetchRequest: all its objects were sent.
struct TreeResponse {
  static constexpr uint8_t kType = 27;
  uint64_t request = 0;
  TreeStatus status = TreeStatus::kHere;
  bool more = false;           // with leaves: the answer ends before `next`
  Position next;               // when there is more
  std::string_view groups;     // TreeGroup, ascending by index; with kMissed a batch of objects
  bool may_have_lost = false;  // the sender
};
// "Send me the objects at these positions" (MergeRequest): the asker has nothing there.
struct FetchRequest {
  static constexpr uint8_t kType = 28;
  uint64_t request = 0;
  uint64_t epoch = 0;
  uint64_t placement = 0;
  std::string_view positions;  // kPositionBytes each
};

// A gainer fetches its new partitions (cluster/rebalance/transfer.h): "What do you have in these
// slots that I lack?"
struct TransferRequest {
  static constexpr uint8_t kType = 56;
  uint64_t request = 0;
  uint64_t epoch = 0;
  uint64_t placement = 0;   // both nodes must know the same placement
  Position from;            // earlier positions were already sent
  uint64_t most_bytes = 0;  // about the largest size of the answer
  std::string_view slots;   // SlotSums, ascending
};
enum class TransferStatus : uint8_t {
  kGiven = 0,
  kRefused = 1,  // knows another placement, or cannot read
  kLater = 2,    // has spent its transfer-rate
};
struct TransferResponse {
  static constexpr uint8_t kType = 57;
  uint64_t request = 0;
  TransferStatus status = TransferStatus::kRefused;
  bool behind = false;       // the source may lack acknowledged writes, so it does not count
  bool more = false;         // the answer ends before `next`
  Position next;             // when there is more
  std::string_view objects;  // a batch (cluster/links/object_batch.h)
};

// "My part of this phase of the motion is done" (cluster/rebalance/motion.h).
struct MotionReport {
  static constexpr uint8_t kType = 58;
  uint64_t epoch = 0;
  uint64_t placement = 0;
};

// A client of the sender has published this.
struct Publish {
  static constexpr uint8_t kType = 55;
  uint64_t epoch = 0;
  bool sharded = false;
  std::string_view channel;
  std::string_view message;
  uint64_t large = 0;  // a hybrid time, if later frames may overtake this one for its size
  uint64_t id = 0;     // if it may come again (cluster/strict/home/publisher.h)
};

// Cluster state: cluster/membership/control_messages.h, types 30 and up. Handshake:
// cluster/messages/hello.h, 1 and 2.

// Puts the body into a frame that was encoded with an empty one. A message's body() is the last
// field of its frame, and may hold large values.
void FillBody(const Rope& body, Rope* frame);

// The type of a frame, 0 when it has none.
uint8_t FrameType(Fields fields);
// The request id in a response about one slot. It reads nothing else, and checks nothing.
uint64_t RequestOfResponse(Fields fields);
inline constexpr bool IsControlType(uint8_t type) { return type >= 30 && type < 50; }

// Every data message. A message that is not in this list reaches no node.
using DataMessage = std::variant<
    ReadRequest, ReadResponse, MintRequest, MintResponse, MergeRequest, MergeResponse,
    CompareRequest, SameRequest, SameResponse, ProgramRequest, ProgramResponse, ConfirmRequest,
    ConfirmResponse, WritesRequest, DutyNotice, DutyHeard, TicketWake, TicketReturn, TicketsRequest,
    TicketsResponse, ScanRequest, ScanResponse, CountRequest, CountResponse, Ping, Pong,
    HoldsRequest, HoldsResponse, LeavesRequest, LeavesResponse, ReapRequest, ReapResponse,
    ReapCommit, TreeRequest, TreeResponse, FetchRequest, TransferRequest, TransferResponse,
    MotionReport, Publish, InquiryRequest, InquiryResponse, ScriptsRequest, ScriptsResponse,
    FollowRequest, ChangeReport, MissesRequest, MissesResponse, LargeAnswer, PopsSettled,
    SilenceRequest, SilenceResponse, ReachRequest, ReachResponse, AudienceUpdate, AudienceHeard,
    RelayPublish, RelaySettled, RelayHeard, ExpiredNotice, PartsRequest, PartsResponse, UsersPush,
    UsersHeard, SyncRequest, SyncResponse, BackupRequest, BackupResponse, BatchRequest,
    BatchResponse, MintsRequest, MintsResponse, SerialRequest, SerialResponse, FeedRequest,
    FeedResponse, CallsRequest, CallsResponse, PieceRequest, PieceResponse, SwitchRequest,
    SwitchResponse, SiteWrites, SiteStored, SiteQuestion, SiteAnswer, SiteMarks, SitesRequest,
    SitesResponse, BirthRequest, BirthResponse, HomeCall, HomeAnswer, HomeRenewal, DrainReport,
    SiteFull, StopNotice, StopHeard, LongTurnNotice, LongTurnHeard, FrameSegment, SegmentHeard,
    SiteProgress, ValuesRequest, ValuesResponse, MatchesRequest, MatchesResponse, IndexesNotice,
    LeaseRequest, LeaseResponse, LeaseReturn, RevokeRequest, RevokeResponse, UsesNotice,
    VoteRequest, VoteResponse, HandedRound, PrepareRequest, PrepareResponse, TransactionWord,
    TransactionVerdict, DeliveryQuery, DeliveryReport, StepRequest, StepResponse>;

enum class Decoding { kDone, kMalformed, kUnknownType };

template <typename Visit, typename... Messages>
Decoding DecodeAsOneOf(const std::variant<Messages...>*, Fields fields, Visit& visit) {
  Decoding decoding = Decoding::kUnknownType;
  const auto decode = [&]<typename Message>(Message message) {
    decoding = Decode(fields, &message) ? Decoding::kDone : Decoding::kMalformed;
    if (decoding == Decoding::kDone) visit(message);
    return true;
  };
  const uint8_t type = FrameType(fields);
  (void)((type == Messages::kType && decode(Messages())) || ...);
  return decoding;
}

// Decodes a frame of any data type. If that succeeds, calls visit with the message.
template <typename Visit>
Decoding DecodeData(Fields fields, Visit&& visit) {
  return DecodeAsOneOf(static_cast<const DataMessage*>(nullptr), fields, visit);
}

}  // namespace cartwheel
