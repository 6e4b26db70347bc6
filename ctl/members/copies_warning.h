// The warning that all ways to lose a member share: afterwards, keys have fewer copies.
#pragma once

#include <span>
#include <string_view>

#include "ctl/frame/console.h"
#include "ctl/members/ring_report.h"

namespace cartwheel::ctl {

// Warns of each site that would have fewer nodes than copies without the members of these ids.
void WarnOfFewerCopies(const AskedNode& node, std::span<const std::string_view> leavers,
                       Console* console);

}  // namespace cartwheel::ctl
