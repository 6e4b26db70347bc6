// Link: all that this node keeps for one other site.
#pragma once

#include <cstdint>
#include <map>

#include "cluster/sites/link/comparer.h"
#include "cluster/sites/link/far_site.h"
#include "cluster/sites/link/marks.h"
#include "cluster/sites/link/partition_set.h"
#include "cluster/sites/link/progress.h"
#include "cluster/sites/link/queue.h"

namespace cartwheel::sites {

struct Link {
  Link(NodeContext* context, Compressor* compressor, const Now& now)
      : site(context),
        queue(context, &site, compressor, now.mono_us),
        comparer(context, &site, compressor, &queue),
        received(context->ring->partition_count()),
        progress(context) {}
  Link(const Link&) = delete;
  Link& operator=(const Link&) = delete;

  FarSite site;
  Queue queue;
  Comparer comparer;
  Marks received;  // of the comparisons from that site
  Progress progress;
  PartitionSet lost;  // by that site, as it has last said
  // At the last look: the oldest strict write that the site may lack. INT64_MAX: none.
  int64_t strict_owed_ms = INT64_MAX;
  bool was_silent = false;    // at the last look
  uint64_t logged_drops = 0;  // Queue::dropped_bytes at the last warning
  int64_t next_warning_us = 0;
  int64_t next_full_warning_us = 0;
};

using Links = std::map<uint8_t, Link>;  // by the site's number

}  // namespace cartwheel::sites
