// The messages of a ring with several sites (docs/internals/sites.md).
// They are data messages, as those of cluster/messages/messages.h.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>

#include "cluster/messages/transit.h"
#include "cluster/messages/tree_coding.h"

namespace cartwheel {

// "Store these writes of my site in yours."
struct SiteWrites {
  static constexpr uint8_t kType = 170;
  static constexpr size_t kMostExpandedBytes = 8 << 20;
  uint64_t request = 0;
  uint64_t epoch = 0;
  Stamp stamp;  // of the oldest write
  bool is_compressed = false;
  std::string_view writes = {};  // as in WritesRequest

  std::string_view& body() { return writes; }
};
// W replicas have each of them.
struct SiteStored {
  static constexpr uint8_t kType = 171;
  uint64_t request = 0;
};

// "Do you have these sums?" (cluster/sites/link/question.h)
struct SiteQuestion {
  static constexpr uint8_t kType = 172;
  uint64_t request = 0;
  uint64_t epoch = 0;
  TreeLevel level = TreeLevel::kPartition;
  std::string_view entries = {};
};
struct SiteAnswer {
  static constexpr uint8_t kType = 173;
  uint64_t request = 0;
  std::string_view verdicts = {};  // empty: the node does not hold all that was asked about
};

// "That site has all that my site had in these partitions when I began to compare."
struct SiteMarks {
  static constexpr uint8_t kType = 174;
  uint64_t epoch = 0;
  uint8_t site = 0;
  uint64_t began_ms = 0;
  uint64_t began_epoch = 0;
  std::string_view partitions = {};  // a bit for each
};

// To a home, for DYN.QUORUM SITES: "Answer when so many sites have what you have written since."
struct SitesRequest {
  static constexpr uint8_t kType = 175;
  uint64_t request = 0;
  uint64_t epoch = 0;
  Stamp since;
  uint8_t sites = 0;
  uint32_t db = 0;  // of the write
  // "First send your copies of these keys": { db:varint key:bytes }.
  bool has_keys = false;
  bool is_unchanged = false;  // with keys: the command has written nothing
  std::string_view keys = {};
};
struct SitesResponse {
  static constexpr uint8_t kType = 176;
  uint64_t request = 0;
  uint8_t sites = 0;  // that have it, with the home's own
};

// Asks for the latest birth of a member (cluster/sites/fences.h).
struct BirthRequest {
  static constexpr uint8_t kType = 177;
  uint64_t request = 0;
  uint64_t epoch = 0;
};
struct BirthResponse {
  static constexpr uint8_t kType = 178;
  uint64_t request = 0;
  uint64_t birth = 0;
};

// "Coordinate this operation in its database's home site." (cluster/sites/home/coding.h)
struct HomeCall {
  static constexpr uint8_t kType = 179;
  uint64_t request = 0;  // grows within a run of the sender
  uint64_t epoch = 0;
  Stamp stamp;
  std::string_view operation = {};
  std::string_view bytes = {};  // its value or its call

  std::string_view& body() { return bytes; }
};
struct HomeAnswer {
  static constexpr uint8_t kType = 180;
  enum class Status : uint8_t {
    kDone,
    kBlocked,  // it waits for keys, and another answer follows
    kMoved,    // the database has another home site or gateway: nothing was done
    kUnknown,  // no such call is under way here
  };
  uint64_t request = 0;
  Status status = Status::kDone;
  uint64_t moved_in = 0;  // with kMoved: the gateway's epoch
  // With kDone, the result. With kMoved, the call with which a waiting client goes on.
  std::string_view result = {};

  std::string_view& body() { return result; }
};
// "I still wait for these calls."
struct HomeRenewal {
  static constexpr uint8_t kType = 181;
  uint64_t epoch = 0;
  std::string_view calls = {};  // { request:varint end:WaitEnd }
};

// How far the sender is with the drain of its epoch (cluster/sites/drain.h).
struct DrainReport {
  static constexpr uint8_t kType = 182;
  enum class Stage : uint8_t { kWrites, kQuiet, kDrained };
  uint64_t epoch = 0;
  Stage stage = Stage::kWrites;
};

// "I have no room: give writes and questions to my site's other replicas."
struct SiteFull {
  static constexpr uint8_t kType = 183;
  uint64_t request = 0;
};

// "My process is about to end: use my site's other nodes." (cluster/sites/planned_stop.h)
struct StopNotice {
  static constexpr uint8_t kType = 184;
  uint64_t request = 0;
  uint64_t epoch = 0;
};
// "I have no call at you any more."
struct StopHeard {
  static constexpr uint8_t kType = 185;
  uint64_t request = 0;
};

// What the sender knows of the exchange between its site and `site`. The members of both get it.
// See cluster/sites/link/progress.h.
struct SiteProgress {
  static constexpr uint8_t kType = 220;
  uint64_t epoch = 0;
  Stamp stamp;
  uint8_t site = 0;
  bool owes = false;    // `site` may lack a write of the sender
  int64_t own_ms = 0;   // `site` has the sender's older writes
  int64_t sent_ms = 0;  // as in Bounds
  int64_t received_ms = 0;
  uint64_t unheard = 0;  // the sum of the ids of its site's members that tell it nothing
  // A bit for each partition, or no bytes for none (cluster/sites/losses.h). For its own site: the
  // sender's empty copies. For the other site: the lost partitions.
  std::string_view lacking = {};
};

template <typename Message>
concept SiteMessage = (Message::kType >= SiteWrites::kType && Message::kType <= StopHeard::kType) ||
                      Message::kType == SiteProgress::kType;

}  // namespace cartwheel
