// FirstStore: the records of a store of the first release, as its next start would have seen them.
// It changes no file. It keeps the log's latest records in memory, as that release did, and reads
// the tree through its map. Its calls block. One thread.
//
// The tree has layout 1. The log's framing is today's (storage/lmdb/log/log_format.h).
//   data:   position:18 bytes -> record (legacy/first_record.h)
//   hints:  the same, of positions behind the ring's slots
//   leaves: sums of version hashes, which nobody needs any more
//   meta:   "format" -> fixed64(1); "mark" -> sequence:fixed64 segment:fixed64
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>

#include "base/status.h"
#include "legacy/first_record.h"
#include "storage/lmdb/log/log_replay.h"
#include "storage/lmdb/tree/tree_reader.h"

namespace cartwheel::legacy {

inline constexpr uint64_t kFirstTreeFormat = 1;

class FirstStore {
 public:
  // A missing tree counts as an empty one. With `recover`, damage in the log is skipped.
  static Result<FirstStore> Open(const std::string& directory, bool recover);

  const ReplayReport& replay() const { return replay_; }
  // The rows of the tree and of the log. ForEach visits at most as many records.
  uint64_t rows() const { return rows_; }

  struct Visitor {
    // `place` is where the store keeps the record, and `key` is its key's position.
    std::function<Result<void>(const Position& place, const Position& key, const FirstRecord&)>
        record;
    std::function<void()> damaged;
  };
  // Visits all records and hints in the order of their places.
  Result<void> ForEach(const Visitor& visit) const;

 private:
  FirstStore() = default;

  std::unique_ptr<TreeReader> tree_;
  std::map<Position, std::string> logged_;  // an empty image is a drop
  ReplayReport replay_;
  uint64_t rows_ = 0;
};

}  // namespace cartwheel::legacy
