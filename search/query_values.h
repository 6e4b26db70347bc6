// Parses the conditions on one field's values: tags, numbers and places. The caller has checked the
// field's type, and has taken the opening bracket. Errors go to the scanner.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

#include "search/query.h"
#include "search/query_scanner.h"

namespace cartwheel {

// Clients look for these words.
inline constexpr std::string_view kNeedsIndexEmpty =
    "Use `INDEXEMPTY` in field creation in order to index and query for empty strings";

QueryNode::Kind AffixKind(bool star_before, bool star_behind);
// A prefix, suffix, infix or fuzzy word, without its field.
QueryNode PatternNode(QueryScanner* in, QueryNode::Kind kind, std::string text, bool folds = true);

QueryNode ParseTagList(QueryScanner* in, const IndexDefinition& definition, size_t field);
QueryNode ParseNumberRange(QueryScanner* in, size_t field);
// Such as `>=3`, which has no bracket.
QueryNode ParseNumberComparison(QueryScanner* in, size_t field);
QueryNode ParseGeoCircle(QueryScanner* in, size_t field);

}  // namespace cartwheel
