// Edits: the commands of Redis that turn one version of a large key into a later one. They are
// right only for exactly the first version, and must run once. Pure functions, which a cold or lost
// page interrupts (storage/collection/interruption.h).
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "commands/dump_work.h"
#include "storage/collection/collection.h"

namespace cartwheel {

using Edits = std::vector<std::vector<std::string>>;

// If the key has an expiry, the last command sets it. Returns nothing if the key should go
// whole. The objects are copies with united siblings, and `next` is live.
std::optional<Edits> FindEdits(std::string_view key, Object* old, Object* next, const View& view,
                               SpendWork spend);

// Two versions of a collection, and the names of the elements that differ, in their order.
struct Difference {
  std::string key;
  Collection* old;
  Collection* next;
  std::vector<std::string> names;
  SpendWork spend;
};
// Returns false if no commands of Redis give that result.
bool AddStreamEdits(const Difference& difference, Edits* edits);

}  // namespace cartwheel
