#include "cluster/quorum/ranges/range_answers.h"

#include <string>
#include <vector>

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

}  // namespace cartwheel
