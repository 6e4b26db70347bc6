//   query := expression [ "=>" "[" KNN k @field $vector { name value } "]" [attributes] ]
//   expression := all { "|" all }      all := unary { unary }      (DIALECT 1: "|" binds tighter)
//   unary := ("-" | "~") unary | "@" field { "|" field } ":" unary | "@" field comparison | "*"
//          | "(" expression ")" | "ismissing(@" field ")" | "{" tag { "|" tag } "}"
//          | "[" bounds "]" | ["*"] ( word | quote words quote ) ["*"] | %word%
//
// In DIALECT 1, single quotes are brackets, and a minus covers all up to the next minus or phrase.
#include "search/query.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "base/sort.h"
#include "search/cells.h"
#include "search/query_distances.h"
#include "search/query_nodes.h"
#include "search/query_scanner.h"
#include "search/query_values.h"
#include "search/request.h"

namespace cartwheel {
namespace {

class QueryParser {
 public:
  QueryParser(const IndexDefinition& definition, const QuerySettings& settings,
              std::string_view text)
      : definition_(definition), settings_(settings), in_(text, &settings) {}

  SearchResult<SearchQuery> Parse() {
    for (size_t i = 0; i < definition_.fields.size(); ++i) {
      const auto& named = settings_.text_fields;
      if (FieldAt(i).type == FieldType::kText && !FieldAt(i).no_index &&
          (named.empty() || std::ranges::count(named, FieldAt(i).name) != 0))
        texts_.push_back(i);
    }
    for (const std::string_view name : settings_.text_fields)
      RequireType(FieldNamed(name), FieldType::kText);
    query_.root = Expression(texts_);
    if (query_.root.kind == Node::kIgnored) query_.root.kind = Node::kOr;
    if (in_.Take("=>")) Nearest();
    if (!in_.AtEnd()) in_.Fail("unexpected " + QuotedWord(in_.Rest()));
    for (const QueryFilter& filter : settings_.filters)
      Join(Node::kAnd, &query_.root, Filter(filter));
    if (!in_.error().empty()) return std::unexpected(in_.error());
    SortListedWords(&query_.root);
    return std::move(query_);
  }

 private:
  using Node = QueryNode::Kind;
  using Scope = std::vector<size_t>;  // the fields to which a condition applies

  static constexpr size_t kMostNesting = 128;
  static constexpr size_t kHeavyWeight = QueryScanner::kHeavyWeight;

  const IndexField& FieldAt(size_t field) const { return definition_.fields[field]; }
  bool IsFirstDialect() const { return settings_.dialect == 1; }

  void Charge(size_t weight, size_t terms) { in_.Charge(weight, terms); }

  void Join(Node kind, QueryNode* list, QueryNode node) {
    in_.Refund(JoinNodes(definition_, kind, list, std::move(node)));
  }

  void FailTooDeep() {
    in_.FailWith(fmt::format("ERR the query is too deep: nest at most {} levels", kMostNesting));
  }

  QueryNode Expression(const Scope& scope) { return IsFirstDialect() ? All(scope) : Any(scope); }

  QueryNode Any(const Scope& scope) {
    QueryNode any{Node::kIgnored};
    do {
      Join(Node::kOr, &any, IsFirstDialect() ? Unary(scope) : All(scope));
    } while (in_.Take("|"));
    return any;
  }

  bool SeesOperand() {
    return !in_.AtEnd() && !in_.Sees(")") && !in_.Sees("|") && !in_.Sees("=>") &&
           !(is_quoted_ && in_.Sees("'"));
  }

  QueryNode All(const Scope& scope) {
    QueryNode all{Node::kIgnored};
    do {
      Join(Node::kAnd, &all, IsFirstDialect() ? Any(scope) : Unary(scope));
    } while (SeesOperand());
    return all;
  }

  QueryNode Unary(const Scope& scope) {
    if (++depth_ > kMostNesting) FailTooDeep();
    in_.SkipSeparators();
    QueryNode node = closed_group_ ? *std::exchange(closed_group_, std::nullopt) : Operand(scope);
    TakeWeight(&node);
    in_.SkipSeparators();
    --depth_;
    return node;
  }

