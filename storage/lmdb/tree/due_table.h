// DueTable: the tree's index of due times (storage/due.h). It is derived from the records.
//
//   due:  kind:byte at_ms:6 bytes, big-endian position:18 bytes -> nothing
//         0xfd db:6 bytes slot:2 bytes, big-endian -> count:fixed32    storage/expiry_counts.h
//         0xfe transaction:8 bytes part:8 bytes, big-endian -> { key:25 bytes adds:byte }*
//         0xff -> format:byte transaction:fixed64 swept_flushes:fixed64 [unindexed:18 bytes]
//
// A release without this table ignores it. So each of our transactions notes its own number, and
// any other last number shows that somebody else has written. The table then begins anew. The
// records from `unindexed` on may still lack their entries, and are in no count.
//
// The records of one transaction are neighbours, but their entries lie all over the table. So a
// checkpoint of several transactions first notes its changes in a journal, under 0xfe. It then
// applies them in the table's order, and writes each page once. Until then the buffers hide the
// outdated entries.
//
// Open runs first. After it only the checkpoint thread writes. Functions return 0 or LMDB's error.
#pragma once

#include <lmdb.h>

#include <array>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "storage/due.h"
#include "storage/expiry_counts.h"

namespace cartwheel {

class DueTable {
 public:
  struct State {
    uint64_t swept_flushes = 0;  // StorageEngine::swept_flushes
    std::optional<Position> unindexed;
    bool has_journal = false;
  };
  struct Change {
    std::array<char, 1 + 6 + kPositionBytes> key;
    char adds;  // 0: it removes the entry
  };

  // `txn` is a write transaction. It stays clean if the table can be trusted.
  int Open(MDB_txn* txn, MDB_dbi records, State* state, ExpiryChanges* counts);
  MDB_dbi table() const { return table_; }

  static void NoteChanges(const Position& position, const DueTimes& before, const DueTimes& after,
                          std::vector<Change>* changes);
  // By their keys. Those of one key keep their order.
  static void Sort(std::vector<Change>* changes);
  // Applying changes again does no harm.
  int Apply(MDB_txn* txn, std::span<const Change> changes) const;
  int AddToJournal(MDB_txn* txn, std::span<const Change> changes) const;
  // Sorts the changes.
  int ReadJournal(MDB_txn* txn, std::vector<Change>* changes) const;
  int DropJournal(MDB_txn* txn) const;
  int AddToCounts(MDB_txn* txn, const ExpiryChanges& changes) const;
  // Every transaction that keeps the table true must end with this.
  int Seal(MDB_txn* txn, const State& state) const;

  static std::string KeyOf(DueKind kind, const Due& due);
  // Nothing if the key is no entry of that kind.
  static std::optional<Due> EntryOf(DueKind kind, std::string_view key);

 private:
  // Finds the first row from `*key` on that has the same first byte, and sets both.
  int FindRow(MDB_txn* txn, std::string* key, std::string_view* row) const;
  int ReadCounts(MDB_txn* txn, ExpiryChanges* counts) const;

  MDB_dbi table_ = 0;
};

}  // namespace cartwheel
