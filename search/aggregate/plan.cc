#include "search/aggregate/plan.h"

#include <algorithm>
#include <map>
#include <utility>

#include "search/option_words.h"
#include "search/query.h"
#include "search/request.h"

namespace cartwheel::aggregate {
namespace {

constexpr size_t kMostSteps = 64;
constexpr uint32_t kMostProperties = 160;
constexpr size_t kMostExpressionBytes = 32 << 10;
constexpr size_t kMostPlanBytes = 1 << 20;
constexpr uint32_t kMostPlanWords = 8192;

constexpr std::pair<std::string_view, Reducer::Kind> kReducers[] = {
    {"COUNT", Reducer::Kind::kCount},
    {"COUNT_DISTINCT", Reducer::Kind::kDistinct},
    {"COUNT_DISTINCTISH", Reducer::Kind::kDistinct},
    {"SUM", Reducer::Kind::kSum},
    {"MIN", Reducer::Kind::kMin},
    {"MAX", Reducer::Kind::kMax},
    {"AVG", Reducer::Kind::kMean},
    {"STDDEV", Reducer::Kind::kSpread},
    {"TOLIST", Reducer::Kind::kList},
    {"FIRST_VALUE", Reducer::Kind::kFirst}};

std::string_view WithoutAt(std::string_view name) {
  return name.substr(name.starts_with('@') ? 1 : 0);
}

class Planner {
 public:
  // The query names its distances, but can be parsed only once all options are known. So a first
  // planner has no `query`, and accepts any property.
  Planner(const IndexDefinition& definition, std::span<const std::string_view> words,
          const SearchQuery* query)
      : definition_(definition), words_(words), query_(query) {}

  SearchResult<Plan> Parse(bool has_scores) {
    plan_.search.emplace_back(words_.Next());
    if (query_ != nullptr) {
      for (const QueryDistance& distance : query_->distances) {
        if (!distance.name.empty()) Load(distance.name, distance.name, Source::Form::kNumber);
      }
    }
    if (has_scores) plan_.score_slot = SlotFor("__score");
    while (!words_.AtEnd()) {
      if (!ParseStep()) ParseOption();
      if (plan_.steps.size() > kMostSteps)
        words_.Fail(fmt::format("an aggregation has at most {} steps", kMostSteps));
    }
    if (!words_.error().empty()) return std::unexpected(words_.error());
    // Libraries name a scorer with every aggregation. Without ADDSCORES it would only cost time.
    if (query_ == nullptr || has_scores)
      plan_.search.insert(plan_.search.end(), scoring_.begin(), scoring_.end());
    ChooseContents();
    plan_.shows_hash = plan_.hash_slot && !is_grouped_;
    return std::move(plan_);
  }
  bool adds_scores() const { return adds_scores_; }

 private:
  bool ParseStep() {
    if (words_.Take("LOAD")) {
      ParseLoad();
    } else if (words_.Take("APPLY")) {
      const std::string_view text = words_.Next();
      Expression expression = ExpressionOf(text);
      const size_t slot = SlotFor(words_.Take("AS") ? words_.Next() : text);
      plan_.steps.emplace_back(MapStep{std::move(expression), slot});
    } else if (words_.Take("FILTER")) {
      plan_.steps.emplace_back(MapStep{ExpressionOf(words_.Next()), std::nullopt});
    } else if (words_.Take("GROUPBY")) {
      ParseGroup();
    } else if (words_.Take("SORTBY")) {
      ParseSort();
    } else if (words_.Take("LIMIT")) {
      ArrangeStep& step = Arrangement();
      step.offset = words_.Count(0, UINT32_MAX);
      step.count = words_.Count(0, UINT32_MAX);
    } else {
      return false;
    }
    return true;
  }

  void ParseOption() {
    std::vector<std::string>& search = plan_.search;
    if (words_.Take("PARAMS")) {
      const auto list = words_.List(kMostPlanWords);
      search.insert(search.end(), {"PARAMS", std::to_string(list.size())});
      search.insert(search.end(), list.begin(), list.end());
    } else if (words_.Take("DIALECT")) {
      search.insert(search.end(), {"DIALECT", std::string(words_.Next())});
    } else if (words_.Take("VERBATIM")) {
      search.emplace_back("VERBATIM");
    } else if (words_.Take("SCORER")) {
      scoring_.insert(scoring_.end(), {"SCORER", std::string(words_.Next())});
    } else if (words_.Take("ADDSCORES")) {
      adds_scores_ = true;
      scoring_.emplace_back("WITHSCORES");
    } else if (words_.Take("TIMEOUT")) {
      plan_.timeout_ms = words_.Count(0, UINT32_MAX);
    } else if (words_.Take("WITHCURSOR")) {
      ParseCursor();
    } else if (!words_.Take("WITHCOUNT") && !words_.Take("WITHOUTCOUNT")) {
      words_.Refuse("option",
                    "LOAD, APPLY, FILTER, GROUPBY, SORTBY, LIMIT, WITHCURSOR, ADDSCORES, SCORER, "
                    "VERBATIM, TIMEOUT, PARAMS or DIALECT");
    }
  }

