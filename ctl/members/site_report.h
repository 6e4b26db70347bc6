// What a node says of the ring's sites, in words for people and as JSON. A node of a release
// without sites reports none. It prints nothing itself.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "ctl/frame/json.h"
#include "ctl/frame/text_table.h"
#include "ctl/members/ring_report.h"

namespace cartwheel::ctl {

// These have a row for each site.
TextTable SiteTableOf(const RingReport& ring);
std::vector<JsonObject> SiteJsonOf(const RingReport& ring);

// How many nodes a site with N copies needs. 0 in a ring of one site, or if the user may not ask.
int64_t AskNodesPerSite(const AskedNode& node);

// The changes of sites that go on, and need no help.
std::vector<std::string> SiteChangesOf(const RingReport& ring, int64_t nodes_per_site);
std::vector<std::string> SiteProblemsOf(const RingReport& ring, int64_t nodes_per_site);

}  // namespace cartwheel::ctl
