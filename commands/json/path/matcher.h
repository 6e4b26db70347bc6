// Finds the values that a path selects. It only reads, and needs no Execution:
//
//   JsonBudget budget(meter);
//   budget.AllowFor(text.size());
//   JsonDocument document(nullptr, &budget);
//   if (!budget.Run([&] { MatchJsonPath(path.segments, &document, {{text}}, visit); })) ...
#pragma once

#include <span>

#include "commands/json/document/document.h"
#include "commands/json/path/path.h"

namespace cartwheel {

// Visits the matches in the order of RFC 9535. They may have views of the path.
void MatchJsonPath(std::span<const JsonSegment> path, JsonDocument* document, const JsonNode& root,
                   JsonVisitor visit);

}  // namespace cartwheel
