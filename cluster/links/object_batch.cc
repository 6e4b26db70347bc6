#include "cluster/links/object_batch.h"

#include <utility>

#include "base/coding.h"
#include "cluster/links/pulls.h"

namespace cartwheel {

void AppendObject(const RecordView& record, std::string* batch) {
  PutVarint(batch, record.db);
  PutBytes(batch, record.key);
  PutBytes(batch, record.object);
}

bool HasPulledBatch(NodeContext* context, const NodeStep& step, NodeId from,
                    std::string_view batch) {
  for (Reader in(batch); in.ok() && !in.done();) {
    const uint64_t db = in.Varint();
    const std::string_view name = in.Bytes();
    const std::string_view encoded = in.Bytes();
    if (!IsOffer(encoded) || db >= kMaxDatabases) continue;
    const KeyRef key = context->Locate(static_cast<uint32_t>(db), name);
    if (!context->pulls.Ready(step, from, key, encoded, Pulls::Purpose::kMerge)) return false;
  }
  return true;
}

MergedBatch MergeBatch(NodeContext* context, const NodeStep& step, std::string_view batch) {
  MergedBatch done;
  Reader in(batch);
  while (in.ok() && !in.done()) {
    const uint64_t db = in.Varint();
    const std::string_view name = in.Bytes();
    const std::string_view encoded = in.Bytes();
    Object object;
    if (!in.ok() || db >= kMaxDatabases || name.size() > kMaxKeyBytes ||
        !context->pulls.Decode(step, encoded, &object)) {
      ++context->counters.messages_bad;
      done.all = false;
      return done;
    }
    const KeyRef key = context->Locate(static_cast<uint32_t>(db), name);
    const auto before = context->replica.Head(key);
    const auto merged = context->local_writes.Merge(key, std::move(object), step.now);
    done.all = done.all && merged.has_value();
    ++done.objects;
    if (merged && before && before->hash != merged->hash) ++done.changed;
  }
  return done;
}

}  // namespace cartwheel
