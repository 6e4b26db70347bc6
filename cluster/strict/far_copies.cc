#include "cluster/strict/far_copies.h"

#include <fmt/format.h>

#include <algorithm>

namespace cartwheel::strict {

std::optional<FarDoubt> DoubtOfOtherSites(
    const Group& group, const Serial& own,
    absl::FunctionRef<std::optional<SerialResponse>(NodeId)> answer_of) {
  NodeContext* const context = group.context();
  if (context->with_sites == nullptr) return std::nullopt;
  std::optional<FarDoubt> doubt;
  for (const Site& site : context->whole().sites) {
    if (site.number == context->site || !site.votes()) continue;
    const Ring::Seats seats = context->RingOf(site.number).ServingSeats(group.slot());
    size_t answers = 0;
    size_t sound = 0;
    for (const NodeId node : seats.nodes) {
      const std::optional<SerialResponse> answer = answer_of(node);
      if (!answer) continue;
      if (answer->serial > own) return FarDoubt{&site, true};
      ++answers;
      sound += answer->recovery == Recovery::kSound ? 1 : 0;
    }
    // Each majority has one of half the replicas.
    if (2 * sound < seats.count && answers < seats.nodes.size()) doubt = FarDoubt{&site, false};
  }
  return doubt;
}

void LogFarDoubt(const NodeStep& step, const Group& group, const FarDoubt& doubt) {
  group.Log(
      step, LogLevel::kWarning,
      doubt.is_ahead
          ? fmt::format("it has no home, because this site has lost writes that site {0} still "
                        "has. DYN.SITES HOME {1} {0} FORCE keeps them, and DYN.STRICT {1} ON FORCE "
                        "drops them",
                        doubt.site->name, group.db())
          : fmt::format("it has no home, because this site may have lost writes, and replicas in "
                        "site {} do not answer: start them, take the site's votes with DYN.SITES "
                        "AWAY, or accept the loss with DYN.STRICT {} ON FORCE",
                        doubt.site->name, group.db()));
}

}  // namespace cartwheel::strict
