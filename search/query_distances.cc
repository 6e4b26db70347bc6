#include "search/query_distances.h"

#include "search/vectors.h"

namespace cartwheel {

QueryDistance* DistanceParser::Distance(size_t field) {
  in_->Charge(QueryScanner::kHeavyWeight, 0);
  in_->Expect("$");
  const std::string_view vector = in_->Parameter();
  QueryDistance* const distance = &query_->distances.emplace_back();
  distance->field = field;
  const VectorType type = definition_.fields[field].vector_type;
  const size_t bytes = definition_.fields[field].dimensions * NumberBytes(type);
  if (vector.size() == bytes) {
    ConvertVector(type, vector, &distance->vector);
  } else {
    in_->FailWith(fmt::format("ERR the query vector has {} bytes, but the field {} needs {}",
                              vector.size(), QuotedWord(definition_.fields[field].name), bytes));
  }
  if (!PrepareVector(definition_.fields[field].metric, distance->vector))
    in_->FailWith("ERR the query vector has a number that is not finite as a FLOAT32");
  return distance;
}

void DistanceParser::Attribute(std::string_view name, QueryDistance* distance) {
  const auto is = [&](std::string_view known) {
    return distance != nullptr && EqualsIgnoreCase(name, known);
  };
  if (is("AS") || is("YIELD_DISTANCE_AS")) {
    distance->name = in_->Value();
    if (definition_.FindField(distance->name))
      in_->Fail("a field has the name " + QuotedWord(distance->name) + " already");
  } else if (is("EF_RUNTIME") || is("EPSILON") || is("BATCH_SIZE")) {
    in_->Number();
  } else if (is("HYBRID_POLICY")) {
    in_->Value();
  } else {
    in_->Fail("the attribute " + QuotedWord(name) + " is not supported");
  }
}

void DistanceParser::Attributes(QueryDistance* distance) {
  in_->Expect("{");
  do {
    in_->Expect("$");
    const std::string_view name = in_->Word();
    in_->Expect(":");
    Attribute(name, distance);
  } while (in_->Take(";") && !in_->Sees("}"));
  in_->Expect("}");
}

QueryNode DistanceParser::Near(size_t field) {
  const double radius = in_->Number();
  if (radius < 0) in_->Fail("VECTOR_RANGE needs a radius of 0 or more");
  QueryDistance* const distance = Distance(field);
  distance->radius = static_cast<float>(radius);
  in_->Expect("]");
  if (QueryScanner ahead = *in_; ahead.Take("=>") && ahead.Sees("{")) {
    in_->Take("=>");
    Attributes(distance);
  }
  return {.kind = QueryNode::Kind::kNear, .field = field, .distance = query_->distances.size() - 1};
}

void DistanceParser::Nearest(size_t field) {
  QueryDistance* const distance = Distance(field);
  distance->name = "__" + definition_.fields[field].name + "_score";
  while (in_->SeesWord()) Attribute(in_->Word(), distance);
  in_->Expect("]");
  if (in_->Take("=>")) Attributes(distance);
}

}  // namespace cartwheel