  QueryNode Negation(const Scope& scope) {
    Charge(0, 1);
    QueryNode node = Unary(scope);
    const auto covers_next = [this] {
      return SeesOperand() && !in_.Sees("\"") && !in_.Sees("~") &&
             (!in_.Sees("-") || in_.SeesNegativeNumber());
    };
    if (IsFirstDialect() && (in_.Sees("|") || covers_next())) {
      while (in_.Take("|")) Join(Node::kOr, &node, Unary(scope));
      while (covers_next()) Join(Node::kAnd, &node, Any(scope));
    }
    return NegatedNode(std::move(node));
  }

  // Reads =>{$weight: 2}, if that follows.
  void TakeWeight(QueryNode* node) {
    constexpr double kMostFactor = 1e9;
    if (!in_.Sees("=>")) return;
    QueryScanner ahead = in_;
    constexpr std::string_view kHead[] = {"=>", "{", "$weight", ":"};
    if (!std::ranges::all_of(kHead, [&ahead](auto symbol) { return ahead.Take(symbol); })) return;
    for (const std::string_view symbol : kHead) in_.Take(symbol);
    const double weight = in_.Number();
    if (weight < 0 || weight > kMostFactor) in_.Fail("$weight needs a number from 0 to 1e9");
    if (in_.Take(";") && in_.Take("$")) distances_.Attribute(in_.Word(), nullptr);
    in_.Expect("}");
    WeighNode(weight, node);
  }

  QueryNode Operand(const Scope& scope) {
    if (!in_.SeesNegativeNumber() && in_.Take("-")) return Negation(scope);
    if (in_.Take("~")) return OptionalNode(Unary(scope));
    if (in_.Take("@")) return InField();
    if (in_.Take("(")) return Groups(scope);
    if (in_.Take("{")) return Tags(OnlyField(scope));
    if (in_.Take("[")) return Bounds(OnlyField(scope));
    if (SeesMissing()) return Missing();
    if (in_.Sees("%")) return Fuzzy(scope);
    if (IsFirstDialect() && !is_quoted_ && !in_.Sees("''") && in_.Take("'")) return InQuotes(scope);
    // In DIALECT 1, a run of plain words is one operand.
    const bool begins_run = IsFirstDialect() && SeesPlainWord();
    QueryNode words{Node::kIgnored};
    do {
      Join(Node::kAnd, &words, TextWord(scope));
      in_.SkipSeparators();
    } while (begins_run && SeesPlainWord());
    return words;
  }

  bool SeesPlainWord() {
    if (!(in_.SeesWord() || in_.SeesNegativeNumber()) || SeesMissing()) return false;
    QueryScanner ahead = in_;
    ahead.Compound(is_quoted_ ? "" : "'");
    return !ahead.TakeAdjacent("*");
  }

  void EndGroup(std::string_view end) {
    if (in_.Take("=>")) {
      if (in_.Sees("{")) distances_.Attributes(nullptr);
      in_.Fail("KNN must follow the whole filter, outside of all brackets");
    }
    in_.Expect(end);
  }

  // Libraries write a list of n conditions as (((a|b)|c)|d). So a run of opening brackets takes no
  // recursion: each group that ends becomes the first operand of the group around it.
  QueryNode Groups(const Scope& scope) {
    size_t more = 0;
    while (in_.Take("(")) ++more;
    if (more >= QueryScanner::kMostTerms) FailTooDeep();
    const bool was_quoted = std::exchange(is_quoted_, false);
    QueryNode node = Expression(scope);
    for (EndGroup(")"); more > 0 && in_.error().empty(); EndGroup(")"), --more) {
      if (in_.Sees(")")) continue;
      closed_group_ = std::move(node);
      node = Expression(scope);
      if (HeightOfNode(node) > 2 * kMostNesting) FailTooDeep();
    }
    is_quoted_ = was_quoted;
    return node;
  }

  QueryNode InQuotes(const Scope& scope) {
    is_quoted_ = true;
    QueryNode node = Expression(scope);
    is_quoted_ = false;
    EndGroup("'");
    return node;
  }

  // --- fields. After an error these return the first field, which every schema has.

  size_t Field() { return FieldNamed(QueryScanner::WithoutEscapes(in_.Word("."))); }

