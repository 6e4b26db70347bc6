// What a node says of the strict databases, in words for people and as JSON. It prints nothing
// itself.
#pragma once

#include <string>
#include <vector>

#include "ctl/frame/json.h"
#include "ctl/frame/text_table.h"
#include "ctl/members/ring_report.h"

namespace cartwheel::ctl {

// Just after an election or a switch, a report shows problems that end by themselves. If the first
// report has any, this waits a moment for a better one.
Result<AskedNode> OutwaitElections(AskedNode node);

// These have a row for each database.
TextTable StrictTableOf(const RingReport& ring);
std::vector<JsonObject> StrictJsonOf(const RingReport& ring);

// One sentence covers all databases of which it is true.
std::vector<std::string> StrictHomesOf(const RingReport& ring);
// These include the outages of all kinds of database.
std::vector<std::string> StrictProblemsOf(const RingReport& ring);

}  // namespace cartwheel::ctl
