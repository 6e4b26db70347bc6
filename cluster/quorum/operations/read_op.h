// ReadOp is the quorum of one read as pure state (Dynamo, section 5, "the state machine"). It has
// the shape of Riak's get_core. The caller adds answers until they are enough, then takes the merge
// and finds the stale replicas. ReadOp sends nothing and has no clock.
#pragma once

#include <absl/container/inlined_vector.h>

#include <cstdint>
#include <optional>

#include "cluster/api/types.h"
#include "storage/object.h"

namespace cartwheel {

class ReadOp {
 public:
  struct Replied {
    NodeId node;
    uint64_t hash;  // VersionHash of its copy, 0: nothing
    bool fallback;
    bool behind;  // it may lack acknowledged writes (cluster/shared/catch_up.h)
  };

  // `of_replicas` of the `needed` answers can come from replicas. The two are equal, unless fewer
  // than R replicas serve the key (ReadQuorum::AskFirst). In a cache the latest version
  // replaces all others.
  void Begin(const Position& position, uint8_t needed, uint8_t of_replicas,
             Evicts evicts = Evicts::kNothing);

  // Adds a node's copy: an object with its hash, or hash 0 and an empty object.
  void Add(const Replied& replied, Object&& object);
  // Adds a node that answered "same". Its hash is that of the merge so far, or of another answer.
  void AddSame(const Replied& replied) { replied_.push_back(replied); }
  // The replica has lost data since its answer.
  void SetBehind(NodeId node);
  // No other answers will come, so from now on the nodes that are behind count, too. Returns true
  // if such a node has answered.
  bool CountBehind();

  bool Enough() const { return answered() >= needed_; }
  uint8_t needed() const { return needed_; }
  // The number of answers that count. Nodes that are behind do not. A fallback lacks most keys, so
  // its "nothing" counts only beside a replica's answer.
  uint8_t answered() const;
  // Whether the quorum needed no avoidable fallback, and no node that is behind.
  bool AllReplicas() const;
  bool HasReplied(NodeId node) const;

  // The merge of all answers and its hash, 0 when there is nothing.
  const Object& merged() const { return merged_; }
  Object&& TakeMerged() { return std::move(merged_); }
  // The key counts as a miss.
  void ClearMerged();
  uint64_t merged_hash() const { return merged_hash_; }

  const absl::InlinedVector<Replied, 3>& replied() const { return replied_; }

  // For a DEL: the merge held a live value.
  bool found = false;
  // Set if the read peeks: the latest use and the highest frequency that any replica has noted.
  std::optional<KeyUse> use;
  void AddUse(const KeyUse& noted);

 private:
  Position position_;
  uint8_t needed_ = 1;
  uint8_t of_replicas_ = 1;
  Evicts evicts_ = Evicts::kNothing;
  bool behind_count_ = false;
  bool is_spoiled_ = false;  // a lost page has broken the merge, so the read fails
  bool is_undone_ = false;   // in a cache one version undoes another, so the read misses
  Object merged_;
  uint64_t merged_hash_ = 0;
  absl::InlinedVector<Replied, 3> replied_;
};

}  // namespace cartwheel
