// The formats of a store's files. A start checks them before it changes any file. The calls block.
#pragma once

#include <cstdint>
#include <string>

#include "base/status.h"

namespace cartwheel {

struct StoreFormats {
  uint64_t tree = 0;     // as TreeFormat (storage/lmdb/tree/tree.h); 0: there is no tree yet
  bool has_log = false;  // there is a segment
};

// Only reads. Refuses a store that a later release has written. A missing directory is an empty
// store. `recover` lets a segment pass whose format byte is merely damaged.
Result<StoreFormats> ReadStoreFormats(const std::string& directory, bool recover);

}  // namespace cartwheel
