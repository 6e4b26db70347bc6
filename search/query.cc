//   query := expression [ "=>" "[" KNN k @field $vector { name value } "]" [attributes] ]
//   expression := all { "|" all }      all := unary { unary }      (DIALECT 1: "|" binds tighter)
//   unary := "-" unary | "@" field ":" unary | "(" expression ")" | "'" expression "'" | "*"
//          | "{" tag { "|" tag } "}" | "[" bounds "]" | '"' words '"' | ["*"] word ["*"] | %word%
#include "search/query.h"

#include <algorithm>
#include <cmath>
#include <utility>

#include "commands/collections/geo_words.h"
#include "search/cells.h"
#include "search/query_scanner.h"
#include "search/request.h"
#include "search/vectors.h"

namespace cartwheel {
namespace {

class QueryParser {
 public:
  QueryParser(const IndexDefinition& definition, const QuerySettings& settings,
              std::string_view text)
      : definition_(definition), settings_(settings), in_(text, &settings) {}

  SearchResult<SearchQuery> Parse() {
    Scope texts;
    for (size_t i = 0; i < definition_.fields.size(); ++i) {
      if (FieldAt(i).type == FieldType::kText && !FieldAt(i).no_index) texts.push_back(i);
    }
    query_.root = Expression(texts);
    if (query_.root.kind == Node::kIgnored) query_.root.kind = Node::kOr;
    if (in_.Take("=>")) Nearest();
    if (!in_.AtEnd()) in_.Fail("unexpected " + QuotedWord(in_.Rest()));
    if (!in_.error().empty()) return tl::make_unexpected(in_.error());
    return std::move(query_);
  }

 private:
  using Node = QueryNode::Kind;
  using Scope = std::vector<size_t>;  // the fields to which a condition applies

  static constexpr size_t kMostNesting = 128;
  static constexpr size_t kMostPatternBytes = 128;
  // These bound the test of one document, which is never sliced, and the memory of a query.
  static constexpr size_t kMostWeight = 512;
  static constexpr size_t kHeavyWeight = 32;
  static constexpr size_t kMostTerms = 4096;

  const IndexField& FieldAt(size_t field) const { return definition_.fields[field]; }
  bool IsFirstDialect() const { return settings_.dialect == 1; }

  void Charge(size_t weight, size_t terms) {
    weight_ += weight;
    terms_ += terms;
    if (weight_ > kMostWeight || terms_ > kMostTerms)
      in_.FailWith("ERR the query has too many conditions: split it, or list tags as in {a|b}");
  }

  static QueryNode Simplified(QueryNode list) {
    std::erase_if(list.children, [](const QueryNode& node) { return node.kind == Node::kIgnored; });
    if (list.children.empty()) return {Node::kIgnored};
    return std::move(list.children.size() == 1 ? list.children[0] : list);
  }

  QueryNode Expression(const Scope& scope) { return IsFirstDialect() ? All(scope) : Any(scope); }

  QueryNode Any(const Scope& scope) {
    QueryNode any{Node::kOr};
    do {
      any.children.push_back(IsFirstDialect() ? Unary(scope) : All(scope));
    } while (in_.Take("|"));
    return Simplified(std::move(any));
  }

  QueryNode All(const Scope& scope) {
    QueryNode all{Node::kAnd};
    do {
      all.children.push_back(IsFirstDialect() ? Any(scope) : Unary(scope));
    } while (!in_.AtEnd() && !in_.Sees(")") && !in_.Sees("|") && !in_.Sees("=>") &&
             !(is_quoted_ && in_.Sees("'")));
    return Simplified(std::move(all));
  }

  QueryNode Unary(const Scope& scope) {
    if (++depth_ > kMostNesting)
      in_.FailWith(fmt::format("ERR the query is too deep: nest at most {} levels", kMostNesting));
    Charge(0, 1);
    in_.SkipSeparators();
    QueryNode node = Operand(scope);
    in_.SkipSeparators();
    --depth_;
    return node;
  }

  static QueryNode Negated(QueryNode node) {
    if (node.kind == Node::kIgnored) return node;
    QueryNode negation{Node::kNot};
    negation.children.push_back(std::move(node));
    return negation;
  }

