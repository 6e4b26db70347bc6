// StrictRecords: the replica's door for strict databases (docs/internals/strict.md). It replaces
// records, and never merges two copies. It also stores each database's *notes*: numbered texts that
// no sum, count or listing includes. They lie among the hints, under the node 0.
#pragma once

#include <algorithm>
#include <optional>
#include <vector>

#include "cluster/replica/replica.h"

namespace cartwheel {

class StrictRecords {
 public:
  // While this lives, Replica::IsStrict holds for the database.
  StrictRecords(Replica* replica, uint32_t db, uint16_t slot);
  ~StrictRecords();
  StrictRecords(const StrictRecords&) = delete;
  StrictRecords& operator=(const StrictRecords&) = delete;

  KeyRef Locate(std::string_view key) const { return {PositionIn(slot_, db_, key), db_, key}; }
  Position first() const { return {slot_, 0, 0}; }
  Position last() const { return {slot_, UINT64_MAX, UINT64_MAX}; }

  void Install(const KeyRef& key, const Object& object);
  void Install(const KeyRef& key, const Cell& cell);
  void Erase(const KeyRef& key);
  // The same without a report of the change, for a flush.
  void EraseQuietly(const KeyRef& key);
  // These two return false, and write nothing, unless the result has the hash that the home's has.
  bool Apply(const KeyRef& key, const Edit& edit);
  bool Apply(const KeyRef& key, uint64_t hash, absl::FunctionRef<bool(Object*)> change);

  // Replica::Walk over the intact records of this database. It sets damaged ones aside.
  Result<std::optional<Position>> Walk(const Position& first, const Position& last,
                                       WalkBudget* budget, const Replica::Visitor& visit);

  // Empty if there is none.
  Result<Bytes> ReadNote(uint32_t number);
  void WriteNote(uint32_t number, Bytes text);
  void DropNote(uint32_t number);
  std::vector<uint32_t> ListNotes() const;

  // The caller has written a record of the database through the replica itself.
  void NoteWritten(uint64_t sequence) { sequence_ = std::max(sequence_, sequence); }
  // From here on a crash takes the writes of this turn together, also large ones.
  void JoinWrites() { replica_->engine_->FinishLargeWrite(sequence_); }
  // Of the latest write.
  uint64_t sequence() const { return sequence_; }

  StrictFindings* findings() { return findings_; }

 private:
  void DropHints();
  KeyRef NoteAt(uint32_t number) const;

  Replica* const replica_;
  const uint32_t db_;
  const uint16_t slot_;
  StrictFindings* const findings_;
  uint64_t sequence_ = 0;
  Editing editing_;
};

}  // namespace cartwheel