  void ParseCursor() {
    plan_.page_rows = 1000;
    for (;;) {
      if (words_.Take("COUNT")) {
        plan_.page_rows = words_.Count(1, UINT32_MAX);
      } else if (words_.Take("MAXIDLE")) {
        plan_.idle_ms = std::min(plan_.idle_ms, words_.Count(1, UINT32_MAX));
      } else {
        return;
      }
    }
  }

  // --- properties ---

  size_t SlotFor(std::string_view name) {
    if (const auto found = slots_.find(name); found != slots_.end()) return found->second;
    if (plan_.names.size() == kMostProperties)
      words_.Fail(fmt::format("a row has at most {} properties", kMostProperties));
    plan_.names.emplace_back(name);
    return slots_[std::string(name)] = plan_.names.size() - 1;
  }

  size_t Load(std::string_view content, std::string_view name, Source::Form form) {
    if (query_ != nullptr &&
        std::ranges::count(query_->distances, content, &QueryDistance::name) != 0)
      form = Source::Form::kNumber;
    const bool is_new = !slots_.contains(name);
    const size_t slot = SlotFor(name);
    if (is_new) {
      if (content == "__key") plan_.key_slot = slot;
      if (content != "__key") plan_.sources.push_back({std::string(content), slot, form});
    }
    // LOAD shows the value as it is stored.
    for (Source& source : plan_.sources) {
      if (source.slot == slot && source.form == Source::Form::kLowerCase) source.form = form;
    }
    return slot;
  }

  const IndexField* FieldNamed(std::string_view name) const {
    const std::optional<size_t> field = definition_.FindField(name);
    return field ? &definition_.fields[*field] : nullptr;
  }

  Source::Form FormOf(const IndexField* field) const {
    if (field == nullptr) return definition_.on_json ? Source::Form::kJson : Source::Form::kText;
    return field->type == FieldType::kNumeric ? Source::Form::kNumber : Source::Form::kText;
  }

  // A field of the schema needs no LOAD. As in Redis, it then has the form by which it sorts.
  std::optional<size_t> Find(std::string_view name) {
    if (const auto found = slots_.find(name); found != slots_.end()) return found->second;
    if (query_ == nullptr) return 0;
    const IndexField* const field = FieldNamed(name);
    if (is_grouped_ || (field == nullptr && name != "__key" && !plan_.hash_slot))
      return std::nullopt;
    const bool folds = field != nullptr && field->sortable && !field->unnormalized &&
                       !field->case_sensitive && !definition_.on_json &&
                       (field->type == FieldType::kText || field->type == FieldType::kTag);
    return Load(name, name, folds ? Source::Form::kLowerCase : FormOf(field));
  }

  size_t Need(std::string_view word) {
    const std::optional<size_t> slot = Find(WithoutAt(word));
    if (!slot) words_.Fail(fmt::format("the property {} is not loaded", QuotedWord(word)));
    return slot.value_or(0);
  }

  Expression ExpressionOf(std::string_view text) {
    expression_bytes_ += text.size();
    if (expression_bytes_ > kMostExpressionBytes)
      words_.Fail("the expressions are too long: together they may have 32 KiB");
    if (query_ == nullptr || !words_.error().empty()) return {};
    plan_.bytes += text.size() * sizeof(Expression) / 2;
    auto expression = ParseExpression(text, [this](std::string_view name) { return Find(name); });
    if (!expression) words_.Fail(expression.error());
    return std::move(expression).value_or(Expression());
  }

  // A search returns either named contents or a whole hash, whose fields have their identifiers.
  void ChooseContents() {
    std::vector<std::string>& search = plan_.search;
    if (!plan_.hash_slot)
      search.insert(search.end(), {"RETURN", std::to_string(3 * plan_.sources.size())});
    for (Source& source : plan_.sources) {
      if (plan_.hash_slot && source.form == Source::Form::kLowerCase)
        source.form = Source::Form::kText;
      if (!plan_.hash_slot) {
        search.insert(search.end(), {source.content, "AS", source.content});
      } else if (const IndexField* const field = FieldNamed(source.content)) {
        source.content = field->identifier;
      }
    }
  }

  // --- steps ---

  void ParseLoad() {
    if (is_grouped_) return words_.Fail("LOAD must stand before the first GROUPBY");
    if (words_.Take("*")) {
      if (definition_.on_json) Load("$", "$", Source::Form::kText);
      if (!definition_.on_json) plan_.hash_slot = SlotFor("*");
      return;
    }
    OptionWords list(words_.List(3 * kMostProperties));
    while (!list.AtEnd()) {
      const std::string_view content = WithoutAt(list.Next());
      const IndexField* field = FieldNamed(content);
      for (const IndexField& other : definition_.fields) {
        if (field == nullptr && other.identifier == content) field = &other;
      }
      Load(content, list.Take("AS") ? list.Next() : content, FormOf(field));
    }
    if (!list.error().empty()) words_.Fail("LOAD needs a name after AS, within its count");
  }

