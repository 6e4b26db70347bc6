#include "search/query_values.h"

#include <cmath>
#include <optional>
#include <utility>
#include <vector>

#include "commands/collections/geo_words.h"
#include "search/cells.h"
#include "search/query_nodes.h"

namespace cartwheel {
namespace {

// A single quote that has no partner at the tag's end is a part of the tag, as in {'tis}.
bool SeesQuotedTag(QueryScanner ahead) {
  if (ahead.Sees("\"")) return true;
  return ahead.Quoted() && (ahead.Sees("|") || ahead.Sees("}") || ahead.Sees("*"));
}

// A parameter has two spellings if it has escapes, because only some clients escape their values.
std::vector<std::string> TakeTagSpellings(QueryScanner* in) {
  if (in->Sees("$")) {
    std::vector<std::string> spellings = {in->Value()};
    std::string plain = QueryScanner::WithoutEscapes(spellings[0]);
    if (plain == spellings[0]) return spellings;
    spellings.push_back(std::move(plain));
    return spellings;
  }
  if (!SeesQuotedTag(*in)) {
    const std::string_view tag = in->Until("|{}*");
    if (tag.empty()) in->Fail("expected a tag");
    return {QueryScanner::WithoutEscapes(tag)};
  }
  const std::optional<std::string_view> tag = in->Quoted();
  if (!tag) in->Fail("the tag's closing quote is missing");
  return {QueryScanner::WithoutEscapes(tag.value_or(""))};
}

std::string ExactTag(QueryScanner* in, const IndexField& field, std::string tag) {
  // Redis keeps the outer blanks of a JSON string, and this index does not.
  if (field.separator == 0 && WithoutOuterBlanks(tag).size() != tag.size() &&
      !WithoutOuterBlanks(tag).empty()) {
    tag = std::string(WithoutOuterBlanks(tag));
  }
  if (tag.empty() && !field.indexes_empty) in->Fail(kNeedsIndexEmpty);
  if (!field.case_sensitive) FoldCase(&tag);
  return tag;
}

QueryNode RangeNode(QueryScanner* in, size_t field, uint64_t least, uint64_t most) {
  in->Charge(1, 0);
  return {.kind = QueryNode::Kind::kRange, .field = field, .least = least, .most = most};
}

}  // namespace

QueryNode::Kind AffixKind(bool star_before, bool star_behind) {
  if (!star_before) return QueryNode::Kind::kPrefix;
  return star_behind ? QueryNode::Kind::kInfix : QueryNode::Kind::kSuffix;
}

QueryNode PatternNode(QueryScanner* in, QueryNode::Kind kind, std::string text, bool folds) {
  constexpr size_t kMostPatternBytes = 128;
  if (text.empty() || text.size() > kMostPatternBytes)
    in->Fail(fmt::format("a pattern needs 1 to {} bytes", kMostPatternBytes));
  if (folds) FoldCase(&text);
  in->Charge(kind == QueryNode::Kind::kInfix ? 8 : 2, 0);
  return {.kind = kind, .words = {std::move(text)}};
}

QueryNode ParseTagList(QueryScanner* in, const IndexDefinition& definition, size_t field) {
  const IndexField& tags = definition.fields[field];
  QueryNode any{QueryNode::Kind::kIgnored};
  QueryNode exact{QueryNode::Kind::kAnyOf, field};
  do {
    in->RefuseWildcard();
    const bool before = in->Take("*");
    std::vector<std::string> spellings = TakeTagSpellings(in);
    const bool behind = in->Take("*");
    in->Charge(0, spellings.size());
    for (std::string& tag : spellings) {
      if (!before && !behind) {
        exact.words.push_back(ExactTag(in, tags, std::move(tag)));
        continue;
      }
      QueryNode pattern =
          PatternNode(in, AffixKind(before, behind), std::move(tag), !tags.case_sensitive);
      pattern.field = field;
      JoinNodes(definition, QueryNode::Kind::kOr, &any, std::move(pattern));
    }
  } while (in->Take("|"));
  in->Expect("}");
  in->Charge(WeightOfTags(exact.words.size()), 0);
  if (!exact.words.empty()) JoinNodes(definition, QueryNode::Kind::kOr, &any, std::move(exact));
  return any;
}

QueryNode ParseNumberRange(QueryScanner* in, size_t field) {
  const uint64_t above = in->Take("(") ? 1 : 0;
  const uint64_t least = NumberCode(in->Number());
  if (above == 0 && in->Take("]")) {
    return RangeNode(in, field, least, least);
  }
  if (in->Sees("]")) in->Fail("a range with ( needs two bounds");
  const uint64_t below = in->Take("(") ? 1 : 0;
  const uint64_t most = NumberCode(in->Number());
  in->Expect("]");
  return RangeNode(in, field, least + above, most - below);
}

QueryNode ParseNumberComparison(QueryScanner* in, size_t field) {
  if (const bool is_above = in->Take(">"); is_above || in->Take("<")) {
    const uint64_t gap = in->TakeAdjacent("=") ? 0 : 1;
    const uint64_t code = NumberCode(in->Number());
    return is_above ? RangeNode(in, field, code + gap, NumberCode(INFINITY))
                    : RangeNode(in, field, NumberCode(-HUGE_VAL), code - gap);
  }
  const bool differs = in->Take("!=");
  if (!differs) in->Expect("==");
  const uint64_t code = NumberCode(in->Number());
  QueryNode equal = RangeNode(in, field, code, code);
  if (differs) return NegatedNode(std::move(equal));
  return equal;
}

QueryNode ParseGeoCircle(QueryScanner* in, size_t field) {
  QueryNode node{QueryNode::Kind::kCircle, field};
  node.circle.centre = {WrappedLongitude(in->Number()), in->Number()};
  if (!IsOnMap(node.circle.centre)) in->Fail("the longitude or the latitude is out of range");
  const double radius = in->Number();
  node.circle.radius = radius * ParseLengthUnit(in->Value()).value_or(0);
  if (!(node.circle.radius > 0)) in->Fail("expected a radius above 0, and m, km, mi or ft");
  in->Expect("]");
  in->Charge(QueryScanner::kHeavyWeight, 0);
  return node;
}

}  // namespace cartwheel
