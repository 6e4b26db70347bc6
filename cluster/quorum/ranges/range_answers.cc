#include "cluster/quorum/ranges/range_answers.h"

#include <string>
#include <vector>

#include "base/coding.h"
#include "cluster/quorum/ranges/local_conflicts.h"
#include "cluster/quorum/ranges/local_keys.h"

namespace cartwheel {

std::optional<LocalPage> PageFor(NodeContext* context, const NodeStep& step, NodeId from,
                                 const ScanRequest& request) {
  if (context->replica.MayBeCold()) {
    const std::vector<Stretch> stretches = request.conflicts
                                               ? StretchesOfConflicts(context->replica, request)
                                               : StretchesOfPage(context->replica, request);
    if (!context->waits.Ready(step, from, request, {.stretches = stretches})) return {};
  }
  const View view = context->ViewOf(request.db, step.now).ForClients();
  if (request.conflicts) return ListConflictsLocally(context->replica, request, view);
  return ScanLocally(context->replica, request, view, SliceTimer(context->options.stopwatch));
}

void AnswerScan(NodeContext* context, const NodeStep& step, NodeId from,
                const ScanRequest& request) {
  const std::optional<LocalPage> listed = PageFor(context, step, from, request);
  if (!listed) return;
  const LocalPage& page = *listed;
  ScanResponse response{.request = request.request,
                        .failed = page.failed,
                        .next = page.next,
                        .placement = context->placement(),
                        .entries = {}};
  std::vector<std::string> objects(page.entries.size());
  for (size_t i = 0; i < page.entries.size(); ++i) {
    EncodeObject(page.entries[i].object, &objects[i]);
    response.entries.push_back({page.entries[i].key, page.entries[i].type, objects[i]});
  }
  step.Respond(from, response, context->replica.disk().sequences().applied);
}

void AnswerCount(NodeContext* context, const NodeStep& step, NodeId from,
                 const CountRequest& request) {
  std::vector<uint32_t> partitions;
  Reader reader(request.partitions);
  while (reader.ok() && !reader.done()) {
    const uint64_t partition = reader.Varint();
    if (partition < context->ring->partition_count()) {
      partitions.push_back(static_cast<uint32_t>(partition));
    }
    // Each partition costs time, and no sound peer asks for more than exist.
    if (partitions.size() > context->ring->partition_count()) break;
  }
  if (!reader.done()) {
    ++context->counters.messages_bad;
    return;
  }
  std::string counts;
  std::string expiring;
  for (const uint32_t partition : partitions) {
    const KeyCount count = CountLocally(context->replica, *context->ring, request.db, partition);
    PutVarint(&counts, count.keys);
    if (request.expiring) PutVarint(&expiring, count.expiring);
  }
  counts += expiring;
  if (request.partitions.empty()) {
    const std::vector<uint32_t> in_use = DatabasesInUse(*context);
    PutVarint(&counts, in_use.size());
    for (const uint32_t db : in_use) PutVarint(&counts, db);
  }
  step.Respond(from,
               CountResponse{.request = request.request,
                             .placement = context->placement(),
                             .counts = counts,
                             .had_lazy_copies = context->lazy_frames.Hurry(step.now.mono_us)});
}

}  // namespace cartwheel
