// The order in which commands list a whole collection. Redis promises none, but its compact
// encodings have one, and programs rely on it. A small hash goes by insertion, a small set of
// integers by value, and a small sorted set by score. Other collections go as they are stored.
#pragma once

#include <string>
#include <vector>

#include "commands/execution.h"

namespace cartwheel {

// All elements in that order. Empty if the collection goes as it is stored.
std::vector<Collection::Cursor> ListCompact(const ProgramSettings& settings, WorkMeter* meter,
                                            Collection& elements);
inline std::vector<Collection::Cursor> ListCompact(const Execution& x, Collection& elements) {
  return ListCompact(x.settings(), x.meter(), elements);
}

// Calls visit(cursor) for all elements. It must not change the collection.
template <typename Visit>
void VisitListed(const Execution& x, Collection& elements, const Visit& visit) {
  std::vector<Collection::Cursor> listed = ListCompact(x, elements);
  for (Collection::Cursor& at : listed) visit(at);
  if (!listed.empty()) return;
  for (auto at = elements.First(); !at.AtEnd(); at.Next()) visit(at);
}

// The same for a hash: calls visit(name, value).
template <typename Visit>
void VisitFields(const Execution& x, Collection& hash, const Visit& visit) {
  Collection::Fields fields;
  if (hash.Count() > x.settings().values.hash_max_listpack_entries ||
      !hash.ListByInsertion(&fields))
    return VisitListed(x, hash, [&](Collection::Cursor& at) { visit(at.name(), at.value()); });
  for (const Collection::Field& field : fields) visit(field.name, field.value);
}

// Gives the members the order that a set of them would have.
void OrderAsSet(const Execution& x, std::vector<std::string>* members);

}  // namespace cartwheel
