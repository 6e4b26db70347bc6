// What a node says of the databases that do not serve, in words for people. It prints nothing
// itself.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "ctl/members/ring_report.h"

namespace cartwheel::ctl {

// The cause and the way out, by database.
using Outages = std::map<int64_t, std::string>;

Outages OutagesOf(const RingReport& ring);
// One sentence covers all databases with the same cause.
std::vector<std::string> OutageProblemsOf(const Outages& outages);

}  // namespace cartwheel::ctl
