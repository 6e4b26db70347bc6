// Reads a key's object as a document: for the index, or to test it against one request. It knows
// no index. The caller checks the key's database and prefix. Use it on the definition's thread.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "search/long_texts.h"
#include "search/request.h"

namespace cartwheel {

struct Object;
struct View;

enum class DocumentState : uint8_t {
  kAbsent,       // the key is not live, or has another type
  kIndexable,    // `cells` has its fields; a `failure` says that some values are left out
  kFailed,       // `failure` says why no query finds it
  kInterrupted,  // a page of the object is cold or lost, so nothing is known
};

// Use one again for the next key, which saves its allocations.
struct SearchDocument {
  DocumentState state = DocumentState::kAbsent;
  int64_t until_ms = 0;  // read the key again then, because it or a part expires; 0: never
  std::string cells;     // search/cells.h
  std::string failure;
  uint64_t work = 0;     // what the reading has cost, in the units of base/work_meter.h
  LongTexts long_texts;  // that `cells` still lacks
};

void ReadSearchDocument(const IndexDefinition& definition, const Object& object, const View& view,
                        SearchDocument* document);
// The same in two parts. The second needs no object, and pauses if the meter does.
void BeginSearchDocument(const IndexDefinition& definition, const Object& object, const View& view,
                         SearchDocument* document);
void EndSearchDocument(const IndexDefinition& definition, WorkMeter* meter,
                       SearchDocument* document);

struct FoundDocument {
  SearchHit hit;
  std::string final_rank;  // if SORTBY orders the hits of KNN by another field
  std::vector<std::pair<std::string, std::string>> contents;  // names and values, for the reply
  std::string error;  // a whole line, if the contents are too large; the query must then fail
  double score = 0;   // only for SearchRequest::with_scores
};

enum class DocumentTest : uint8_t { kNoMatch, kMatch, kInterrupted };

// Judges and ranks as an index does. For a match it fills `found`. It pauses if the meter does.
DocumentTest TestSearchDocument(const SearchRequest& request, std::string_view key,
                                const Object& object, const View& view, FoundDocument* found,
                                WorkMeter* meter = nullptr);

// `found` has at least the best request.wanted() of all `matches`, in any order. Leaves those of
// the reply, in its order. Returns the reply's total, which KNN bounds.
uint64_t CutSearchPage(const SearchRequest& request, uint64_t matches,
                       std::vector<FoundDocument>* found);

}  // namespace cartwheel
