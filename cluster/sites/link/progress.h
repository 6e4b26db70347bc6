// Progress: up to which times this site and one other have each other's writes. It joins the
// reports of this site's members (docs/internals/site-progress.md). It sends nothing.
//
// All times are the ring's wall times, and 0 means unknown. Nodes pass them on unchanged, so the
// errors of their clocks do not add up.
#pragma once

#include <cstdint>
#include <map>
#include <optional>

#include "cluster/shared/node_context.h"

namespace cartwheel::sites {

// Invariant: the receiving site has every write that is older than its bound. So an outdated bound
// is still true, and bounds merge by their maximum.
struct Bounds {
  int64_t sent_ms = 0;      // for this site's writes
  int64_t received_ms = 0;  // for the other site's
};

class Progress {
 public:
  // What this node knows without its peers.
  struct Own {
    std::optional<int64_t> owed_ms;  // its oldest write that the other site may lack
    int64_t mark_ms = 0;             // the oldest mark of this site's comparisons
  };

  explicit Progress(const NodeContext* context) : context_(context) {}

  void OnReport(NodeId member, int64_t sent_us, const SiteProgress& report);
  void Raise(const Bounds& bounds);
  // This site has lost data.
  void ForgetReceived() { bounds_.received_ms = 0; }
  // Raises the bound of the sent writes as far as all members allow.
  void Advance(const Now& now, const Own& own);

  // The oldest write of any member that the other site may lack. Nothing if none is known.
  std::optional<int64_t> OwedMs(const Now& now, const Own& own) const;
  const Bounds& bounds() const { return bounds_; }
  // The sum of the ids of the members without a recent report.
  uint64_t unheard() const { return unheard_; }

 private:
  struct Report {
    int64_t sent_us = INT64_MIN;
    int64_t own_ms = 0;
    bool owes = true;
    uint64_t unheard = 0;

    bool IsRecent(const Now& now) const { return sent_us > now.mono_us - 1'000'000; }
  };

  void FollowMembers(const Now& now);
  bool AreUnheardIdle(const Now& now, const Own& own) const;

  const NodeContext* context_;
  Bounds bounds_;
  std::map<NodeId, Report> reports_;  // of each other member of this site
  uint64_t unheard_ = 0;
  int64_t unheard_ms_ = 0;  // since then, all heard members miss the same others
  int64_t removal_ms_ = 0;  // a member has gone then, and its queue with it
};

}  // namespace cartwheel::sites
