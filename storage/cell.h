// Cell: the usual object of a string, read where it lies. It has one sibling that was not retried
// and is no orphan, a short context without a cloud, and no elements. Reading and replacing it
// builds no Object. An empty cell stands for a key without a record.
#pragma once

#include <array>
#include <cstdint>
#include <string>
#include <string_view>

#include "storage/counter/counter_coding.h"
#include "storage/object.h"
#include "storage/origin_coding.h"
#include "storage/sibling_copy.h"

namespace cartwheel {

class Cell {
 public:
  // Each restart of a minter adds an actor.
  static constexpr size_t kMostActors = 16;
  // The record of a larger value may have pieces.
  static constexpr size_t kMostValueBytes = 56 << 10;

  // Returns false for any other object, and for malformed bytes. Of a counter it checks only the
  // cuts. The cell keeps views of the bytes.
  bool Read(std::string_view encoded) {
    return Skim(encoded) && (!has_level2_form() || CheckLevel2());
  }
  // The same for a cell that is only stored or replaced. It checks no origin or cuts, so Copy may
  // not follow.
  bool Skim(std::string_view encoded);
  // The same for the bytes of a peer. It accepts only what DecodeObject accepts.
  bool ReadChecked(std::string_view encoded);
  void Clear() {
    actor_count_ = 0;
    sibling_ = {};
    encoded_ = {};
  }

  bool empty() const { return actor_count_ == 0; }
  std::string_view encoded() const { return encoded_; }
  Actors actors() const { return {actors_.data(), actor_count_}; }
  uint64_t HighestCounter(const Actor& actor) const {
    const uint64_t index = FindActor(actors(), actor);
    return index < actor_count_ ? actors_[index].counter : 0;
  }

  // --- as those of a Sibling
  const Dot& dot() const { return sibling_.dot; }
  uint64_t hybrid_time() const { return sibling_.time; }
  uint64_t operation() const { return sibling_.operation; }
  int64_t expires_at_ms() const { return sibling_.expires_at_ms; }
  std::string_view value() const { return sibling_.value; }
  bool has_level2_form() const { return sibling_.flags >= kSiblingHasOrigin; }
  bool has_counter() const { return !sibling_.counter.empty(); }
  bool has_value() const { return sibling_.kind == Kind::kValue; }
  bool LiveAt(const View& view) const {
    return has_value() && (expires_at_ms() == 0 || expires_at_ms() > view.wall_ms) &&
           hybrid_time() >= view.flushed_before;
  }

  // --- as the functions on an Object
  SiblingCopy Copy() const;
  Boxed<Counter> DecodeCounter() const;
  Counter NewCounter(const View& view) const;
  uint64_t VersionHash(const Position& position) const;
  // Whether the merge of both is this cell.
  bool Supersedes(const Cell& old) const;

  // Makes this the cell of a write over it. It keeps a view of the version's bytes, and its origin.
  // Without a version it gets a tombstone. The dot is the next one of its actor.
  void Replace(const Dot& dot, uint64_t time, uint64_t operation, const SiblingCopy* version);
  // After Replace: appends what EncodeObject would. `counter` may be nullptr.
  void Encode(const Counter* counter, Writer* out) const;

 private:
  struct Version {
    Dot dot;
    uint64_t time = 0;
    uint64_t operation = 0;
    int64_t expires_at_ms = 0;
    Kind kind = Kind::kTombstone;
    uint8_t flags = 0;  // those of level 2
    std::string_view value;
    std::string_view counter;      // encoded
    const char* origin = nullptr;  // likewise
  };

  bool ReadActors(Reader* in);
  bool TakeOrigin();
  bool CheckLevel2();
  bool has_origin() const { return (sibling_.flags & kSiblingHasOrigin) != 0; }
  bool has_cuts() const { return (sibling_.flags & kSiblingHasCuts) != 0; }

  size_t actor_count_ = 0;
  Version sibling_;
  Origin origin_;  // only if it has one
  std::string_view encoded_;
  std::array<CausalContext::Entry, kMostActors + 1> actors_;  // Replace may add one
};

}  // namespace cartwheel
