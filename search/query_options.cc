#include "search/query_options.h"

#include <memory>
#include <utility>

namespace cartwheel {
namespace {

void TakeQueryFilter(OptionWords* words, FieldType type, int bounds, QuerySettings* settings) {
  QueryFilter filter{type, words->Next(), ""};
  for (int i = 0; i < bounds; ++i) filter.bounds.append(words->Next()).push_back(' ');
  filter.bounds += ']';
  settings->filters.push_back(std::move(filter));
}

}  // namespace

bool TakeQueryOption(OptionWords* words, SearchRequest* request, QuerySettings* settings) {
  constexpr uint32_t kMostNamedFields = 128;
  if (words->Take("VERBATIM")) {
    settings->is_verbatim = true;
  } else if (words->Take("LANGUAGE")) {
    settings->language = std::make_shared<Language>(words->LanguageName(), std::nullopt);
  } else if (words->Take("TIMEOUT")) {
    request->timeout_ms = words->Count(0, UINT32_MAX);
  } else if (words->Take("FILTER")) {
    TakeQueryFilter(words, FieldType::kNumeric, 2, settings);
  } else if (words->Take("GEOFILTER")) {
    TakeQueryFilter(words, FieldType::kGeo, 4, settings);
  } else if (words->Take("INFIELDS")) {
    const auto names = words->List(kMostNamedFields);
    settings->text_fields.assign(names.begin(), names.end());
  } else {
    return words->Take("WITHCOUNT");  // every search counts all its matches
  }
  return true;
}

}  // namespace cartwheel