  QueryNode Operand(const Scope& scope) {
    if (in_.Take("-")) return Negated(Unary(scope));
    if (in_.Take("@")) return InField();
    if (in_.Take("(")) return Group(scope, ")");
    if (!is_quoted_ && in_.Take("'")) return Group(scope, "'");
    if (in_.Take("{")) return Tags(OnlyField(scope));
    if (in_.Take("[")) return Bounds(OnlyField(scope));
    if (in_.Take("\"")) return Phrase(scope);
    if (in_.Sees("%")) return Fuzzy(scope);
    QueryNode words{Node::kAnd};
    do {
      words.children.push_back(TextWord(scope));
      in_.SkipSeparators();
    } while (IsFirstDialect() && in_.SeesWord());
    return Simplified(std::move(words));
  }

  QueryNode Group(const Scope& scope, std::string_view end) {
    const bool was_quoted = std::exchange(is_quoted_, end == "'");
    QueryNode node = Expression(scope);
    is_quoted_ = was_quoted;
    if (in_.Take("=>")) {
      if (in_.Sees("{")) Attributes(nullptr);
      in_.Fail("KNN must follow the whole filter, outside of all brackets");
    }
    in_.Expect(end);
    return node;
  }

  // --- fields. After an error these return the first field, which every schema has.

  size_t Field() {
    const std::string name = QueryScanner::WithoutEscapes(in_.Word("."));
    const auto field = definition_.FindField(name);
    if (!field) in_.FailWith("Unknown field " + QuotedWord(name) + ": FT.INFO lists the fields");
    Require(!FieldAt(field.value_or(0)).no_index, field.value_or(0), "an index, but has NOINDEX");
    Charge(0, 1);
    return field.value_or(0);
  }

  size_t OnlyField(const Scope& scope) {
    if (scope.size() != 1) in_.Fail("a tag or a range needs one @field: before it");
    return scope.empty() ? 0 : scope[0];
  }

  void Require(bool holds, size_t field, std::string_view what) {
    if (holds) return;
    in_.Fail(fmt::format("for this condition, the {} field {} needs {}",
                         NameOf(FieldAt(field).type), QuotedWord(FieldAt(field).name), what));
  }

  void RequireType(size_t field, FieldType type) {
    if (FieldAt(field).type != type) Require(false, field, fmt::format("to be {}", NameOf(type)));
  }

  QueryNode InField() {
    const Scope scope = {Field()};
    if (!in_.Take(":"))
      in_.Fail(QuotedWord(in_.Rest()) + " is not supported behind a field: use @a:b or @a:[1 2]");
    return IsFirstDialect() && in_.SeesWord() ? Any(scope) : Unary(scope);
  }

  // --- text and tags

  QueryNode InTexts(const Scope& scope, const QueryNode& leaf, std::string_view stem = {}) {
    Charge(2 * leaf.words.size(), scope.size() * leaf.words.size());
    QueryNode any{Node::kOr};
    if (!in_.error().empty()) return any;
    for (const size_t field : scope) {
      RequireType(field, FieldType::kText);
      QueryNode& node = any.children.emplace_back(leaf);
      node.field = field;
      if (stem.empty() || FieldAt(field).no_stem) continue;
      node.stem = stem;
      if (stem != node.words[0]) node.words.emplace_back(stem);
      std::sort(node.words.begin(), node.words.end());
    }
    return any;
  }

  QueryNode Words(const Scope& scope, std::string_view text, bool stems) {
    QueryNode leaf{Node::kPhrase};
    for (std::string word; TakeTextWord(&text, &word);) {
      if (!definition_.language->IsStopWord(word)) leaf.words.push_back(word);
    }
    if (leaf.words.empty()) {
      for (const size_t field : scope) RequireType(field, FieldType::kText);
      Charge(0, 1);
      return {Node::kIgnored};
    }
    if (leaf.words.size() > 1) return InTexts(scope, leaf);
    leaf.kind = Node::kAnyOf;
    return InTexts(scope, leaf, stems ? definition_.language->Stem(leaf.words[0]) : "");
  }

  QueryNode Phrase(const Scope& scope) {
    const std::string_view text = in_.Until("\"*");
    if (in_.Sees("*")) in_.Fail("a phrase cannot have a *");
    in_.Expect("\"");
    if (text.empty()) in_.Fail("an empty phrase is not supported");
    return Words(scope, text, false);
  }

