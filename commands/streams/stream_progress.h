// StreamProgress: which entries of a stream a group has got. An id alone cannot say it: entries may
// come from the other side of a partition, and stand before that id.
//
// Grammar of its value (elements in storage/collection/element.h):
//   progress := read:varint actors { reach }       read: 0, or one more than the entries read
//   reach := ms:varint sequence:varint writer:varint runs
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "storage/causal_context.h"
#include "values/stream_id.h"

namespace cartwheel {

class StreamProgress {
 public:
  // How far a node had brought the group. The group has got an entry if its id is not greater, and
  // if the node knew it. The node's own entries of later are behind the id.
  struct Reach {
    StreamId last;
    Actor writer;
    CausalContext seen;

    bool Knows(const Dot& dot) const { return dot.actor == writer || seen.Contains(dot); }
    // All that the actor did up to this event.
    bool KnowsAllTo(const Dot& dot) const {
      return dot.actor == writer || seen.ContainsRun({dot.actor, 1, dot.counter});
    }
  };

  // Two sides of a partition may have written the group. The group has got what either side says.
  void Join(std::string_view value);
  std::string Encode() const;

  StreamId last() const { return reaches_.empty() ? StreamId() : reaches_.front().last; }
  // How many entries of all that were ever added the group has got; nothing when that is not known.
  const std::optional<uint64_t>& entries_read() const { return entries_read_; }
  // A node has brought the group to an id.
  void Advance(Reach reach, std::optional<uint64_t> entries_read);
  void Clear() { reaches_.clear(); }

  // Who did something that the furthest writers did not know. Their entries may be late.
  std::vector<Actor> Strangers(const CausalContext& seen) const;
  bool HasGot(StreamId id, const Dot& dot) const;
  bool HasGotAllTo(StreamId id, const Dot& dot) const;

 private:
  std::vector<Reach> reaches_;  // the furthest one first
  std::optional<uint64_t> entries_read_;
  size_t versions_ = 0;
};

}  // namespace cartwheel
