// HeldRecord: the record of an import that began below level 2. It is one hash in the ring's last
// database, so a flush of the ring removes it with the keys. The keys have held deadlines. The ring
// cannot tell whether another client has written. The main thread.
//
// All such followers share a second hash, whose key is kRecordPrefix. The last one removes it.
//
//   a record's key    while that record exists
//   a database        the key of the only record that has used it, or "several"
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>

#include "ctl/following/record.h"

namespace cartwheel::ctl {

class HeldRecord final : public Record {
 public:
  explicit HeldRecord(const ImportJob& job) : Record(job), key_(FollowerName(job)) {}

  Deadlines deadlines() const override { return Deadlines::kHeld; }
  Result<void> Find() override;
  Result<void> TakeOver() override;
  Result<void> CheckOwner() override;
  Result<void> Save() override;
  Result<void> AskToShare(const std::set<uint32_t>& dbs) override;
  Result<void> MakeRoom(const Arrival& arrival) override;
  Result<void> NoteUse(uint32_t db, HeldKinds holds) override;
  Result<void> End() override;

  // Makes a record for all databases, as a restored backup may have held deadlines without one.
  // It fails if the ring has the record of another import.
  Result<void> AssumeAllIsHeld();

 private:
  Result<void> PutFields(const Command& words) override;
  Result<void> EraseFields(const Command& words) override;

  Result<Reply> Call(const Command& command) const;
  Result<void> Run(const Command& command) const;
  Result<std::map<uint32_t, uint64_t>> CountKeys() const;
  // Notes in the shared hash that this follower uses the database. Returns whether no other has.
  Result<bool> Claim(uint32_t db);
  // The databases of the ring that may hold keys which the source has deleted, and nothing else.
  Result<std::set<uint32_t>> OwnDatabases(const Arrival& arrival);
  Result<void> CheckMayEmpty(const Arrival& arrival, uint64_t own_keys);
  Result<void> Remove();

  const std::string key_;
  bool follows_another_ = false;  // the application may have moved to the ring in between
};

}  // namespace cartwheel::ctl
