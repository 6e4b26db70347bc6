// Stream dumps: a stream with its groups in Redis's own format, and back.
#pragma once

#include <cstdint>
#include <string>

#include "storage/collection/collection.h"
#include "values/rdb/dumped_stream.h"

namespace cartwheel {

std::string DumpOfStream(Collection* elements);
// Into an empty collection, or into one that has the earlier parts (values/rdb/value_cutter.h).
void RestoreStream(const DumpedStream& dumped, Collection* elements);

}  // namespace cartwheel
