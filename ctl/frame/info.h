// Reads the text that INFO returns, and replies that are maps. Any thread.
#pragma once

#include <cstdint>
#include <map>
#include <string_view>

#include "protocol/reply_parser.h"

namespace cartwheel::ctl {

// The value of a field, as a view into `info`. It is empty if the field is missing.
std::string_view InfoField(std::string_view info, std::string_view name);
// The number of keys in each database that has any.
std::map<uint32_t, uint64_t> KeysByDatabase(std::string_view info);

// The value of a name in a map, which RESP2 sends as a flat array. Null if the name is missing.
const Reply* FieldOf(const Reply& map, std::string_view name);
// The same, but a missing name gives an empty reply.
const Reply& ValueOf(const Reply& map, std::string_view name);

}  // namespace cartwheel::ctl
