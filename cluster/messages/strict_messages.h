// The messages of strict databases (docs/internals/strict.md).
#pragma once

#include <compare>
#include <cstdint>
#include <string_view>

#include "cluster/api/types.h"
#include "commands/running_script.h"
#include "storage/position.h"

namespace cartwheel {

// Names one node's time as the home.
struct HomeBallot {
  uint64_t placement = 0;
  uint64_t counter = 0;
  NodeId node = 0;  // 0: no ballot

  auto operator<=>(const HomeBallot&) const = default;
};

// Names a batch, and the copy after it. Each batch has the number behind that of the one before.
struct Serial {
  HomeBallot ballot;
  uint64_t number = 0;

  // A copy without a serial may hold anything.
  bool empty() const { return number == 0; }
  auto operator<=>(const Serial&) const = default;
};

struct StrictName {
  uint32_t db = 0;
  uint64_t life = 0;  // StrictEntry::life
};

// How far a replica has come after a possible loss of data.
enum class Recovery : uint8_t {
  kSound,
  kFollows,  // it counts in no majority
  kAsks,     // it may have forgotten a promise, too
};

// What a copy without a serial has.
enum class Remains : uint8_t {
  kRecords,  // the keys from before the first batch
  kPart,     // it has given up its serial for a copy in steps
  kNothing,  // no key, as after the loss of its disk; or only pieces since then
};

// An operator wants the home of that ballot to hand the database to a replica, or to keep it.
struct HomeProposal {
  HomeBallot ballot = {};
  NodeId successor = 0;  // 0: none
};

// Asks a replica how it stands. A home sends this only without its promise, because the promise
// tells a follower that its home has resigned.
struct SerialRequest {
  static constexpr uint8_t kType = 160;
  StrictName name;
  uint64_t epoch = 0;
  uint64_t run = 0;
  int64_t asked_us = 0;
  HomeBallot promise;
  bool stands = false;           // the sender asks for that promise
  HomeProposal succession = {};  // optional
};

struct SerialResponse {
  static constexpr uint8_t kType = 161;
  StrictName name;
  uint64_t placement = 0;
  uint64_t run = 0;      // the request's
  int64_t asked_us = 0;  // likewise
  HomeBallot promise;
  Serial serial;
  uint64_t chosen_in = 0;  // the placement of the last batch that is known as chosen
  Recovery recovery = Recovery::kSound;
  uint8_t counting = 0;       // as in FeedRequest
  bool hears_home = false;    // the one of its promise, or it is that home
  bool is_unwilling = false;  // it stops, has no room, or is unfit
  bool is_doubtful = false;   // Copy::HasDoubtfulHole
  Remains remains = Remains::kRecords;
  bool is_wanted = false;  // as the home, it would even out the homes; and it was not sick
  bool is_chosen = false;  // an operator has made it the home
};

// From a home to a follower.
struct FeedRequest {
  static constexpr uint8_t kType = 162;
  enum class Kind : uint8_t {
    kBeat,
    kBatch,   // `serial` follows `previous`
    kCopy,    // a follower at `previous` must copy; the batches behind `serial` follow
    kBundle,  // the batches behind `previous`, up to `serial` (cluster/strict/shared/bundle.h)
  };
  StrictName name;
  uint64_t epoch = 0;
  HomeBallot ballot;
  uint64_t beat = 0;
  int64_t busy_us = 0;  // a large value may keep the home silent for this long
  Serial chosen;
  uint64_t needless = 0;  // all followers have the batches up to this number
  uint8_t counting = 0;   // a bit for each serving replica that counts
  Kind kind = Kind::kBeat;
  Serial previous = {};
  Serial serial = {};
  std::string_view batch = {};  // cluster/strict/copy/ledger.h

