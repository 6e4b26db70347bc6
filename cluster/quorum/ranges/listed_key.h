// ListedKey: what the pages of a scan's replicas say about one key. Plain state.
//
// The versions of a string merge without their bytes. A collection comes without its elements, so
// only a copy that has all events of the other copies knows whether it is alive.
#pragma once

#include <cstddef>
#include <optional>
#include <vector>

#include "cluster/quorum/ranges/local_keys.h"

namespace cartwheel {

class ListedKey {
 public:
  // Takes the parts of one LocalPage::Entry.
  void Add(KeyType type, Object&& head);
  size_t pages() const { return pages_; }
  // Returns nothing if the key is disputed: only a merge of the whole copies can tell its type.
  std::optional<KeyType> Type(const View& view) const;
  // The type of a disputed key at one of its replicas. It is never KeyType::kNone.
  KeyType LikelyType() const { return collections_.front().type; }

 private:
  struct Copy {
    KeyType type;
    CausalContext seen;     // the events that it has heard of
    CausalContext applied;  // those of them that it has got
  };

  std::vector<Copy> collections_;  // the copies with a live collection
  Object others_;                  // the merge of the other copies
  CausalContext others_lack_;      // the events that one of those has only heard of
  size_t pages_ = 0;
};

}  // namespace cartwheel
