// A round loads no large string whole if its programs read only a few bytes of it, as GETBIT does.
// It loads an excerpt instead (storage/excerpt.h).
#pragma once

#include <vector>

#include "cluster/programs/shared/round.h"
#include "cluster/shared/node_context.h"

namespace cartwheel {

// Returns one excerpt for each large record of the round, or none at all. Adds the pieces that they
// need from the disk to `pieces`.
std::vector<Round::Excerpt> PlanExcerpts(NodeContext* context, Round* round,
                                         std::vector<Stretch>* pieces);

}  // namespace cartwheel
