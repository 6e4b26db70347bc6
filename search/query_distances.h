// DistanceParser reads the vectors of VECTOR_RANGE and KNN with their attributes, and adds them to
// the query's distances. The caller has checked the field's type. Errors go to the scanner.
#pragma once

#include <cstddef>
#include <string_view>

#include "search/query.h"
#include "search/query_scanner.h"

namespace cartwheel {

class DistanceParser {
 public:
  DistanceParser(const IndexDefinition& definition, QueryScanner* in, SearchQuery* query)
      : definition_(definition), in_(in), query_(query) {}

  // Behind `[VECTOR_RANGE`.
  QueryNode Near(size_t field);
  // Behind `[KNN k @field`.
  void Nearest(size_t field);
  // Attributes that tune an approximate search change nothing. Without a distance, each attribute
  // gets an error that names it.
  void Attribute(std::string_view name, QueryDistance* distance);
  void Attributes(QueryDistance* distance);

 private:
  QueryDistance* Distance(size_t field);

  const IndexDefinition& definition_;
  QueryScanner* const in_;
  SearchQuery* const query_;
};

}  // namespace cartwheel
