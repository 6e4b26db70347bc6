// A document as one text, for the commands on keys of any type: DUMP, RESTORE, COPY and RENAME.
// The meters may be nullptr. Work on a collection may be interrupted.
#pragma once

#include <expected>
#include <string>
#include <string_view>

#include "base/work_meter.h"
#include "storage/collection/collection.h"

namespace cartwheel {

// Appends compact JSON, or nothing if there is no root. Call it before the command's first write.
void AppendWholeJson(Collection* elements, WorkMeter* meter, std::string* out);
// Checks a text. The error is a whole line.
std::expected<std::string, std::string> CompactJson(std::string_view text, WorkMeter* meter);
void PutWholeJson(std::string_view compact, Collection* empty);

}  // namespace cartwheel
