#include "search/request.h"

#include <algorithm>
#include <utility>

#include "commands/json/path/path.h"
#include "search/option_words.h"
#include "search/query.h"
#include "search/query_options.h"
#include "search/scores.h"

namespace cartwheel {
namespace {

constexpr size_t kMostRequestBytes = 1 << 20;
constexpr size_t kMostRequestWords = 8192;
constexpr uint32_t kMostReturnWords = 512;
constexpr size_t kMostReturnBytes = 16 << 10;

// The options that can be checked only once the query is parsed.
struct ColumnOptions {
  std::optional<std::string_view> sort;
  bool descends = false;
  std::span<const std::string_view> returned;
};

void ParseParameters(OptionWords* words, QuerySettings* settings) {
  const auto list = words->List(kMostRequestWords);
  if (list.size() % 2 != 0) return words->Fail("PARAMS needs pairs of a name and a value");
  for (size_t i = 0; i < list.size(); i += 2) {
    if (!settings->parameters.emplace(list[i], list[i + 1]).second)
      return words->Fail("PARAMS has " + QuotedWord(list[i]) + " twice");
  }
}

void ParseSearchOption(OptionWords* words, SearchRequest* request, QuerySettings* settings,
                       ColumnOptions* columns) {
  if (TakeScoreOption(words, request)) return;
  if (words->Take("LIMIT")) {
    request->offset = words->Count(0, kMostLimit);
    request->limit = words->Count(0, kMostLimit);
  } else if (words->Take("SORTBY")) {
    columns->sort = words->Next();
    columns->descends = !words->Take("ASC") && words->Take("DESC");
  } else if (words->Take("RETURN")) {
    columns->returned = words->List(kMostReturnWords);
    if (columns->returned.empty()) request->no_content = true;
  } else if (words->Take("NOCONTENT")) {
    request->no_content = true;
  } else if (words->Take("PARAMS")) {
    ParseParameters(words, settings);
  } else if (words->Take("DIALECT")) {
    settings->dialect = words->Count(1, 2);
  } else if (!TakeQueryOption(words, request, settings)) {
    words->Refuse(
        "option",
        "LIMIT, SORTBY, RETURN, NOCONTENT, WITHSCORES, SCORER, PARAMS, DIALECT, VERBATIM, "
        "LANGUAGE, TIMEOUT, FILTER, GEOFILTER or INFIELDS");
  }
}

QueryColumn ColumnNamed(const IndexDefinition& definition, const SearchQuery& query,
                        std::string_view name, OptionWords* words) {
  if (name.starts_with('@') && definition.FindField(name.substr(1))) name.remove_prefix(1);
  QueryColumn column;
  column.name = column.identifier = name;
  for (size_t i = 0; i < query.distances.size(); ++i) {
    if (!name.empty() && query.distances[i].name == name) column.distance = i;
  }
  if (column.distance) return column;
  column.field = definition.FindField(name);
  if (column.field) {
    column.identifier = definition.fields[*column.field].identifier;
    column.path = definition.fields[*column.field].path;
  } else if (definition.on_json && name.starts_with('$')) {
    auto path = ParseJsonPath(name);
    if (path) column.path = std::make_shared<JsonPath>(std::move(*path));
    if (!path) words->Fail(QuotedWord(name) + " is no JSON path such as $.name");
  }
  return column;
}

void ChooseReturned(const IndexDefinition& definition, std::span<const std::string_view> names,
                    SearchQuery* query, OptionWords* words) {
  std::vector<QueryColumn>& returned = query->returned;
  size_t bytes = 0;
  for (const std::string_view name : names) bytes += name.size();
  if (bytes > kMostReturnBytes) return words->Fail("RETURN is too long: it may have 16 KiB");
  for (OptionWords rest(names); !rest.AtEnd();) {
    QueryColumn column = ColumnNamed(definition, *query, rest.Next(), words);
    if (rest.Take("AS")) column.name = rest.Next();
    if (!rest.error().empty()) words->Fail("RETURN needs a name after AS, within its count");
    if (std::ranges::count(returned, column.name, &QueryColumn::name) == 0)
      returned.push_back(std::move(column));
  }
  if (!names.empty()) return;
  for (const QueryDistance& distance : query->distances) {
    if (!distance.name.empty())
      returned.push_back(ColumnNamed(definition, *query, distance.name, words));
  }
  if (definition.on_json) returned.push_back(ColumnNamed(definition, *query, "$", words));
  query->returns_whole_hash = !definition.on_json;
}

}  // namespace

SearchResult<SearchRequest> ParseSearchRequest(SharedDefinition definition,
                                               std::span<const std::string_view> words) {
  size_t bytes = 0;
  for (const std::string_view word : words) bytes += word.size();
  if (bytes > kMostRequestBytes || words.size() > kMostRequestWords)
    return std::unexpected(
        "ERR the query is too long: all its arguments may have 1 MiB, in 8192 words");
  OptionWords rest(words);
  const std::string_view text = rest.Next();
  SearchRequest request;
  QuerySettings settings;
  ColumnOptions columns;
  while (!rest.AtEnd()) ParseSearchOption(&rest, &request, &settings, &columns);
  if (!rest.error().empty()) return std::unexpected(rest.error());
  auto query = ParseSearchQuery(*definition, settings, text);
  if (!query) return std::unexpected(query.error());
  if (columns.sort) {
    const QueryColumn& sort =
        query->sort.emplace(ColumnNamed(*definition, *query, *columns.sort, &rest));
    if (!sort.distance && (!sort.field || definition->fields[*sort.field].type >= FieldType::kGeo))
      rest.Fail("SORTBY needs a distance, or a TAG, NUMERIC or TEXT field, not " +
                QuotedWord(sort.name));
  }
  query->descends = columns.descends;
  ChooseReturned(*definition, columns.returned, &*query, &rest);
  if (!rest.error().empty()) return std::unexpected(rest.error());
  request.nearest = query->nearest;
  request.query = std::make_shared<SearchQuery>(std::move(*query));
  request.definition = std::move(definition);
  return request;
}

}  // namespace cartwheel
