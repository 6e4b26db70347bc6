// What other commands do with a whole Bloom filter.
#pragma once

#include "storage/collection/collection.h"

namespace cartwheel {

// For COPY and RENAME. The copy has one root, and finds all items of all sides.
void CopyBloom(Collection* from, Collection* empty);

}  // namespace cartwheel
