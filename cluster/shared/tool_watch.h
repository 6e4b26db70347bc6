// ToolWatch: when the ring last heard of each import's follower, and when its last backup was
// complete. These times change too often for the cluster state, so pings carry them, and the later
// time wins. The cluster state has older ones, which outlast a stop of all nodes.
#pragma once

#include <cstdint>
#include <map>
#include <string>

#include "cluster/messages/messages.h"
#include "cluster/shared/known_ring.h"

namespace cartwheel {

class ToolWatch {
 public:
  // An import is silent if nobody has heard of it for this long.
  static constexpr int64_t kSilentMs = 30'000;

  explicit ToolWatch(const KnownRing* known) : known_(known) {}

  void Hear(const Import& import, int64_t wall_ms);
  int64_t HeardAt(const Import& import) const;
  bool IsSilent(const Import& import, int64_t wall_ms) const {
    return wall_ms - HeardAt(import) >= kSilentMs;
  }

  void NoteBackup(int64_t wall_ms);
  // 0 if no backup is known.
  int64_t BackupAt() const;

  void AddTo(Ping* ping) const;
  // It ignores times that lie ahead of `wall_ms`.
  void OnPing(const Ping& ping, int64_t wall_ms);

 private:
  const KnownRing* known_;
  std::map<uint64_t, int64_t> heard_ms_;  // by the import's id
  int64_t backup_ms_ = 0;
};

}  // namespace cartwheel
