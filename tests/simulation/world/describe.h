// Describer: turns versions and messages into words for the reader of a trace. Nodes are 1, 2, 3
// and so on. An actor is its node plus a letter for its birth, in order of appearance. Node 1's
// first dot for a key is 1a:1. After a restart it is 1b:1.
#pragma once

#include <map>
#include <span>
#include <string>
#include <string_view>

#include "storage/object.h"

namespace cartwheel::sim {

class Describer {
 public:
  std::string Of(const Dot& dot);
  std::string Of(const CausalContext& context);  // {1a:1-3 2a:5}
  std::string Of(const Sibling& sibling);        // value(1a:1), deleted(1a:2)
  std::string Of(const Object& object);          // {context} sibling sibling elements
  // item1(1a:1) item2(1a:2)dead{1a:1}
  std::string Of(const Elements& elements);
  // "merge k {1a:1} v(1a:1)". A message that is not about data shows as the number of its type.
  std::string OfFrame(std::span<const std::string_view> fields);

 private:
  std::string Name(const Actor& actor);

  std::map<Actor, std::string> names_;
  std::map<uint64_t, int> births_of_node_;
};

}  // namespace cartwheel::sim
