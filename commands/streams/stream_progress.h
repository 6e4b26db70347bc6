// StreamProgress: which entries of a stream a group has got. An id alone is not enough: entries
// with smaller ids may arrive from the other side of a network partition.
//
// Grammar of its value (elements in storage/collection/element.h):
//   progress := read:varint actors { reach }       read: 0, or one more than the entries read
//   reach := ms:varint sequence:varint writer:varint runs
// A reach whose writer has all bits set holds for the entries of all actors.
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
  // How far one node had advanced the group. The group has got an entry if its id is at most `last`
  // and the node knew it. The node's own later entries have greater ids.
  struct Reach {
    StreamId last;
    Actor writer;
    CausalContext seen;

    bool Knows(const Dot& dot) const { return dot.actor == writer || seen.Contains(dot); }
    // Whether the node knew all of the actor's writes up to this dot.
    bool KnowsAllTo(const Dot& dot) const {
      return dot.actor == writer || seen.ContainsRun({dot.actor, 1, dot.counter});
    }
  };

  // Two sides of a network partition may have written the group. An entry counts as delivered if
  // either side says so. `minter` has written the value. It is the writer of a reach that names
  // none.
  void Join(std::string_view value, const Actor& minter);
  std::string Encode() const;

  StreamId last() const { return reaches_.empty() ? StreamId() : reaches_.front().last; }
  // How many of all entries ever added the group has got, if that is known.
  const std::optional<uint64_t>& entries_read() const { return entries_read_; }
  // A node has brought the group to an id.
  void Advance(Reach reach, std::optional<uint64_t> entries_read);
  // No entry up to last() is late, whoever adds it. This holds until Clear.
  void SkipAllToLast() { skipped_ = last(); }
  void Clear() {
    reaches_.clear();
    skipped_ = {};
  }

  // The actors with writes that the furthest writers did not know. Their entries may be late.
  std::vector<Actor> Strangers(const CausalContext& seen) const;
  bool HasGot(StreamId id, const Dot& dot) const;
  bool HasGotAllTo(StreamId id, const Dot& dot) const;

 private:
  std::vector<Reach> reaches_;  // the furthest one first
  StreamId skipped_;            // of several versions the least: a client may have gone back
  std::optional<uint64_t> entries_read_;
  size_t versions_ = 0;
};

}  // namespace cartwheel
