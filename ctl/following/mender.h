// Mender: brings a key up to date by fetching it from the source, together with the source's
// offset. The key is then *ahead* of the stream, and must miss its commands up to that offset. This
// is the follower's one answer to every doubt (docs/internals/following.md). The main thread.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <vector>

#include "base/status.h"
#include "ctl/copying/dumps.h"
#include "ctl/copying/job.h"
#include "ctl/following/record.h"

namespace cartwheel::ctl {

// Writes an RDB file over the ring's keys, so that none expires. Adds to `doubted` the keys that
// had a write with an unknown outcome, and makes them suspects.
Result<LoadCounts> LoadFollowed(const ImportJob& job, Record* record, RdbSource rdb,
                                const RdbContents& contents,
                                const std::function<void(const Loader&)>& show,
                                std::set<DbKey>* doubted);

class Mender {
 public:
  // Fails if the ring must not get keys as the shard had them at this offset.
  using MayTake = std::function<Result<void>(size_t shard, uint64_t offset)>;

  // The record's places must be those of `source`.
  Mender(const ImportJob& job, const Source& source, Record* record, MayTake may_take);

  // Asks a shard of the source. It reconnects once, as the source may close idle connections.
  Result<Reply> Ask(size_t shard, const Command& command);
  // The offset that the shard has reached by now.
  Result<uint64_t> OffsetOf(size_t shard);
  // Fails unless the shard's stream has this id.
  Result<void> CheckId(size_t shard, const std::string& id) const;

  // The next Mend fetches a stale key.
  void MarkStale(const DbKey& key) { stale_.insert(key); }
  // The same, for a key whose write had an unknown outcome.
  void MarkDoubted(const DbKey& key);
  bool IsStale(const DbKey& key) const { return stale_.contains(key); }
  // Whether the ring's key already has the effect of the command that ends at `offset`.
  bool IsAhead(const DbKey& key, uint64_t offset) const;

  // Afterwards no key is stale. No command of the caller may be waiting for its reply.
  Result<void> Mend();
  // The same for the suspects, if every member is up.
  Result<void> MendSuspects();
  // Forgets the keys that the record's places have passed.
  void Tidy();
  uint64_t fetched() const { return fetched_; }

 private:
  template <typename Use>
  auto WithShard(size_t shard, uint32_t db, const Use& use);
  Result<void> Fetch(size_t shard, uint32_t db, std::span<const std::string> names);
  Result<void> Write(uint32_t db, const std::vector<DumpedKey>& keys);

  const ImportJob& job_;
  const Source& source_;
  Record* record_;
  MayTake may_take_;
  std::vector<Databases> shards_;
  std::set<DbKey> stale_;
  std::set<DbKey> doubted_;  // stale keys that the record does not name yet
  std::map<DbKey, uint64_t> ahead_;
  uint64_t fetched_ = 0;
};

}  // namespace cartwheel::ctl
