// Stream dumps: a stream with its groups in Redis's own format, and back.
#pragma once

#include <cstdint>

#include "commands/dump_work.h"
#include "storage/collection/collection.h"
#include "values/rdb/dumped_stream.h"

namespace cartwheel {

// Into an empty collection, or into one that has the earlier parts (values/rdb/value_cutter.h).
void RestoreStream(const DumpedStream& dumped, Collection* elements);
// Writes the value, without its type. It holds one node of entries at a time, and all groups.
void WriteStreamOf(Collection* elements, SpendWork spend, DumpWriter* out);

}  // namespace cartwheel
