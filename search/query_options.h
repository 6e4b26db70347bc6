// The options of a search that change how its query is read, or how long it may take.
#pragma once

#include "search/option_words.h"
#include "search/query.h"
#include "search/request.h"

namespace cartwheel {

// Returns false if the next word is none of them.
bool TakeQueryOption(OptionWords* words, SearchRequest* request, QuerySettings* settings);

}  // namespace cartwheel
