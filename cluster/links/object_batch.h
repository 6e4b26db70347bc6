// ObjectBatch: many objects in one field of a message. For small objects, separate messages would
// cost more than the data.
//
//   batch := { db:varint key:bytes object:bytes }
#pragma once

#include <string>
#include <string_view>

#include "cluster/shared/node_context.h"
#include "storage/record.h"

namespace cartwheel {

void AppendObject(const RecordView& record, std::string* batch);

struct MergedBatch {
  uint64_t objects = 0;
  uint64_t changed = 0;  // local copies that changed
  bool all = true;       // false: some are malformed, or could not be stored
};
// Pulls::Ready for all objects.
[[nodiscard]] bool HasPulledBatch(NodeContext* context, const NodeStep& step, NodeId from,
                                  std::string_view batch);
// Merges the objects into this node's copies.
MergedBatch MergeBatch(NodeContext* context, const NodeStep& step, std::string_view batch);

}  // namespace cartwheel
