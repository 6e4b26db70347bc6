// StreamReferences: what the groups of a stream still want of its entries. The options KEEPREF,
// DELREF and ACKED say how a deletion treats that.
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <string_view>
#include <vector>

#include "commands/streams/stream_group.h"

namespace cartwheel {

enum class References : uint8_t {
  kKeep,    // KEEPREF: a deleted entry stays pending
  kDelete,  // DELREF: it stops being pending in all groups
  kAwait,   // ACKED: an entry stays until all groups have got and acknowledged it
};
std::optional<References> ReferencesNamed(std::string_view word);

// It lasts while no group moves. With kKeep it reads nothing.
class StreamReferences {
 public:
  StreamReferences(Stream stream, References rule);

  // The rule spares all entries with greater ids.
  StreamId last_deletable() const { return last_deletable_; }
  // Whether the rule forbids to delete the entry.
  bool Spares(const StreamPlace& place);
  // The same for an id that has no entry.
  bool SparesId(StreamId id);
  // Call it after deleting entries of this id. It also serves for those that were deleted earlier.
  void NoteDeleted(StreamId id);

  // About the work of deleting one entry.
  uint64_t WorkOfEach() const;
  // At most so many entries up to last_deletable() are spared.
  uint64_t MostSpared();

 private:
  References rule_;
  std::vector<StreamGroup> groups_;
  StreamId last_deletable_ = kLastStreamId;
  std::set<StreamPlace> unmarked_late_;  // of any group
};

}  // namespace cartwheel
