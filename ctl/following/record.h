// Record: all that a follower must know after a kill. It is one hash in the ring's last database,
// so the next follower may run on any machine, and a flush of the ring removes it with the keys.
// The main thread.
//
//   owner      the follower that may write now
//   layout     Source::layout of the copy
//   places     { id offset db } for each shard; empty until a copy is complete
//   shared     { db } of the ring that had keys before the first copy
//   used       { db } of the ring into which the follower has written
//   held       "keys" and "fields", if it has written such deadlines
//   ?db:key    a suspect
//
// All followers share a second hash, whose key is kRecordPrefix. The last one removes it.
//
//   a record's key    while that record exists
//   a database        the key of the only record that has used it, or "several"
#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <vector>

#include "base/status.h"
#include "ctl/copying/job.h"
#include "ctl/copying/psync.h"

namespace cartwheel::ctl {

class Record {
 public:
  explicit Record(const ImportJob& job);

  // Returns whether the ring has the record.
  Result<bool> Read();
  // Makes this follower the owner, and reads the record once no earlier one can write any more.
  Result<void> TakeOver();
  // Writes all but the suspects, without asking who owns the record.
  Result<void> Write();
  // Fails if another follower has taken over, or the record is gone.
  Result<void> CheckOwner();
  Result<void> Save();
  Result<void> Remove();

  // Call it before a write to this database of the ring. It saves the record if that has changed.
  Result<void> NoteUse(uint32_t db, HeldKinds holds);

  // Notes in the shared hash that this follower uses the database. Returns whether no other has.
  Result<bool> Claim(uint32_t db);

  // A suspect is a key of the source whose write had an unknown outcome. A node that is down may
  // hold that write, and bring it back later.
  const std::set<DbKey>& suspects() const { return suspects_; }
  Result<void> AddSuspects(const std::set<DbKey>& keys);
  Result<void> RemoveSuspects(const std::set<DbKey>& keys);

  std::string layout;
  std::vector<StreamPlace> places;
  std::set<uint32_t> shared;
  std::set<uint32_t> used;
  HeldKinds held;

 private:
  void TakeField(std::string_view name, std::string_view value);
  Result<void> Run(const Command& command);

  Ring* ring_;
  std::string key_;
  std::string owner_;
  std::set<DbKey> suspects_;
};

}  // namespace cartwheel::ctl
