// OpenRecords: the large collections that the durable engine keeps decoded in memory
// (storage/collection/open_record.h). A record is ahead if the buffers and the tree lack some of
// its changes. The log has those changes. Closing such a record writes its image into the object
// buffer. The loop's thread.
#pragma once

#include <absl/container/node_hash_map.h>

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "storage/collection/open_record.h"
#include "storage/lmdb/object_buffer.h"
#include "storage/position.h"

namespace cartwheel {

class OpenRecords {
 public:
  // The largest record does not count against `most_bytes`.
  explicit OpenRecords(uint64_t most_bytes) : most_bytes_(most_bytes) {}
  void set_most_bytes(uint64_t bytes) { most_bytes_ = bytes; }

  bool empty() const { return entries_.empty(); }
  bool AnyAhead() const { return ahead_ > 0; }
  uint64_t bytes() const { return bytes_; }

  // Counts as a use of the record.
  const OpenRecord* Find(const Position& position);
  // These two do not.
  const OpenRecord* Peek(const Position& position) const;
  const OpenRecord* FindAhead(const Position& position) const;
  // The image of a record that is ahead. It lasts until the record changes or the turn ends.
  [[gnu::noinline]] std::string_view ImageOf(const Position& position);

  void Set(const Position& position, OpenRecord&& record, bool is_ahead);
  // Another record has replaced it.
  void Forget(const Position& position);

  // Closes the records that were used longest ago, until the rest is within the bound.
  void EndTurn(ObjectBuffer* buffer);
  // Before a checkpoint: afterwards no record is ahead. Closes the records that nobody has used
  // since the last call.
  void SaveAll(ObjectBuffer* buffer);

 private:
  struct Entry {
    OpenRecord record;
    size_t bytes = 0;
    uint64_t used = 0;  // `uses_` at its last use
    bool is_ahead = false;
    std::string image;  // for ImageOf
  };
  struct HashPosition {
    size_t operator()(const Position& position) const { return position.high ^ position.low; }
  };

  void Save(const Position& position, Entry* entry, ObjectBuffer* buffer);
  void Shrink(ObjectBuffer* buffer);

  uint64_t most_bytes_;
  absl::node_hash_map<Position, Entry, HashPosition> entries_;
  std::vector<Position> imaged_;  // by ImageOf, in this turn
  uint64_t bytes_ = 0;
  uint64_t largest_bytes_ = 0;  // at the last Shrink
  size_t ahead_ = 0;
  uint64_t uses_ = 0;
  uint64_t uses_at_save_ = 0;
};

}  // namespace cartwheel
