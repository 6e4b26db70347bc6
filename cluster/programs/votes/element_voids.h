// A void of a collection writes only the elements that the doubtful write has changed. Writing the
// others again would undo what a fallback or another site has done to them meanwhile.
#pragma once

#include "commands/workspace.h"

namespace cartwheel {

// The elements of streams, documents and filters name each other's events. So their void often
// needs a whole copy.
constexpr bool HasLinkedElements(KeyType type) {
  return type == KeyType::kStream || type == KeyType::kJson || type == KeyType::kBloom;
}

// Gives `doubted` the elements of `present`, which is no string. Returns false, and changes
// nothing, if only a whole copy would do, or if the key is too large.
bool RestoreElements(Workspace* workspace, Workspace::Entry* present, Workspace::Entry* doubted);

}  // namespace cartwheel
