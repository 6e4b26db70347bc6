// Steps: reads the stream of changes from the ring (docs/internals/changes.md). It tries again,
// also at other nodes, until the ring's patience ends. The main thread.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "ctl/copying/fetch_backup.h"
#include "ctl/copying/ring.h"
#include "ctl/copying/scratch_file.h"

namespace cartwheel::ctl {

struct Step {
  std::unique_ptr<ScratchFile> rdb = {};
  std::string place = {};  // behind the step
  int64_t time_ms = 0;
  std::string why_lost = {};  // if not empty, the stream cannot go on, and `rdb` has only flushes
};

class Steps {
 public:
  // A follower's ring gives up on a node that is silent for this long.
  static constexpr int64_t kSilenceMs = 4000;

  // `name` is for `status`. Steps wait in `spool_directory`.
  Steps(Ring* ring, std::string name, RdbFamily family, std::string spool_directory,
        Console* console);

  // The step behind the place. Without one, a stream begins, whose first step needs a snapshot. A
  // stop signal ends the tries, unless the step must be sure to have all acknowledged writes.
  Result<Step> Take(const std::string& place, bool is_sure = false);
  // Whether the next step should begin.
  bool IsDue() const;
  // Returns false after a stop signal.
  bool AwaitDue() const;

  // Fetches the snapshot for a stream that has begun at `place`, which may be empty. It calls
  // `restart` before each try. An error of that or of `take` is final.
  Result<Fetched> FetchSnapshot(const std::string& place,
                                const std::function<Result<void>()>& restart,
                                const OnBackupBytes& take);

  // The ring can do without these, so they report no failure.
  void SayStored(const std::string& place) { Say({"DYN.BACKUP", "HAVE", name_, place}); }
  void Leave(const std::string& place) { Say({"DYN.BACKUP", "LEAVE", name_, place}); }
  // Call it often while the snapshot for that place takes its time.
  void StayKnown(const std::string& place);
  void SayBackedUp() { Say({"DYN.BACKUP", "STORED"}); }

 private:
  Result<Step> TryOnce(const std::string& place, bool is_sure);
  void Say(Words command);

  Ring* const ring_;
  const std::string name_;
  const RdbFamily family_;
  const std::string spool_directory_;
  Console* const console_;
  int64_t interval_ms_ = 1000;
  int64_t due_ms_ = 0;
  int64_t say_ms_ = 0;
};

}  // namespace cartwheel::ctl
