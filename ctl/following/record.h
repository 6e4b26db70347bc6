// Record: all that a follower must know after a kill. It lies in the ring, so the next follower may
// run on any machine. It also keeps the copied keys from expiring, and decides which databases a
// new copy may empty. The ring notes the import (DYN.IMPORT), stops its clock for the copied keys,
// and tells where another client has written. The main thread.
//
// The fields of the import's notes:
//
//   owner      only its presence counts. Save does not write it. So without it, the keys were lost
//              and the places do not hold
//   layout     Source::layout of the copy
//   places     { id offset db } for each shard; empty until a copy is complete
//   shared     { db } of the ring that had keys before the first copy
//   used       { db } of the ring into which the follower has written
//   ?db:key    a suspect
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "base/status.h"
#include "ctl/copying/job.h"
#include "ctl/copying/psync.h"
#include "ctl/following/heartbeat.h"

namespace cartwheel::ctl {

// The code of the errors after which no follower can go on, unless it may delete the ring's keys.
inline constexpr ErrorCode kImportIsOver = ErrorCode::kDamaged;

inline constexpr std::string_view kNoCompleteCopy =
    "the import has no complete copy, so the ring may lack any key of it";
// The error of a --detach that names the wrong source.
std::unexpected<Status> NoSuchImport(const std::string& other);

// These read a record's `fields`, which has names and values in turn.
std::set<uint32_t> DbsInField(const Reply& fields, std::string_view name);
std::set<DbKey> SuspectsIn(const Reply& fields);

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
  ~Record() = default;

  // Finds out whether the ring has the record.
  Result<void> Find();
  bool exists() const { return exists_; }
  // The names of the ring's other imports, as of the last Find.
  const std::vector<std::string>& others() const { return others_; }
  // Makes this follower the owner, and reads the record once no earlier one can write any more.
  Result<void> TakeOver();
  // Fails if another follower has taken over, or somebody has flushed the ring or ended the import.
  Result<void> CheckOwner();
  // The same, and then writes all but the owner and the suspects.
  Result<void> Save();

  // Before the first copy: asks the user if these databases of the ring have keys.
  Result<void> AskToShare(const std::set<uint32_t>& dbs);
  // Before a follower that has taken over goes on: asks the user if other clients have written.
  Result<void> AskToGoOn();
  // Before each copy: empties the databases that hold nothing but an earlier copy. Afterwards the
  // ring has the record, without places.
  Result<void> MakeRoom(const Arrival& arrival);
  // Call it before a write to this database of the ring.
  Result<void> NoteUse(uint32_t db);
  // Afterwards the ring is on its own: its keys expire, and it has no record.
  Result<void> End();

  // A suspect is a key of the source whose write had an unknown outcome. A node that is down may
  // hold that write, and bring it back later.
  const std::set<DbKey>& suspects() const { return suspects_; }
  Result<void> AddSuspects(const std::set<DbKey>& keys);
  Result<void> RemoveSuspects(const std::set<DbKey>& keys);

  std::string layout;
  std::vector<StreamPlace> places;
  bool leaves_others = false;  // after End: another import holds the clock of its databases

 private:
  // Sends DYN.IMPORT with this verb, the import's name, and `more`.
  Result<Reply> Call(const std::string& verb, const Command& more) const;
  Result<void> Run(const std::string& verb, const Command& more) const;
  void TakeFields(const Reply& fields);
  Command Fields() const;
  // Writes all but the owner and the suspects, without asking who owns the record.
  Result<void> Write();
  // Drops the places, writes, and names this follower as the owner.
  Result<void> WriteAnew();
  Result<void> Begin();
  // Reads what the ring has noted of other clients.
  Result<void> Hear();
  Result<void> CheckDatabase(uint32_t db) const;
  Result<bool> DatabaseHasKeys(uint32_t db) const;
  Result<void> AskOnce(uint32_t db, const std::string& risk);
  Result<std::set<uint32_t>> DatabasesToMirror(const Arrival& arrival);
  Result<bool> IsOwn(uint32_t db);
  // Fails if a copy that is much smaller would replace `own_keys` keys of the ring.
  Result<void> CheckSourceHasItsKeys(const Arrival& arrival, uint64_t own_keys) const;
  Result<std::set<uint32_t>> OwnDatabases(const Arrival& arrival);
  Result<void> Empty(const std::set<uint32_t>& dbs);

  const ImportJob& job_;
  const std::string name_;
  const std::string owner_;
  bool exists_ = false;
  std::set<uint32_t> shared_;
  std::set<uint32_t> used_;
  std::set<DbKey> suspects_;
  std::vector<std::string> others_;
  std::set<uint32_t> of_others_;  // the databases of the other imports
  std::set<uint32_t> written_;
  std::set<uint32_t> flushed_;
  std::set<uint32_t> agreed_;  // the user lets this follower overwrite keys there
  std::set<uint32_t> warned_;
  std::optional<Heartbeat> heartbeat_;
};

}  // namespace cartwheel::ctl
