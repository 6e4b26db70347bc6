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
  const auto takes = [&](std::string_view option) {
    const bool is_there = words->Take(option);
    if (is_there) request->newer = option;
    return is_there;
  };
  if (takes("VERBATIM")) {
    settings->is_verbatim = true;
  } else if (takes("LANGUAGE")) {
    settings->language = std::make_shared<Language>(words->LanguageName(), std::nullopt);
  } else if (takes("TIMEOUT")) {
    request->timeout_ms = words->Count(0, UINT32_MAX);
  } else if (takes("FILTER")) {
    TakeQueryFilter(words, FieldType::kNumeric, 2, settings);
  } else if (takes("GEOFILTER")) {
    TakeQueryFilter(words, FieldType::kGeo, 4, settings);
  } else if (takes("INFIELDS")) {
    const auto names = words->List(kMostNamedFields);
    settings->text_fields.assign(names.begin(), names.end());
  } else {
    return takes("WITHCOUNT");  // every search counts all its matches
  }
  return true;
}

}  // namespace cartwheel
