// What a node says of the ring's sites, in words for people and as JSON. It prints nothing itself.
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

// The changes of sites that go on, and need no help.
std::vector<std::string> SiteChangesOf(const RingReport& ring);
std::vector<std::string> SiteProblemsOf(const RingReport& ring);

}  // namespace cartwheel::ctl