  std::string_view& body() { return batch; }
};

struct FeedResponse {
  static constexpr uint8_t kType = 163;
  StrictName name;
  uint64_t placement = 0;
  HomeBallot promise;
  uint64_t beat = 0;
  Serial received;      // the next batch should follow this
  uint64_t stored = 0;  // the number of a stored serial with the promised ballot, or 0
  bool counts = false;
  bool lacks_memory = false;  // its memory engine is full
};

// Where a lane stands.
struct LaneMarks {
  uint64_t run = 0;
  uint64_t call = 1;     // no lower call may run any more
  uint64_t receipt = 1;  // the next one
  uint64_t settled = 1;  // no lower receipt is needed any more
};

// From a coordinator to the home of that ballot, perhaps through another replica. Without calls,
// it asks for lost receipts, and for a CallsResponse without a receipt.
struct CallsRequest {
  static constexpr uint8_t kType = 164;
  StrictName name;
  uint64_t epoch = 0;
  NodeId coordinator = 0;
  HomeBallot ballot;
  LaneMarks marks;
  uint64_t first = 0;
  uint32_t count = 0;
  std::string_view calls = {};  // cluster/strict/shared/calls.h

  std::string_view& body() { return calls; }
};

struct CallsResponse {
  static constexpr uint8_t kType = 165;
  StrictName name;
  NodeId coordinator = 0;
  Serial serial;     // the home's
  uint64_t run = 0;  // a higher one than the coordinator's refuses its calls
  uint64_t receipt = 0;
  bool is_early = false;  // it holds only if the coordinator itself completes a majority
  // Without a receipt:
  uint64_t lacks = 0;         // the first call that the home does not have
  bool is_under_way = false;  // long work delays the calls
  ScriptKind busy = ScriptKind::kNone;
  std::string_view replies = {};

  std::string_view& body() { return replies; }
};

// Asks the home for the records from `from` on whose buckets have other sums. With the depth 0, it
// asks any replica for that one record.
struct PieceRequest {
  static constexpr uint8_t kType = 166;
  StrictName name;
  uint64_t epoch = 0;
  uint64_t request = 0;  // 0 with the depth 0
  Position from;
  uint8_t depth = 0;
  uint64_t slot_sum = 0;
  std::string_view sums = {};  // { sum:fixed64 }, beginning with the bucket of `from`
};

struct PieceResponse {
  static constexpr uint8_t kType = 167;
  StrictName name;
  uint64_t request = 0;
  Serial serial;
  Position next;  // where the next piece begins; for one record, its position
  bool is_last = false;
  std::string_view piece = {};  // cluster/strict/copy/pieces.h

  std::string_view& body() { return piece; }
};

// The steps of DYN.STRICT. All members finish one before the next begins.
enum class SwitchStep : uint8_t {
  kPrepare,   // replicas repair, and count the keys with siblings, or the damaged ones
  kEndWork,   // coordinators finish their operations
  kHandOver,  // hints, left-overs and flushed records go
  kCompare,   // replicas sync their copies, and tell their sums or serials
  kRepair,    // the sums differed, so each replica compares with all others
  kLearn,     // members learn the state
  // These are the steps of DYN.LAYOUT.
  kTellMode,  // the figure is 1 at a standalone node
  kFindKey,   // the figure is 1 if the node holds a live value
  kDrain,     // coordinators and homes finish their operations
  kSendOn,    // their writes reach the other sites
  kSeal,      // members stop storing; the figure is the hybrid clock
};

struct SwitchRequest {
  static constexpr uint8_t kType = 168;
  uint32_t db = 0;
  uint64_t epoch = 0;
  uint64_t request = 0;  // one for each step
  SwitchStep step = SwitchStep::kLearn;
};

struct SwitchResponse {
  static constexpr uint8_t kType = 169;
  uint32_t db = 0;
  uint64_t request = 0;
  uint64_t figure = 0;  // what the step counts or tells
  bool is_done = false;
  bool evicts = false;
};

template <typename Message>
concept StrictMessage =
    Message::kType >= SerialRequest::kType&& Message::kType <= SwitchResponse::kType;

}  // namespace cartwheel
