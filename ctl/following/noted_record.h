// NotedRecord: the record of an import that the ring itself notes (DYN.IMPORT). The keys have their
// true deadlines, and the ring's clock stands for them. The ring tells where another client has
// written. The main thread.
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "ctl/following/heartbeat.h"
#include "ctl/following/record.h"

namespace cartwheel::ctl {

class NotedRecord final : public Record {
 public:
  explicit NotedRecord(const ImportJob& job);

  Deadlines deadlines() const override { return Deadlines::kTrue; }
  Result<void> Find() override;
  Result<void> TakeOver() override;
  Result<void> CheckOwner() override;
  Result<void> Save() override;
  Result<void> AskToShare(const std::set<uint32_t>& dbs) override;
  Result<void> AskToGoOn() override;
  Result<void> MakeRoom(const Arrival& arrival) override;
  Result<void> NoteUse(uint32_t db, HeldKinds holds) override;
  Result<void> End() override;

  // The names of the ring's other imports, as of the last Find.
  const std::vector<std::string>& others() const { return others_; }

 private:
  Result<void> PutFields(const Command& words) override;
  Result<void> EraseFields(const Command& words) override;

  // Sends DYN.IMPORT with this verb, the import's name, and `more`.
  Result<Reply> Call(const std::string& verb, const Command& more) const;
  Result<void> Run(const std::string& verb, const Command& more) const;
  Result<void> Begin();
  // Reads what the ring has noted of other clients.
  Result<void> Hear();
  Result<bool> DatabaseHasKeys(uint32_t db) const;
  Result<std::set<uint32_t>> DatabasesToMirror(const Arrival& arrival);
  Result<std::set<uint32_t>> OwnDatabases(const Arrival& arrival);
  Result<bool> IsOwn(uint32_t db);
  Result<void> AskOnce(uint32_t db, const std::string& risk);
  Result<void> Empty(const std::set<uint32_t>& dbs);

  const std::string name_;
  std::vector<std::string> others_;
  std::set<uint32_t> of_others_;  // the databases of the other imports
  std::set<uint32_t> written_;
  std::set<uint32_t> flushed_;
  std::set<uint32_t> agreed_;  // the user lets this follower overwrite keys there
  std::set<uint32_t> warned_;
  std::optional<Heartbeat> heartbeat_;
};

}  // namespace cartwheel::ctl
