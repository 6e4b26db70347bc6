// RegisterWatch checks in every run that the ring's register is safe
// (cluster/membership/register.h). It sees each control image that a node stores, and each vote
// that arrives. For a ring and an epoch:
//
//   1. A node's promise never falls, and is stored before a vote that rests on it leaves.
//   2. A ballot carries one value.
//   3. Once a majority has accepted a ballot, each higher ballot carries the same value.
//   4. All nodes store the same state, and it is that value.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>

#include "cluster/membership/membership_image.h"
#include "cluster/messages/frame.h"

namespace cartwheel::sim {

class RegisterWatch {
 public:
  // The broken rule, if any.
  using Finding = std::optional<std::string>;

  Finding NoteStored(NodeId node, const MembershipImage& image);
  Finding NoteFrame(NodeId from, Fields fields) const;
  // The node has got an older disk, or none. No rule holds for the epochs in which it may have
  // voted.
  void Forget(NodeId node);

 private:
  using Name = std::pair<uint64_t, uint64_t>;  // the ring, and the epoch that is decided
  struct Proposal {
    std::string value;
    std::set<NodeId> acceptors;
  };
  struct Decree {
    size_t majority = 0;
    std::map<Ballot, Proposal> proposals;
    std::optional<std::string> stored;  // the first state of this epoch on any disk
  };

  Finding Judge(const Name& name) const;
  bool IsExcused(const Name& name) const;

  std::map<NodeId, AcceptorState> acceptors_;  // without their values
  std::map<Name, Decree> decrees_;             // from their first promise on
  std::map<uint64_t, uint64_t> excused_;       // by ring: the last such epoch
};

}  // namespace cartwheel::sim
