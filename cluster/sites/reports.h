// The rows of DYN.SITES.
#pragma once

#include <vector>

#include "cluster/api/sites.h"
#include "cluster/sites/link/link.h"
#include "cluster/sites/progress_exchange.h"

namespace cartwheel::sites {

// By the sites' numbers. A ring without named sites has one row, too.
std::vector<SiteReport> ReportSites(const NodeContext& context, const Links& links,
                                    const Losses& losses, const ProgressExchange& progress,
                                    const Now& now);

}  // namespace cartwheel::sites
