// UnsentKeys: the keys of some partitions that this replica has written since a follower's last
// step. Its memory is bounded: past that, it forgets all, and the next step scans. The loop's
// thread.
//
// A cut makes the noted keys *due*. They stay until the follower has stored that step, because
// otherwise the next one must have them too.
#pragma once

#include <absl/container/btree_map.h>

#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

#include "cluster/shared/node_context.h"

namespace cartwheel {

class UnsentKeys {
 public:
  struct Change {
    Key key;
    Boxed<Object> before = {};  // the follower's version, if that is large
    Boxed<Object> at_cut = {};  // of a due key that was written again before its turn
  };
  using Changes = absl::btree_map<Position, Change>;

  explicit UnsentKeys(NodeContext* context) : context_(context) {}

  void BeforeWrite(const KeyRef& key);
  // Whether BeforeWrite would do nothing.
  bool HasNoted(const KeyRef& key) const {
    return !IsWatched(key) || noted_.contains(key.position);
  }

  // Goes on behind the step of that cut.
  void TurnTo(uint64_t cut);
  // From now on it watches these partitions. Returns those whose changes it does not know.
  std::vector<uint32_t> Cut(uint64_t cut, std::vector<bool> partitions);
  // The next due key, or nullptr. Unless it has a version `at_cut`, it is unchanged since the cut.
  Change* NextDue(Position* position);
  // The caller has that key's version now.
  void PassDue(const Position& position) { passed_ = position; }
  // The version that the follower has of a due key, or nullptr.
  const Object* Before(const Position& position) const;
  // Old versions keep replaced blocks in memory. Without them, keys go whole.
  void DropVersions();

  // Whether the due keys are all that have changed in the known partitions.
  bool is_whole() const { return cut_ != 0; }
  // No step that the follower has can have had a later version from this node.
  uint64_t latest_given() const { return latest_given_; }

 private:
  bool IsWatched(const KeyRef& key) const;
  bool IsKnown(uint16_t slot) const;
  Boxed<Object> Loaded(const KeyRef& key);
  void Forget();

  NodeContext* const context_;
  uint64_t after_ = 0;  // the cut of the follower's last step
  uint64_t cut_ = 0;    // of the due keys
  uint64_t latest_given_ = 0;
  uint64_t latest_at_cut_ = 0;
  std::vector<bool> watched_;  // by partition
  std::vector<bool> known_;    // those of them that were watched since `after_`
  Changes noted_;
  Changes due_;
  std::optional<Position> passed_;  // the last due key that has had its turn
  size_t noted_bytes_ = 0;
  size_t due_bytes_ = 0;
};

}  // namespace cartwheel
