// After FORCE, a strict database goes on with the copy of its new home site, and all others become
// equal to that. So no site that answers may have a later one. The old home site must be away, or
// have lost writes that the new one still has.
#pragma once

#include "cluster/strict/databases.h"

namespace cartwheel::sites {

// Passes every operation that forces no strict database away from its home site.
// A small site also needs FORCE while the old home site is well. That becomes an ordinary move,
// which loses no write. Returns the operation to decide.
Result<SitesOperation> ChoosesBestCopy(const NodeContext& context, const strict::Databases& strict,
                                       const SitesOperation& operation);

}  // namespace cartwheel::sites