  QueryNode Pattern(Node kind, std::string text, bool folds = true) {
    if (text.empty() || text.size() > kMostPatternBytes)
      in_.Fail(fmt::format("a pattern needs 1 to {} bytes", kMostPatternBytes));
    if (folds) FoldCase(&text);
    Charge(kind == Node::kInfix ? 8 : 2, 0);
    return {.kind = kind, .words = {std::move(text)}};
  }

  static Node AffixKind(bool star_before, bool star_behind) {
    if (!star_before) return Node::kPrefix;
    return star_behind ? Node::kInfix : Node::kSuffix;
  }

  void RefuseWildcard() {
    if (!is_quoted_ && in_.Sees("w'")) in_.Fail("w'...' is not supported: use a*, *a or *a*");
  }

  QueryNode TextWord(const Scope& scope) {
    RefuseWildcard();
    if (in_.Sees("~")) in_.Fail("~ is not supported, because text has no scores");
    if (in_.Take("ismissing(")) in_.Fail("ismissing is not supported: mark such keys with a tag");
    const std::string_view rest = in_.Rest();
    const bool before = in_.Take("*");
    if (before && (in_.Rest().size() + 1 < rest.size() || !(in_.SeesWord() || in_.Sees("$"))))
      return {Node::kAnd};
    const bool is_parameter = in_.Sees("$");
    std::string text = is_parameter ? in_.Value() : std::string(in_.Word(is_quoted_ ? "" : "'"));
    const bool behind = in_.TakeAdjacent("*");
    if (before || behind) {
      if (!is_parameter) text = QueryScanner::WithoutEscapes(text);
      return InTexts(scope, Pattern(AffixKind(before, behind), std::move(text)));
    }
    QueryNode node = Words(scope, text, true);
    // No value of a parameter may remove its condition from the query.
    if (is_parameter && node.kind == Node::kIgnored) node.kind = Node::kOr;
    return node;
  }

  QueryNode Fuzzy(const Scope& scope) {
    size_t edits = 0;
    while (edits < 3 && in_.Take("%")) ++edits;
    QueryNode leaf = Pattern(Node::kFuzzy, in_.Value(""));
    leaf.edits = edits;
    in_.Expect(std::string(edits, '%'));
    Charge(12 * edits * edits, 0);
    return InTexts(scope, leaf);
  }

  std::string Tag() {
    if (in_.Sees("$")) return in_.Value();
    const bool has_quotes = in_.Take("\"");
    const std::string_view tag = in_.Until(has_quotes ? "\"" : "|{}*");
    if (has_quotes) in_.Expect("\"");
    return QueryScanner::WithoutEscapes(tag);
  }

  QueryNode Tags(size_t field) {
    RequireType(field, FieldType::kTag);
    const bool folds = !FieldAt(field).case_sensitive;
    QueryNode any{Node::kOr};
    QueryNode exact{Node::kAnyOf, field};
    do {
      RefuseWildcard();
      const bool before = in_.Take("*");
      std::string tag = Tag();
      if (tag.empty()) in_.Fail("an empty tag is not supported");
      const bool behind = in_.Take("*");
      Charge(0, 1);
      if (before || behind) {
        any.children.push_back(Pattern(AffixKind(before, behind), std::move(tag), folds));
        any.children.back().field = field;
      } else {
        if (folds) FoldCase(&tag);
        exact.words.push_back(std::move(tag));
      }
    } while (in_.Take("|"));
    in_.Expect("}");
    Charge(2 * std::bit_width(exact.words.size()), 0);
    std::sort(exact.words.begin(), exact.words.end());
    if (!exact.words.empty()) any.children.push_back(std::move(exact));
    return Simplified(std::move(any));
  }

  // --- numbers, places and vectors

  QueryNode Bounds(size_t field) {
    if (in_.Take("VECTOR_RANGE")) return Near(field);
    if (FieldAt(field).type == FieldType::kGeo) return Circle(field);
    RequireType(field, FieldType::kNumeric);
    const uint64_t above = in_.Take("(") ? 1 : 0;
    const uint64_t least = NumberCode(in_.Number());
    if (in_.Sees("]")) in_.Fail("a range needs two bounds");
    const uint64_t below = in_.Take("(") ? 1 : 0;
    const uint64_t most = NumberCode(in_.Number());
    in_.Expect("]");
    Charge(1, 0);
    return {.kind = Node::kRange, .field = field, .least = least + above, .most = most - below};
  }