  size_t FieldNamed(std::string_view name) {
    const auto field = definition_.FindField(name);
    if (!field) in_.FailWith("Unknown field " + QuotedWord(name) + ": FT.INFO lists the fields");
    Require(!FieldAt(field.value_or(0)).no_index, field.value_or(0), "an index, but has NOINDEX");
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
    Scope scope = {Field()};
    if (in_.Sees("<") || in_.Sees(">") || in_.Sees("==") || in_.Sees("!=")) {
      RequireType(scope[0], FieldType::kNumeric);
      return ParseNumberComparison(&in_, scope[0]);
    }
    while (in_.Take("|")) {
      in_.Take("@");
      const size_t field = Field();
      if (std::ranges::count(scope, field) == 0) scope.push_back(field);
    }
    if (!in_.Take(":"))
      in_.Fail(QuotedWord(in_.Rest()) + " is not supported behind a field: use @a:b or @a:[1 2]");
    QueryNode node = Unary(scope);
    if (!IsFirstDialect() || FieldAt(scope[0]).type != FieldType::kText) return node;
    while (in_.Take("|")) Join(Node::kOr, &node, Unary(scope));
    return node;
  }

  bool SeesMissing() const {
    QueryScanner ahead = in_;
    return ahead.Take("ismissing") && ahead.Take("(") && ahead.Sees("@");
  }

  QueryNode Missing() {
    for (const std::string_view symbol : {"ismissing", "(", "@"}) in_.Expect(symbol);
    const size_t field = Field();
    if (!FieldAt(field).indexes_missing)
      in_.Fail("'ismissing' requires defining the field with 'INDEXMISSING'");
    in_.Expect(")");
    Charge(1, 1);
    return {Node::kMissing, field};
  }

  // `*` finds all documents, and `@f:*` those with a value in that field.
  QueryNode Star(const Scope& scope) {
    Charge(0, 1);
    if (&scope == &texts_) return {Node::kAnd};
    QueryNode any{Node::kOr};
    for (const size_t field : scope) {
      Require(FieldAt(field).type != FieldType::kVector, field, "KNN or VECTOR_RANGE");
      Charge(2, 1);
      const Node kind = HasTokens(FieldAt(field).type) ? Node::kSuffix : Node::kRange;
      any.children.push_back({.kind = kind, .field = field, .words = {""}, .most = UINT64_MAX});
    }
    return any;
  }

  QueryNode Filter(const QueryFilter& filter) {
    const size_t field = FieldNamed(filter.field);
    RequireType(field, filter.type);
    QueryScanner bounds(filter.bounds, &settings_);
    const bool is_geo = filter.type == FieldType::kGeo;
    QueryNode node = is_geo ? ParseGeoCircle(&bounds, field) : ParseNumberRange(&bounds, field);
    if (!bounds.AtEnd()) bounds.Fail("unexpected " + QuotedWord(bounds.Rest()));
    if (!bounds.error().empty())
      in_.FailWith(bounds.error() + (is_geo ? ", in GEOFILTER" : ", in FILTER"));
    Charge(is_geo ? kHeavyWeight : 1, 1);
    return node;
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
      Sort(&node.words);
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
    Language& language = settings_.language ? *settings_.language : *definition_.language;
    return InTexts(scope, leaf,
                   stems && !settings_.is_verbatim ? language.Stem(leaf.words[0]) : "");
  }

  QueryNode EmptyText(Scope scope) {
    std::erase_if(scope, [this](size_t field) { return !FieldAt(field).indexes_empty; });
    return InTexts(scope, {.kind = Node::kAnyOf, .words = {""}});
  }

  QueryNode Phrase(const Scope& scope, std::string_view text) {
    if (!text.empty()) return Words(scope, text, false);
    QueryNode node = EmptyText(scope);
    if (node.children.empty()) in_.Fail(kNeedsIndexEmpty);
    return node;
  }

  // A document has covid-19 as two words, or as one if it has escaped the minus. It can have -19
  // only as one word.
  QueryNode Compound(const Scope& scope, std::string_view text) {
    QueryNode whole{.kind = Node::kAnyOf, .words = {QueryScanner::WithoutEscapes(text)}};
    FoldCase(whole.words.data());
    QueryNode node = InTexts(scope, whole);
    if (text[0] != '-') Join(Node::kOr, &node, Words(scope, text, false));
    return node;
  }

  QueryNode TextParameter(const Scope& scope, const std::string& text) {
    QueryNode node = text.empty() ? EmptyText(scope) : Words(scope, text, true);
    // No value of a parameter may remove its condition from the query.
    if (node.kind == Node::kIgnored) node.kind = Node::kOr;
    return node;
  }

  QueryNode Affix(const Scope& scope, Node kind, std::string text) {
    return InTexts(scope, PatternNode(&in_, kind, std::move(text)));
  }

