// The messages by which peers vote on a home's rounds (docs/internals/votes.md).
#pragma once

#include <cstdint>
#include <string_view>

#include "base/coding.h"
#include "cluster/api/types.h"
#include "cluster/messages/across_messages.h"
#include "cluster/messages/frame.h"
#include "cluster/messages/transit.h"

namespace cartwheel {

// The version of one key on which a round has run.
struct BaseOfKey {
  uint64_t db = 0;
  std::string_view key;
  uint64_t hash = 0;         // its VersionHash, or 0
  std::string_view context;  // encoded. A hash cannot tell a peer that is behind from one ahead.

  void Write(Writer* out) const {
    out->Varint(db);
    out->Bytes(key);
    out->Fixed64(hash);
    out->Bytes(context);
  }
  static BaseOfKey Read(Reader* in) {
    return {in->Varint(), in->Bytes(), in->Fixed64(), in->Bytes()};
  }
};

// "Store all these writes, unless you have a write that my round has not seen."
struct VoteRequest {
  static constexpr uint8_t kType = 72;
  uint64_t request = 0;
  uint64_t epoch = 0;
  uint64_t placement = 0;
  Stamp stamp;
  uint16_t slot = 0;            // the round's first slot
  bool is_confirmed = false;    // so a node that may have lost writes votes, too
  bool reserves = false;        // after a refusal, plain writes of the keys wait for the next try
  bool is_void = false;         // it takes another round back
  bool only_claims = false;     // it has no writes. After a yes, the keys wait for them.
  bool peeks = false;           // it counts as no use of the keys
  bool is_lazy = false;         // no client waits for this peer, so its yes may be lazy too
  int64_t names_age_us = 0;     // of the oldest name
  std::string_view names = {};  // for Witness::Note
  std::string_view bases = {};  // a BaseOfKey for each key that the round has used
  std::string_view receipts = {};  // these three are as in a WritesRequest
  std::string_view pops = {};
  std::string_view writes = {};  // but these may have renewals (storage/renewal.h)
  // With one, a yes stores nothing. It is a promise to store the writes if that commits.
  TransactionHead transaction = {};

  std::string_view& body() { return writes; }
};

// With all but the first and the last, the peer has stored nothing, and never will.
enum class Vote : uint8_t {
  kYes = 0,
  kUnseen = 1,  // it has a write that the round has not seen
  kHeld = 2,    // its own round holds one of the keys, or another home has claimed it
  kDenied = 3,  // it has denied a program's name, or may have
  kUnable = 4,  // it lacks room, data or the placement
  kBroken = 5,  // it may have stored some of the writes
};
struct VoteResponse {
  static constexpr uint8_t kType = 73;
  uint64_t request = 0;
  Vote vote = Vote::kUnable;
  uint64_t placement = 0;  // as the answering node knows it
  uint16_t slot = 0;
  std::string_view lacked = {};  // with kYes, the keys whose base it lacks: { db:varint key:bytes }
  std::string_view denied = {};  // with kDenied: names
  std::string_view holders = {};  // as in MintResponse
};

// From one witness to another: "I have stored this round, and its home is silent. Store it too,
// unless you have voided it. Then tell the inquirer what you know of its programs."
struct HandedRound {
  static constexpr uint8_t kType = 74;
  uint64_t epoch = 0;
  Stamp stamp;
  uint16_t slot = 0;
  NodeId inquirer = 0;
  std::string_view receipts = {};
  std::string_view writes = {};

  std::string_view& body() { return writes; }
};

}  // namespace cartwheel