  QueryNode Circle(size_t field) {
    QueryNode node{Node::kCircle, field};
    node.circle.centre = {WrappedLongitude(in_.Number()), in_.Number()};
    if (!IsOnMap(node.circle.centre)) in_.Fail("the longitude or the latitude is out of range");
    const double radius = in_.Number();
    node.circle.radius = radius * ParseLengthUnit(in_.Value()).value_or(0);
    if (!(node.circle.radius > 0)) in_.Fail("expected a radius above 0, and m, km, mi or ft");
    in_.Expect("]");
    Charge(kHeavyWeight, 0);
    return node;
  }

  QueryDistance* Distance(size_t field) {
    RequireType(field, FieldType::kVector);
    Charge(kHeavyWeight, 0);
    in_.Expect("$");
    const std::string_view vector = in_.Parameter();
    QueryDistance* const distance = &query_.distances.emplace_back();
    distance->field = field;
    const size_t bytes = FieldAt(field).dimensions * sizeof(float);
    if (vector.size() == bytes) {
      distance->vector = vector;
    } else {
      in_.FailWith(fmt::format("ERR the query vector has {} bytes, but the field {} needs {}",
                               vector.size(), QuotedWord(FieldAt(field).name), bytes));
    }
    if (!PrepareVector(FieldAt(field).metric, distance->vector))
      in_.FailWith("ERR the query vector has a number that is not finite");
    return distance;
  }

  // Only a distance has attributes. Those that tune an approximate search change nothing.
  void Attribute(std::string_view name, QueryDistance* distance) {
    const auto is = [&](std::string_view known) {
      return distance != nullptr && EqualsIgnoreCase(name, known);
    };
    if (is("AS") || is("YIELD_DISTANCE_AS")) {
      distance->name = in_.Value();
      if (definition_.FindField(distance->name))
        in_.Fail("a field has the name " + QuotedWord(distance->name) + " already");
    } else if (is("EF_RUNTIME") || is("EPSILON") || is("BATCH_SIZE")) {
      in_.Number();
    } else if (is("HYBRID_POLICY")) {
      in_.Value();
    } else {
      in_.Fail("the attribute " + QuotedWord(name) + " is not supported");
    }
  }

  void Attributes(QueryDistance* distance) {
    in_.Expect("{");
    do {
      in_.Expect("$");
      const std::string_view name = in_.Word();
      in_.Expect(":");
      Attribute(name, distance);
    } while (in_.Take(";") && !in_.Sees("}"));
    in_.Expect("}");
  }

  QueryNode Near(size_t field) {
    const double radius = in_.Number();
    if (radius < 0) in_.Fail("VECTOR_RANGE needs a radius of 0 or more");
    QueryDistance* const distance = Distance(field);
    distance->radius = static_cast<float>(radius);
    in_.Expect("]");
    if (QueryScanner ahead = in_; ahead.Take("=>") && ahead.Sees("{")) {
      in_.Take("=>");
      Attributes(distance);
    }
    return {.kind = Node::kNear, .field = field, .distance = query_.distances.size() - 1};
  }

  void Nearest() {
    if (in_.Sees("{")) Attributes(nullptr);
    in_.Expect("[");
    in_.Expect("KNN");
    const uint64_t count = ParseUnsigned(in_.Value()).value_or(UINT64_MAX);
    if (count > kMostSearchResults)
      in_.Fail(fmt::format("KNN needs a number from 0 to {}", kMostSearchResults));
    query_.nearest = static_cast<uint32_t>(count);
    in_.Expect("@");
    QueryDistance* const distance = Distance(Field());
    distance->name = "__" + FieldAt(distance->field).name + "_score";
    while (in_.SeesWord()) Attribute(in_.Word(), distance);
    in_.Expect("]");
    if (in_.Take("=>")) Attributes(distance);
  }

  const IndexDefinition& definition_;
  const QuerySettings& settings_;
  QueryScanner in_;
  SearchQuery query_;
  bool is_quoted_ = false;  // within single quotes
  size_t depth_ = 0;
  size_t weight_ = 0;
  size_t terms_ = 0;
};

}  // namespace

SearchResult<SearchQuery> ParseSearchQuery(const IndexDefinition& definition,
                                           const QuerySettings& settings, std::string_view text) {
  if (text.size() > QueryScanner::kMostBytes)
    return tl::make_unexpected("ERR the query is too long: it may have 64 KiB");
  return QueryParser(definition, settings, text).Parse();
}

}  // namespace cartwheel
