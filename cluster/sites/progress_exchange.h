// ProgressExchange keeps each link's Progress and the site's Losses current. It sends and takes the
// reports of both (SiteProgress), and gives the control image its part:
//
//   sites := empty:bytes { site:byte sent_ms:varint received_ms:varint }
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <utility>

#include "cluster/sites/link/link.h"
#include "cluster/sites/losses.h"
#include "cluster/strict/databases.h"

namespace cartwheel::sites {

class ProgressExchange {
 public:
  ProgressExchange(NodeContext* context, Links* links, Losses* losses, strict::Databases* strict)
      : context_(context), links_(links), losses_(losses), strict_(strict) {}

  // For a node that was started before. Returns false if the bytes are damaged.
  bool Restore(std::string_view durable);
  std::string Durable() const;
  bool TakeDirty() { return std::exchange(is_dirty_, false); }
  void StoreNow() { is_dirty_ = IsOn(); }

  // Call it when the links follow the new state.
  void OnState(const NodeStep& step);
  void OnReport(const NodeStep& step, NodeId from, const SiteProgress& report);
  // Call it several times a second, and after new marks.
  void Look(const NodeStep& step);

  // As in SiteReport.
  int64_t LagMs(const Link& link, const Now& now) const;
  int64_t BehindMs(const Link& link, const Now& now) const;

 private:
  bool IsOn() const { return !links_->empty(); }
  bool Joins() const;
  int64_t StrictOwedMs(const Link& link, const Now& now) const;
  Progress::Own OwnOf(const Link& link, const Now& now) const;
  int64_t AgeMs(int64_t bound_ms, const Now& now) const;
  void Advance(const Now& now, Link* link) const;
  SiteProgress ReportOf(const Link& link, const Now& now, const PartitionSet& lacking) const;
  void Tell(const NodeStep& step, bool tells_other_sites) const;
  void StoreIfDue(const Now& now);

  NodeContext* context_;
  Links* links_;
  Losses* losses_;
  strict::Databases* strict_;
  std::map<uint8_t, Bounds> restored_;  // by site, until the first state
  std::map<NodeId, Stamp> latest_;      // of each member's reports
  std::string stored_shape_;            // see StoreIfDue
  bool is_dirty_ = false;
  int64_t store_us_ = 0;
  int64_t tell_near_us_ = 0;
  int64_t tell_far_us_ = 0;
};

}  // namespace cartwheel::sites