  ArrangeStep& Arrangement() {
    if (!arranged_) {
      arranged_ = plan_.steps.size();
      plan_.steps.emplace_back(ArrangeStep());
    }
    return std::get<ArrangeStep>(plan_.steps[*arranged_]);
  }

  SortKey SortKeyOf(OptionWords* list) {
    const size_t slot = Need(list->Next());
    return {slot, !list->Take("ASC") && list->Take("DESC")};
  }

  void ParseSort() {
    constexpr uint32_t kMostSortWords = 16;
    // A second SORTBY may name what a later step has made.
    if (arranged_ && (!Arrangement().keys.empty() || *arranged_ + 1 != plan_.steps.size()))
      arranged_.reset();
    ArrangeStep& step = Arrangement();
    for (OptionWords list(words_.List(kMostSortWords)); !list.AtEnd();)
      step.keys.push_back(SortKeyOf(&list));
    if (!words_.Take("MAX")) return;
    if (const uint32_t most = words_.Count(0, UINT32_MAX); most != 0) step.count = most;
  }

  // Returns the name of its result.
  std::string ParseReducer(GroupStep* step) {
    const auto* const known = std::ranges::find_if(
        kReducers, [this](const auto& reducer) { return words_.Take(reducer.first); });
    if (known == std::end(kReducers)) {
      words_.Refuse("reducer",
                    "COUNT, COUNT_DISTINCT, SUM, MIN, MAX, AVG, STDDEV, TOLIST or FIRST_VALUE");
      return {};
    }
    const auto arguments = words_.List(4);
    OptionWords list(arguments);
    Reducer& reducer = step->reducers.emplace_back(Reducer{known->second});
    if (reducer.kind != Reducer::Kind::kCount && !list.AtEnd()) reducer.slot = Need(list.Next());
    if (reducer.kind == Reducer::Kind::kFirst && list.Take("BY")) reducer.by = SortKeyOf(&list);
    if (!list.AtEnd() || (arguments.empty() && reducer.kind != Reducer::Kind::kCount))
      words_.Fail(fmt::format("the reducer {} has the wrong number of arguments", known->first));
    if (words_.Take("AS")) return std::string(words_.Next());
    std::string name = "__generated_alias" + std::string(known->first);
    for (size_t i = 0; i < arguments.size(); ++i)
      name.append(i == 0 ? "" : ",").append(WithoutAt(arguments[i]));
    return LowerCase(name);
  }

  void ParseGroup() {
    GroupStep step;
    std::vector<std::string> names;
    for (const std::string_view word : words_.List(kMostProperties)) {
      step.keys.push_back(Need(word));
      names.emplace_back(WithoutAt(word));
    }
    while (words_.Take("REDUCE")) names.push_back(ParseReducer(&step));
    plan_.steps.emplace_back(std::move(step));
    is_grouped_ = true;
    arranged_.reset();
    slots_.clear();
    plan_.names.clear();
    for (const std::string& name : names) {
      if (slots_.contains(name)) words_.Fail("GROUPBY has " + QuotedWord(name) + " twice");
      SlotFor(name);
    }
  }

  const IndexDefinition& definition_;
  OptionWords words_;
  const SearchQuery* const query_;
  Plan plan_;
  std::map<std::string, size_t, std::less<>> slots_;  // of `plan_.names`
  std::vector<std::string> scoring_;
  std::optional<size_t> arranged_;  // the step that a LIMIT joins
  size_t expression_bytes_ = 0;
  bool is_grouped_ = false;
  bool adds_scores_ = false;
};

}  // namespace

SearchResult<Plan> PlanAggregation(const SharedDefinition& definition,
                                   std::span<const std::string_view> words, uint32_t level) {
  size_t bytes = 0;
  for (const std::string_view word : words) bytes += word.size();
  if (bytes > kMostPlanBytes || words.size() > kMostPlanWords) {
    return std::unexpected(
        "ERR the aggregation is too long: all its arguments may have 1 MiB, in 8192 words");
  }
  Planner first(*definition, words, nullptr);
  const SearchResult<Plan> draft = first.Parse(false);
  if (!draft) return std::unexpected(draft.error());
  const auto request = ParseSearchRequest(
      definition, std::vector<std::string_view>(draft->search.begin(), draft->search.end()));
  if (!request) return std::unexpected(request.error());
  SearchResult<Plan> plan =
      Planner(*definition, words, request->query.get()).Parse(first.adds_scores());
  if (plan) {
    plan->nearest = request->nearest;
    plan->keeps_quotes = definition->on_json && Has(level, Feature::kTypedContents);
    plan->bytes += bytes;
  }
  return plan;
}

// Clients compare the words of these errors.
SearchResult<Plan> PlanTagValues(const IndexDefinition& definition, std::string_view field) {
  const std::optional<size_t> found = definition.FindField(field);
  if (!found) return std::unexpected("No such field");
  if (definition.fields[*found].type != FieldType::kTag) return std::unexpected("Not a tag field");
  Plan plan;
  plan.search = {"*", "RETURN", "1", std::string(field)};
  plan.lists_tags = true;
  plan.steps.emplace_back(GroupStep{{0}, {}});
  return plan;
}

}  // namespace cartwheel::aggregate