  QueryNode QuotedText(const Scope& scope, bool star_before) {
    const bool is_single = in_.Sees("'");
    const std::optional<std::string_view> quoted = in_.Quoted();
    if (!quoted) in_.Fail("the phrase's closing quote is missing");
    const std::string_view text = quoted.value_or("");
    if (const bool behind = in_.TakeAdjacent("*"); star_before || behind) {
      return Affix(scope, AffixKind(star_before, behind), QueryScanner::WithoutEscapes(text));
    }
    if (QueryScanner inside(text, &settings_); !is_single) {
      inside.Until("*");
      if (inside.Sees("*")) in_.Fail("a phrase cannot have a *");
    }
    return Phrase(scope, text);
  }

  QueryNode TextWord(const Scope& scope) {
    if (!is_quoted_) in_.RefuseWildcard();
    const auto sees_quote = [this] { return is_quoted_ ? in_.Sees("\"") : in_.SeesQuote(); };
    const std::string_view rest = in_.Rest();
    const bool before = in_.Take("*");
    if (before &&
        (in_.Rest().size() + 1 < rest.size() || !(in_.SeesWord() || in_.Sees("$") || sees_quote())))
      return Star(scope);
    if (sees_quote()) return QuotedText(scope, before);
    if (in_.Sees("$")) {
      const std::string value = in_.Value();
      const bool behind = in_.TakeAdjacent("*");
      if (!before && !behind) return TextParameter(scope, value);
      QueryNode node = Affix(scope, AffixKind(before, behind), value);
      if (std::string plain = QueryScanner::WithoutEscapes(value); plain != value) {
        Join(Node::kOr, &node, Affix(scope, AffixKind(before, behind), std::move(plain)));
      }
      return node;
    }
    const std::string_view also = is_quoted_ ? "" : "'";
    QueryScanner ahead = in_;
    const std::string_view text = in_.Compound(also);
    const bool is_compound = in_.error().empty() && ahead.Word(also) != text;
    const bool behind = in_.TakeAdjacent("*");
    if (!before && !behind) return is_compound ? Compound(scope, text) : Words(scope, text, true);
    return Affix(scope, AffixKind(before, behind), QueryScanner::WithoutEscapes(text));
  }

  QueryNode Fuzzy(const Scope& scope) {
    size_t edits = 0;
    while (edits < 3 && in_.Take("%")) ++edits;
    QueryNode leaf = PatternNode(&in_, Node::kFuzzy, in_.Value(""));
    leaf.edits = edits;
    in_.Expect(std::string(edits, '%'));
    Charge(12 * edits * edits, 0);
    return InTexts(scope, leaf);
  }

  QueryNode Tags(size_t field) {
    RequireType(field, FieldType::kTag);
    return ParseTagList(&in_, definition_, field);
  }

  // --- numbers, places and vectors

  QueryNode Bounds(size_t field) {
    if (in_.Take("VECTOR_RANGE")) return distances_.Near(VectorField(field));
    if (FieldAt(field).type == FieldType::kGeo) return ParseGeoCircle(&in_, field);
    RequireType(field, FieldType::kNumeric);
    return ParseNumberRange(&in_, field);
  }

  void Nearest() {
    if (in_.Sees("{")) distances_.Attributes(nullptr);
    in_.Expect("[");
    in_.Expect("KNN");
    const uint64_t count = ParseUnsigned(in_.Value()).value_or(UINT64_MAX);
    if (count > kMostSearchResults)
      in_.Fail(fmt::format("KNN needs a number from 0 to {}", kMostSearchResults));
    query_.nearest = static_cast<uint32_t>(count);
    in_.Expect("@");
    distances_.Nearest(VectorField(Field()));
  }

  size_t VectorField(size_t field) {
    RequireType(field, FieldType::kVector);
    return field;
  }

  const IndexDefinition& definition_;
  const QuerySettings& settings_;
  QueryScanner in_;
  SearchQuery query_;
  DistanceParser distances_{definition_, &in_, &query_};
  Scope texts_;                            // of a word without a field
  std::optional<QueryNode> closed_group_;  // the next operand
  bool is_quoted_ = false;                 // within single quotes
  size_t depth_ = 0;
};

}  // namespace

SearchResult<SearchQuery> ParseSearchQuery(const IndexDefinition& definition,
                                           const QuerySettings& settings, std::string_view text) {
  if (text.size() > QueryScanner::kMostBytes)
    return std::unexpected("ERR the query is too long: it may have 64 KiB");
  return QueryParser(definition, settings, text).Parse();
}

}  // namespace cartwheel
