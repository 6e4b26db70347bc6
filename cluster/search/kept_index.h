// KeptIndex keeps one index in step with this node's own records.
//
// Invariant: each covered key has the row that its record gives, or it is in the backlog or is
// being read, or the build has not reached it, or its row has expired. An index past its memory has
// no rows.
#pragma once

#include <absl/container/flat_hash_map.h>

#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "cluster/replica/read_ticket.h"
#include "cluster/search/turn.h"
#include "search/index.h"
#include "search/long_work.h"

namespace cartwheel::searching {

// Indexes that are freed in slices.
using RetiredIndexes = std::vector<std::unique_ptr<SearchIndex>>;

class KeptIndex {
 public:
  // A search holds this. It is void once the rows have been given up.
  struct Lease {
    bool is_void = false;
  };

  // What this node knows of a temporary index. The times are monotonic.
  struct Use {
    int64_t last_us = 0;     // of a command through this node, or of a write that it has indexed
    int64_t retry_us = 0;    // no attempt to end the index begins earlier
    int64_t ended_ms = 0;    // when this node has marked it, or has first gone on from a mark
    bool is_ending = false;  // IndexForm::kEnding
  };

  KeptIndex(NodeContext* context, RetiredIndexes* retired, uint32_t db, SharedDefinition definition,
            bool is_inherited);
  ~KeptIndex() { Clear(); }
  KeptIndex(const KeptIndex&) = delete;
  KeptIndex& operator=(const KeptIndex&) = delete;

  // A covered key has changed.
  void Note(const Position& position, std::string_view key);
  // Returns whether the index had a row for that record.
  bool OnDrop(const Position& position);
  // Indexes some keys, as they are in that view. The index may take `room` bytes.
  void Work(Turn* turn, const View& view, uint64_t room);

  // Whether all rows are true in view().
  bool IsCurrent() const {
    return !overflow_ && !next_ && order_.empty() && !reading_ && !ExpiredRow();
  }
  bool is_built() const { return is_built_; }
  // Whether the index is older than this run of the node, so that clients take it for complete.
  bool is_inherited() const { return is_inherited_; }
  bool is_past_memory() const { return overflow_.has_value(); }
  bool HasChanged(const Position& position) const { return backlog_.contains(position); }
  // A search waits, so the backlog must not grow until it is empty.
  void Hurry() { is_awaited_ = true; }
  // While a freezing lease exists, no row changes.
  std::shared_ptr<const Lease> Lend(bool freezes) const { return freezes ? freezing_ : plain_; }

  uint32_t db() const { return db_; }
  const SharedDefinition& definition() const { return definition_; }
  const View& view() const { return view_; }
  SearchIndex* rows() { return rows_.get(); }
  uint64_t bytes() const { return rows_->bytes() + (reading_ ? reading_->text_bytes : 0); }
  // How many keys of each slot cannot be indexed.
  const std::map<uint16_t, uint64_t>& failures() const { return failures_; }
  LocalIndexStatus Status() const;

  bool is_due = false;  // the catalog has it in its queue
  Use use;

 private:
  // How the node stood when the index outgrew its room.
  struct Overflow {
    uint64_t room = 0;
    int64_t retry_us = 0;
    bool has_changed = false;
  };

  // A long document that is being read and linked.
  struct Reading {
    Position position;
    std::string key;
    uint64_t failed = 0;  // the index's count before it
    size_t text_bytes = 0;
    std::unique_ptr<LongWork> put;
  };

  void Clear();
  void Rebuild();
  void Follow(const View& view, uint64_t room, int64_t now_us);
  std::optional<IndexedKey> ExpiredRow() const;
  // These return false if they must wait for the disk.
  bool WalkOn(Turn* turn);
  bool IsFirstInMemory();
  bool IndexFirst(Turn* turn);
  void ReadOn(Turn* turn, bool is_owed);
  void BeginLongPut(const Position& position, const std::string& key);
  // `failed`: the index's count before the key's change.
  void NoteFailures(uint16_t slot, uint64_t failed);

  NodeContext* const context_;
  RetiredIndexes* const retired_;
  const uint32_t db_;
  const SharedDefinition definition_;
  const bool is_inherited_;
  std::unique_ptr<SearchIndex> rows_;
  std::shared_ptr<Lease> plain_;
  std::shared_ptr<Lease> freezing_;
  View view_ = {};
  std::map<uint16_t, uint64_t> failures_;
  std::optional<Overflow> overflow_;
  int64_t retry_pause_us_ = 0;  // grows with each overflow, until a build ends

  absl::flat_hash_map<Position, std::string, HashPosition> backlog_;  // the keys
  std::deque<Position> order_;                                        // the same positions
  size_t left_ = 0;                                                   // their number after Work
  bool is_awaited_ = false;
  // The keys that still store something expired. It lives again if the time falls below the latest
  // of their readings.
  std::map<Position, std::string> expired_;
  int64_t expired_ms_ = 0;

  bool is_built_ = false;
  std::optional<Position> next_;  // the build goes on here
  Position last_;

  ReadTicket walk_ticket_;
  ReadTicket keys_ticket_;
  size_t warm_bytes_ = 0;  // that a thread has read ahead of the build
  size_t warm_keys_ = 0;   // at the front of the backlog
  SearchDocument document_;
  std::optional<Reading> reading_;
  size_t long_readings_ = 0;  // since the index was last current
};

}  // namespace cartwheel::searching
