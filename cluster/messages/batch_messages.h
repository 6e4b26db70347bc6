// The messages of batches: many commands on single keys, for one home or one minter
// (docs/internals/runs.md). cluster/programs/in_place/batch_coding.h
// and cluster/quorum/writes/batched_put.h have their bodies.
#pragma once

#include <cstdint>
#include <string_view>

#include "cluster/messages/transit.h"
#include "commands/reply_bound.h"

namespace cartwheel {

// It means one ProgramRequest for each command. Command i has the request id and the name
// `request + i`. Each gets its answer in a BatchResponse, or a ProgramResponse of its own.
struct BatchRequest {
  static constexpr uint8_t kType = 150;
  static constexpr size_t kMostCommands = 256;
  uint64_t request = 0;
  uint64_t epoch = 0;
  uint8_t r = 0;
  uint8_t w = 0;
  Stamp stamp;
  uint64_t placement = 0;  // ProgramRequest::placement
  std::string_view commands;
};

// It means a ProgramResponse with kDone for each of these commands.
struct BatchResponse {
  static constexpr uint8_t kType = 151;
  uint64_t request = 0;
  bool sloppy = false;
  std::string_view replies;

  std::string_view& body() { return replies; }
};

// It means one plain MintRequest of the first attempt for each SET. SET i has the request id and
// the operation id `request + i`.
struct MintsRequest {
  static constexpr uint8_t kType = 152;
  static constexpr size_t kMostPuts = 256;
  // A request id is from 1 to this. So all ids of a batch lie below those of the repairs, which
  // get MergeResponses, too (cluster/repair/object_sender.h).
  static constexpr uint64_t kLastRequest = (uint64_t{1} << 62) - 2 * kMostPuts;
  uint64_t request = 0;
  uint64_t epoch = 0;
  bool may_pass = false;    // as in MintRequest
  int64_t patience_us = 0;  // likewise
  Stamp stamp;
  std::string_view puts;
  // The minter should send the new cells to the other replicas itself, in a
  // WritesRequest with the id `request + kMostPuts`. They answer the sender of this request.
  bool spreads = false;
  bool deletes = false;  // it has DELs in place of SETs
};

struct MintsResponse {
  static constexpr uint8_t kType = 153;
  uint64_t request = 0;
  uint64_t placement = 0;  // as the answering node knows it
  // { head:bytes }, one for each SET. A head and the SET's value make the minted object. A SET with
  // an empty head gets a MintResponse of its own.
  std::string_view heads;
  bool has_spread = false;        // MintsRequest::spreads
  std::string_view holders = {};  // as in MintResponse
};

// It means one ReadRequest for each key. Each gets its answer in the
// ValuesResponse, or a ReadResponse of its own. cluster/messages/far_key.h has both bodies.
struct ValuesRequest {
  static constexpr uint8_t kType = 228;
  static constexpr size_t kMostKeys = 256;
  uint64_t request = 0;
  uint64_t epoch = 0;
  std::string_view keys;
  ReplyBound bound = {};  // of each key, as in ReadRequest
};

// The sender has stored these versions, is not behind in their slots, and vouches for them.
struct ValuesResponse {
  static constexpr uint8_t kType = 229;
  uint64_t request = 0;
  uint64_t placement = 0;  // as the answering node knows it
  std::string_view versions;
};

}  // namespace cartwheel
