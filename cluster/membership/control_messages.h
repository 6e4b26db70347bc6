// Control messages: the messages about the cluster state, types 30 to 45. Frames are as in
// cluster/messages/frame.h: a RESP array with the type and the numbers in its first field.
// Readers ignore unknown trailing numbers and fields. Only cluster/membership reads and writes
// them.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <variant>

#include "base/status.h"
#include "cluster/api/release.h"
#include "cluster/api/types.h"
#include "cluster/membership/register.h"
#include "cluster/ring/cluster_state.h"

namespace cartwheel {

// The first three messages spread the state. With `response`, one travels on the receiver's
// connection, and otherwise on the sender's. A reply uses the same connection. So it arrives even
// if one node does not know the other's address yet.

// "This is the state I know."
struct Digest {
  static constexpr uint8_t kType = 30;
  uint64_t ring = 0;  // 0: none
  uint64_t epoch = 0;
  uint64_t hash = 0;
  bool response = false;
  uint64_t parent = 0;  // the ring that this one was made from by force
};
struct StatePush {
  static constexpr uint8_t kType = 31;
  bool response = false;
  bool acknowledge = false;  // answer with a Digest once it is known and durable
  std::string_view state;    // encoded
  uint64_t nonce = 0;        // from the StateAsk, if there was one
};
struct StateAsk {
  static constexpr uint8_t kType = 32;
  bool response = false;
  uint64_t nonce = 0;  // proves that the answer comes from the node that was asked
};

// The register. `name` is the ring's id, `epoch` the one being decided.
struct Prepare {
  static constexpr uint8_t kType = 33;
  uint64_t name = 0;
  uint64_t epoch = 0;
  Ballot ballot;
};
struct Promise {
  static constexpr uint8_t kType = 34;
  uint64_t name = 0;
  uint64_t epoch = 0;
  Ballot ballot;  // from the Prepare
  bool granted = false;
  Ballot promised;  // if refused: the ballot that has the promise
  Ballot accepted;
  uint64_t clock = 0;  // the acceptor's hybrid time
  std::string_view value;
};
struct Accept {
  static constexpr uint8_t kType = 35;
  uint64_t name = 0;
  uint64_t epoch = 0;
  Ballot ballot;
  std::string_view value;
};
struct Accepted {
  static constexpr uint8_t kType = 36;
  uint64_t name = 0;
  uint64_t epoch = 0;
  Ballot ballot;
  bool granted = false;
  Ballot promised;
};

// "Who is at this address, and which ring?" Asked of seeds.
struct SeedProbe {
  static constexpr uint8_t kType = 37;
  std::string_view asked;  // the address that was asked, for the asker's use
  NodeId node = 0;         // the asker, and where its own bus is
  uint16_t bus_port = 0;
  std::string_view host;
  uint64_t ring = 0;
  uint64_t members = 0;
  bool has_data = false;
  bool joining = false;  // the asker is giving up its ring, so no node should join that ring
  NodeId replaces = 0;   // the member whose place it wants
  Release release = {};
  std::string_view site = kDefaultSite;
};
struct SeedAnswer {
  static constexpr uint8_t kType = 38;
  std::string_view asked;
  uint64_t ring = 0;  // 0: fresh
  uint64_t epoch = 0;
  uint64_t members = 0;
  bool has_data = false;
  bool joining = false;
  bool candidate = false;  // fresh or alone, and first in its own list of seeds
  ClusterSettings settings;
  std::string_view refusal;       // why this ring would not take the asker; empty: it would
  bool refused_for_good = false;  // the ring will never take the asker
  NodeId occupant = 0;            // another member with the asker's address
  bool has_strict = false;        // the ring has a strict database
  bool has_sites = false;         // with the asker, the ring would have several sites
  bool knows_site = false;        // the asker has named a site; release 0.5.0 needs to hear this

  uint32_t required_weight = 0;  // of the asker (cluster/ring/placement_rules.h); 0: any
  bool has_new_layout = false;   // DYN.LAYOUT has changed the ring's `together`
  uint32_t level = 0;            // of the ring; 0: the sender lacks Feature::kToldLevel
};

struct JoinRequest {
  static constexpr uint8_t kType = 39;
  uint64_t ring = 0;  // the ring to join
  Member member;
  NodeId replaces = 0;  // in the place of that member
  Release release = {};
  std::string_view site = kDefaultSite;
};
enum class JoinStatus : uint8_t { kJoined = 0, kRefused = 1, kOtherRing = 2 };
struct JoinAnswer {
  static constexpr uint8_t kType = 40;
  JoinStatus status = JoinStatus::kRefused;
  std::string_view text;   // when refused: why
  std::string_view state;  // when joined, encoded
};

// "Do you hear these nodes?" If any member hears a node, its removal needs FORCE.
struct HearAsk {
  static constexpr uint8_t kType = 41;
  uint64_t request = 0;
  std::string_view nodes;  // ids, 8 bytes each
};
struct HearAnswer {
  static constexpr uint8_t kType = 42;
  uint64_t request = 0;
  NodeId heard = 0;  // one of them; 0: none
};

// "Which level do you support?" (cluster/membership/changes/level_raiser.h)
struct LevelAsk {
  static constexpr uint8_t kType = 43;
  uint64_t request = 0;
  uint64_t ring = 0;
  uint64_t epoch = 0;   // the one that would raise the level
  uint32_t pledge = 0;  // answer only with a durable pledge of this level; 0: none
};
struct LevelAnswer {
  static constexpr uint8_t kType = 44;
  uint64_t request = 0;
  bool waits_for_command = false;  // the sender's upgrade-delay is 0
  bool waits_for_delay = false;    // the sender's upgrade-delay is not over
  Release release = {};
};

// Answers a member's frame of an unknown type, so that a later release need not wait for a timeout.
struct Unsupported {
  static constexpr uint8_t kType = 45;
  static constexpr size_t kMostHeadBytes = 128;
  std::string_view head;  // of that frame: its type and its numbers
};

using ControlMessage = std::variant<Digest, StatePush, StateAsk, Prepare, Promise, Accept, Accepted,
                                    SeedProbe, SeedAnswer, JoinRequest, JoinAnswer, HearAsk,
                                    HearAnswer, LevelAsk, LevelAnswer, Unsupported>;

// A whole frame.
std::string EncodeControl(const ControlMessage& message);

// Whether this release knows a control message of that type.
inline bool IsKnownControlType(uint8_t type) {
  return type >= Digest::kType && type < Digest::kType + std::variant_size_v<ControlMessage>;
}

// Views of the result point into `fields`. kInvalid when the frame is malformed or of an unknown
// type.
Result<ControlMessage> DecodeControl(std::span<const std::string_view> fields);

}  // namespace cartwheel
