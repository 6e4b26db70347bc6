// The messages by which a node of a cache learns of the writes that it has missed
// (cluster/cache/cache_watch.h).
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "cluster/messages/frame.h"
#include "cluster/messages/transit.h"

namespace cartwheel {

struct MissesRequest {
  static constexpr uint8_t kType = 110;
  uint64_t epoch = 0;
  Stamp stamp;
  uint64_t taken = 0;  // the last MissesResponse::number
  // Miss notes, as in MissesResponse. They go to a live peer whose own requests do not arrive.
  std::string_view notes = {};
  // These exist from level 5 on. The first two speed up a relay (cluster/cache/relayed_notes.h).
  bool wants_relay = false;     // the receiver should ask its peers now
  bool wants_request = false;   // the receiver should ask the sender now
  bool returns_leases = false;  // the sender stops, and vouches no more
};
struct MissesResponse {
  static constexpr uint8_t kType = 111;
  Stamp asked;             // MissesRequest::stamp
  uint64_t number = 0;     // of the last note
  std::string_view notes;  // { node:fixed64 cell:varint time:fixed64 }
  // The sender has received all notes that its peers had this long ago.
  int64_t informed_ago_us = 0;
  // { node:fixed64 ago_us:varint }: the last lease that the sender gave to the node has ended.
  std::string_view lapses = {};
  std::string_view key_notes = {};  // { position:18 time:fixed64 }
  uint64_t given_up = 0;            // KeyNotes::GivenUpAfter
  bool is_relay = false;            // from level 5 on
  // With is_relay. { node:fixed64 ago_us:varint }: the node has confirmed all its miss notes that
  // the sender's peers had this long ago.
  std::string_view relayed = {};
};

}  // namespace cartwheel
