// The options that differ between members although they should be equal, as DYN.HEALTH names them.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include "ctl/frame/json.h"
#include "ctl/members/ring_report.h"

namespace cartwheel::ctl {

// A node shows this in place of a secret.
inline constexpr std::string_view kRedactedValue = "(redacted)";

// A value for people: whole, and in quotes if it is empty or has unusual bytes.
std::string ShownOptionValue(std::string_view value);

bool HasDifferingOptions(const RingReport& ring);
std::vector<std::string> OptionProblemsOf(const RingReport& ring);
std::vector<JsonObject> OptionJsonOf(const RingReport& ring);
// Two live members with different values of a secret option get different numbers.
size_t VariantOf(const RingReport& ring, std::string_view option, std::string_view member_id);

}  // namespace cartwheel::ctl
