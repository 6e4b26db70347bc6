// Record: all that a follower must know after a kill. It lies in the ring, so the next follower may
// run on any machine. It also keeps the copied keys from expiring, and decides which databases a
// new copy may empty. NotedRecord is its form from level 2 on, and HeldRecord the earlier one. The
// main thread.
//
//   owner      the follower that may write now; NotedRecord only looks whether there is one. Save
//              does not write it. So without it, the keys were lost and the places do not hold
//   layout     Source::layout of the copy
//   places     { id offset db } for each shard; empty until a copy is complete
//   first      "yes" until the first copy is complete
//   shared     { db } of the ring that had keys before the first copy
//   used       { db } of the ring into which the follower has written
//   held       "keys" and "fields", if it has written such held deadlines
//   ?db:key    a suspect
#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <vector>

#include "base/status.h"
#include "ctl/copying/job.h"
#include "ctl/copying/psync.h"
#include "migration/replay_plan.h"

namespace cartwheel::ctl {

// The code of the errors after which no follower can go on, unless it may delete the ring's keys.
inline constexpr ErrorCode kImportIsOver = ErrorCode::kDamaged;

class Record {
 public:
  // What the snapshots of a new copy hold.
  struct Arrival {
    std::set<uint32_t> dbs;  // of the ring
    uint64_t keys = 0;
    uint64_t offset = 0;
    std::string layout;
  };

  explicit Record(const ImportJob& job);
  Record(const Record&) = delete;
  Record& operator=(const Record&) = delete;
  virtual ~Record() = default;

  virtual Deadlines deadlines() const = 0;
  // Finds out whether the ring has the record.
  virtual Result<void> Find() = 0;
  bool exists() const { return exists_; }
  // Makes this follower the owner, and reads the record once no earlier one can write any more.
  virtual Result<void> TakeOver() = 0;
  // Fails if another follower has taken over, or somebody has flushed the ring or ended the import.
  virtual Result<void> CheckOwner() = 0;
  // The same, and then writes all but the owner and the suspects.
  virtual Result<void> Save() = 0;

  // Before the first copy: asks the user if these databases of the ring have keys.
  virtual Result<void> AskToShare(const std::set<uint32_t>& dbs) = 0;
  // Before a follower that has taken over goes on: asks the user if other clients have written.
  virtual Result<void> AskToGoOn() { return {}; }
  // Before each copy: empties the databases that hold nothing but an earlier copy. Afterwards the
  // ring has the record, without places.
  virtual Result<void> MakeRoom(const Arrival& arrival) = 0;
  // Call it before a write to this database of the ring. It saves the record if that has changed.
  virtual Result<void> NoteUse(uint32_t db, HeldKinds holds) = 0;
  // Afterwards the ring is on its own: its keys expire, and it has no record.
  virtual Result<void> End() = 0;

  // A suspect is a key of the source whose write had an unknown outcome. A node that is down may
  // hold that write, and bring it back later.
  const std::set<DbKey>& suspects() const { return suspects_; }
  Result<void> AddSuspects(const std::set<DbKey>& keys);
  Result<void> RemoveSuspects(const std::set<DbKey>& keys);

  std::string layout;
  std::vector<StreamPlace> places;
  bool is_first_copy = true;
  bool leaves_others = false;  // after End: another import holds the clock of its databases

 protected:
  // `words` are names with their values, and only names.
  virtual Result<void> PutFields(const Command& words) = 0;
  virtual Result<void> EraseFields(const Command& words) = 0;

  // `fields` has names and values in turn.
  void TakeFields(const Reply& fields);
  // Writes all but the owner and the suspects, without asking who owns the record.
  Result<void> Write();
  // Drops the places, writes, and names this follower as the owner.
  Result<void> WriteAnew();
  Result<void> CheckDatabase(uint32_t db) const;
  // Fails if a copy that is much smaller would replace `own_keys` keys of the ring.
  Result<void> CheckSourceHasItsKeys(const Arrival& arrival, uint64_t own_keys) const;
  void WarnOfDeletedKeys(uint32_t db, std::string_view because) const;
  static tl::unexpected<Status> TakenOver();
  static Command Joined(Command head, const Command& tail);

  const ImportJob& job_;
  const std::string owner_;
  bool exists_ = false;
  std::set<uint32_t> shared_;
  std::set<uint32_t> used_;
  HeldKinds held_;

 private:
  void TakeField(std::string_view name, std::string_view value);
  Command Fields() const;

  std::set<DbKey> suspects_;
};

}  // namespace cartwheel::ctl
