// Stream dumps: a stream with its groups in Redis's own format, and back.
#pragma once

#include <cstdint>
#include <string>

#include "storage/collection/collection.h"
#include "values/rdb/dumped_stream.h"

namespace cartwheel {

std::string DumpOfStream(Collection* elements);
// Into an empty collection.
void RestoreStream(const DumpedStream& dumped, int64_t expires_at_ms, Collection* elements);

}  // namespace cartwheel
