// RecordDump: writes records as entries of an RDB file. It works a slice at a time, also within a
// large value. A subclass supplies the records. The loop's thread.
#pragma once

#include <cstdint>
#include <deque>
#include <optional>
#include <string>

#include "cluster/replica/snapshot.h"
#include "cluster/shared/node_context.h"
#include "commands/keys/entry_writer.h"
#include "storage/collection/pausing_work.h"

namespace cartwheel {

// The work of one slice: a client waits about this many nanoseconds for a backup.
inline constexpr uint32_t kBackupSliceWork = 80'000;

class RecordDump {
 public:
  struct Slice {
    std::string bytes;
    uint32_t keys = 0;
    uint32_t work = 0;  // a whole slice's, if the dump waits for the disk
    bool is_last = false;
  };

  RecordDump(const RecordDump&) = delete;
  RecordDump& operator=(const RecordDump&) = delete;

  // After an error, the dump is of no use.
  Result<Slice> Next();
  bool has_deadlines() const { return writer_.has_deadlines(); }
  bool has_unresolved() const { return has_unresolved_; }

 protected:
  // It applies the expiries and flushes of this moment.
  RecordDump(NodeContext* context, RdbFamily family, const Now& now);
  ~RecordDump() = default;

  // As Snapshot::Take.
  virtual Result<Snapshot::Progress> Take(std::deque<Snapshot::Record>* records) = 0;
  // Returns whether the record's own entry must follow. Only with `may_pause` may it read pages.
  virtual bool WriteBefore(Snapshot::Record* /*record*/, bool /*may_pause*/, SpendWork /*spend*/) {
    return true;
  }
  // A subclass with a WriteBefore calls this in its destructor.
  void Interrupt() { large_.reset(); }
  View ViewOf(uint32_t db) const { return state_.ViewOf(db, wall_ms_); }
  EntryWriter* writer() { return &writer_; }

 private:
  Result<void> Work();
  bool NeedsResolver(const Snapshot::Record& record) const;
  std::optional<std::string> Resolve(const Snapshot::Record& record);
  void WriteFirst(SpendWork spend);
  void WriteFirstInSlices();

  NodeContext* const context_;
  const int64_t wall_ms_;
  ClusterState state_;  // has only what ViewOf needs
  std::deque<Snapshot::Record> records_;
  EntryWriter writer_;
  uint64_t told_keys_ = 0;
  uint64_t spent_ = 0;  // in this slice
  bool is_done_ = false;
  bool has_unresolved_ = false;  // a resolver has failed, so its key has its newest value
  std::string unsent_;
  size_t sent_bytes_ = 0;             // of unsent_
  std::optional<PausingWork> large_;  // writes the first of records_
};

}  // namespace cartwheel
