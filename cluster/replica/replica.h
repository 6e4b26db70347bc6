// Replica makes the new versions of this node's copies (copies.h). It mints writes on them, and
// merges other nodes' versions into them. Every write of an object goes through this class. Dynamo,
// sections 4.4 and 4.6. The rules of minting are in docs/internals/versions.md. Replica knows
// nothing of quorums and peers.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/clock.h"
#include "cluster/api/hybrid_clock.h"
#include "cluster/replica/births.h"
#include "cluster/replica/copies.h"
#include "cluster/replica/reaped_versions.h"
#include "storage/sibling_copy.h"

namespace cartwheel {

// A write for Mint.
struct NewVersion {
  uint64_t operation = 0;
  uint8_t attempt = 0;    // nodes that were asked before and may have minted it
  CausalContext context;  // the writes that the writer has seen
  // The retried siblings in that context. This copy may lack them (storage/object.h).
  std::vector<Replaced> replaces = {};
  bool plain = false;  // the minter adds its whole context to `context`
  Kind kind = Kind::kValue;
  int64_t expires_at_ms = 0;
  Bytes bytes;

  // An asked node gave no answer, and may have minted the write.
  void NoteUnanswered() { attempt = std::max(attempt, static_cast<uint8_t>(attempt + 1)); }
  void Clear() {
    operation = 0;
    attempt = 0;
    context.Clear();
    replaces.clear();
    plain = false;
    kind = Kind::kValue;
    expires_at_ms = 0;
    bytes.clear();
  }
};

// A program's result for one key. These versions, newest first, replace all that the key held.
// Without any version, the key is deleted.
struct Overwriting {
  uint64_t operation = 0;  // of the newest; each older one has the next number
  uint64_t time = 0;       // of all versions; later than the versions that they replace
  std::vector<SiblingCopy> versions;
};

struct Minted {
  Object delta;  // {context + dots, new versions}, which the other replicas merge
  uint64_t sequence = 0;
  bool fresh = false;             // this copy had no live value before
  std::string_view encoded = {};  // the delta's bytes, if known; valid until the next write
  int64_t expired_at_ms = 0;      // from Mint: the ExpiredAt of the copy before
};

struct ReplicaLimits {
  uint32_t siblings_warn = 25;
  uint32_t siblings_max = 100;
  uint64_t object_max_bytes = 1ULL << 30;
  int64_t max_clock_skew_ms = 60000;
  // Bounds every object, whether minted or merged: no engine takes a record of 4 GiB.
  uint64_t record_max_bytes = 3'500'000'000;
};

class Replica : public Copies {
 public:
  Replica(NodeId self, StorageEngine* engine, HybridClock* clock, Births births,
          const ReplicaLimits& limits, StatusCounters* counters)
      : Copies(engine, births.era(), counters),
        self_(self),
        clock_(clock),
        births_(births),
        limits_(limits) {
    limits_.object_max_bytes = std::min(limits_.object_max_bytes, limits_.record_max_bytes);
  }

  // Applies a write here under a new dot. If this node has minted the operation before, returns its
  // delta again. If the write has since been replaced, returns the replacing version and leaves
  // `version` unchanged. After kTooMany, kFull, kCollision or kCollection, nothing is written.
  // kCollection means that the key holds a collection, which takes no version beside it.
  Result<Minted> Mint(const KeyRef& key, NewVersion&& version, const View& view);
  // Like Mint, on a hint. A plain write replaces all that this node keeps for `nodes`.
  Result<Minted> MintKept(const KeyRef& key, std::span<const NodeId> nodes, NewVersion&& version,
                          const View& view);
  // Writes a program's result over `current`, which the program has just loaded. The delta is one
  // object with all new versions. The caller must first check that there is room.
  Minted Overwrite(const KeyRef& key, StoredVersion&& current, Overwriting&& by, const View& view);
  // Writes `current` after a program has changed its elements.
  uint64_t Rewrite(const KeyRef& key, StoredVersion&& current, const View& view);
  // Returns the dot of a program's first event on an object with that mark. If the dot has a new
  // birth, that birth becomes the mark.
  Dot FirstDot(const Object& object, uint64_t mark, int64_t wall_ms);
  // Returns a hybrid time for a program's writes. It is later than the versions that they replace.
  uint64_t TimeAbove(uint64_t covered, int64_t wall_ms);
  // Merges another node's object into this copy. Writes nothing if the object adds nothing, or only
  // a version that was just reaped here. Fails with kTooMany if the merge is too large for a
  // record. A caller that has the bytes of `incoming` passes them as `encoded`.
  Result<VersionHead> Merge(const KeyRef& key, Object&& incoming, const View& view,
                            std::string_view encoded = {});

