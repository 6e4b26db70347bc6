// The messages of transactions across slots (docs/internals/across.md).
#pragma once

#include <array>
#include <cstdint>
#include <string_view>

#include "cluster/api/types.h"
#include "cluster/messages/frame.h"
#include "cluster/messages/transit.h"

namespace cartwheel {

// The ids of transactions begin here, above those of all other requests.
inline constexpr uint64_t kFirstTransaction = uint64_t{3} << 62;

inline constexpr int64_t kLongestTransactionUs = 300'000'000;

// What each node must know to end a transaction without its coordinator.
struct TransactionHead {
  uint64_t id = 0;  // a new one for each try; 0: there is no transaction
  NodeId coordinator = 0;
  std::array<NodeId, 2> judges = {};  // 0: the coordinator has found too few
  int64_t allowance_us = 0;           // extra time for many keys or bytes
};

// "Run these calls, let their replicas promise to store the writes, and hold their keys."
struct PrepareRequest {
  static constexpr uint8_t kType = 75;
  uint64_t epoch = 0;
  Stamp stamp = {};
  TransactionHead transaction;
  uint64_t replaces = 0;  // this transaction ends, and the calls get its place in their lines
  uint8_t r = 0;
  uint8_t w = 0;
  bool may_wait = false;        // behind other transactions
  bool is_apart = false;        // each call gets a round of its own
  bool is_retry = false;        // so the rounds confirm their keys
  bool when_full = false;       // as in ProgramRequest
  std::string_view calls = {};  // { index:varint slot:varint call:bytes }
  bool publishes = false;       // the committed rounds stay in their lines until kDelivered

  std::string_view& body() { return calls; }
};

// From kAgain on, the home has stored nothing, and never will.
enum class PrepareStatus : uint8_t {
  kPrepared = 0,  // one round
  kUnderWay = 1,  // a large value or a long program takes its time
  kStored = 2,    // W nodes have the writes of all its rounds
  kUnstored = 3,  // too few have
  kAgain = 4,
  kTaken = 5,  // another transaction has `slot`
  kApart = 6,  // a call needs a round of its own
  kFull = 7,
  kScattered = 8,  // these three are as in ProgramStatus
  kBusy = 9,
  kFailed = 10,
};
struct PrepareResponse {
  static constexpr uint8_t kType = 76;
  uint64_t transaction = 0;
  PrepareStatus status = PrepareStatus::kAgain;
  uint16_t slot = 0;
  uint64_t ran_in = 0;       // with kPrepared: the epoch
  uint64_t sequence = 0;     // only to this node itself: what the client's answer must wait for
  int64_t allowance_us = 0;  // with kUnderWay
  bool sloppy = false;       // with kStored
  std::string_view promisers = {};  // with kPrepared: the peers, as fixed64
  // With kPrepared: { index:varint hits:varint misses:varint outcome:bytes }. Else a reason.
  std::string_view outcomes = {};
  bool has_published = false;  // with kStored: messages of this home may be under way

  std::string_view& body() { return outcomes; }
};

enum class Saying : uint8_t {
  kGoesOn = 0,         // from the coordinator: keep the keys
  kProposeCommit = 1,  // from the coordinator to a judge
  kProposeAbort = 2,   // from any other node to a judge
  kCommitted = 3,
  kAborted = 4,
  kReleased = 5,   // from a home: forget the promises to it
  kAskStored = 6,  // kCommitted, and it wants an answer
  kDelivered = 7,  // from the coordinator: its published messages have arrived
  kAskEnd = 8,     // to the coordinator: repeat kCommitted or kAborted, if it has said one
  kWarning = 9,    // from the coordinator: announce long turns until the end
};
struct TransactionWord {
  static constexpr uint8_t kType = 77;
  uint64_t epoch = 0;
  Stamp stamp = {};
  uint64_t transaction = 0;
  Saying word = Saying::kGoesOn;
  int64_t age_us = 0;        // with kProposeCommit
  int64_t allowance_us = 0;  // with kGoesOn and kWarning
};
// It answers a proposal, or kAskStored.
struct TransactionVerdict {
  static constexpr uint8_t kType = 78;
  uint64_t transaction = 0;
  bool commits = false;
  bool is_final = false;    // otherwise the other judge may still commit
  bool has_stored = false;  // all that this node has prepared or promised
  uint64_t sequence = 0;    // as in PrepareResponse
};

}  // namespace cartwheel
