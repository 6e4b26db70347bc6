// OutageWatch finds the databases that do not serve this node's clients (docs/internals/health.md).
// It goes by what happens to commands, so it also finds a cause that nobody has foreseen. No
// request depends on it, and a command that succeeds does no work for it. The loop's thread.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <vector>

#include "cluster/api/health.h"
#include "cluster/strict/databases.h"

namespace cartwheel {

class OutageWatch {
 public:
  OutageWatch(const NodeContext* context, strict::Databases* strict)
      : context_(context), strict_(strict) {}

  // These need a known ring.
  void Tick(const NodeStep& step);
  // In the order of the databases, and at most one for each.
  std::vector<Outage> Outages(std::span<const StrictStatus> strict) const;

  // A client has got -NOQUORUM.
  void NoteRefusal(uint32_t db, int64_t mono_us);
  // Whether commands have waited or failed for long, as of the last tick.
  bool has_lasting() const { return has_lasting_; }

 private:
  // A database that is strict, or switches. It is stalled while it has no majority or owes this
  // node a reply, and gives none. `is_lasting` implies `stalled_since_us`.
  struct Watched {
    uint64_t life = 0;      // StrictEntry::life; the other fields count only within one
    uint64_t answered = 0;  // Lane::last_answered at the last look
    std::optional<int64_t> stalled_since_us = {};
    bool is_lasting = false;
    bool has_served = false;  // since this node's start
  };
  // A series of refusals in another database. No pause is longer than `last_us - first_us`.
  struct Refusals {
    int64_t first_us = 0;
    int64_t last_us = 0;
    int64_t longest_pause_us = 0;
    uint64_t count = 0;
  };

  int64_t NodeTimeoutUs() const { return context_->options.node_timeout_ms * 1000; }
  void Look(const NodeStep& step, uint32_t db, const StrictEntry& entry, Watched* watched);
  bool AreLasting(const Refusals& refusals) const;
  // The database's home site, if that is another one and none of its nodes answers.
  const Site* SilentHomeSite(uint32_t db) const;

  const NodeContext* const context_;
  strict::Databases* const strict_;
  std::map<uint32_t, Watched> watched_;
  std::map<uint32_t, Refusals> refusals_;
  int64_t looked_us_ = 0;  // all times are in mono_us
  bool has_lasting_ = false;
};

}  // namespace cartwheel