  // While the node's clock may be wrong, it empties no expired values. Nothing would bring them
  // back.
  void set_knows_time(bool knows) { knows_time_ = knows; }
  bool knows_time() const { return knows_time_; }

  // Whether TakeSetAside or TakeManySiblings has something for the log.
  bool HasNews() const { return HasSetAside() || many_siblings_; }
  // A key that a write since the last call left with more siblings than siblings_warn.
  struct ManySiblings {
    std::string key;
    size_t siblings;
  };
  std::optional<ManySiblings> TakeManySiblings() {
    return std::exchange(many_siblings_, std::nullopt);
  }
  // Replaces a copy by the same object with a pruned context. The context may then lack this node's
  // own dots, so the next mint begins a new birth.
  void Replace(const KeyRef& key, const Object& object);

  // Empties the key's values that had expired at `wall_ms`. With `all`, none of its strings lives.
  // Returns whether the key has lost its last value.
  bool EmptyExpired(const KeyRef& key, bool all, int64_t wall_ms);
  // --- as a cache (replica_cache.cc)
  // Evicts until the engine has room.
  void MakeRoom(std::vector<Key>* evicted);
  // Stores the version even below the floor, unless this node has a copy or refuses new values.
  void BringBack(const KeyRef& key, const Object& object);
  // Evicts the stale versions among `budget` records from *from on. Returns false at the end.
  bool SweepStale(uint32_t budget, Position* from);
  // Keeps a peer's key note. Evicts this node's copy if it is older than `time`.
  void TakeKeyNote(const Position& position, uint64_t time);
  // Drops the versions that must stay and are older than `time`. Returns how many.
  size_t DropStaying(uint64_t time);

  // The versions that Merge does not take again.
  ReapedVersions* reaped() { return &reaped_; }
  Births* births() { return &births_; }

 private:
  tl::unexpected<Status> Full();
  Dot NextDot(const Object& current, const CausalContext& given, int64_t wall_ms, uint64_t* mark);
  // Returns the head of the record that `current` will replace.
  VersionHead Before(const KeyRef& key, StoredVersion* current);
  bool WasReaped(const KeyRef& key, const Object& incoming, const Object& current,
                 const View& view) const;
  bool PastBounds(const Object& next, size_t siblings_before, size_t bytes_before) const;
  // Empties the values that are surely dead. Returns whether there were any.
  bool EmptyDead(Object* object, const View& view) const {
    return DropDeadBytes(object, {knows_time_ ? view.wall_ms : 0, view.flushed_before});
  }
  void NoteMany(const KeyRef& key, const Object& next);
  // The merge of a cache: the later of two versions replaces the other whole.
  VersionHead KeepLatest(const KeyRef& key, StoredVersion&& current, Object&& incoming);

  NodeId self_;
  HybridClock* clock_;
  Births births_;
  ReplicaLimits limits_;
  ReapedVersions reaped_;
  bool knows_time_ = true;
  std::optional<ManySiblings> many_siblings_;
  std::string delta_;  // Minted::encoded
};

}  // namespace cartwheel
