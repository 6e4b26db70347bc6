// The sections at the end of an encoded ClusterState. A new field needs one row in the table of
// state_sections.cc, and a new level, because earlier releases refuse an unknown tag.
//
//   sections = { tag body:bytes }        by rising tag, until the state ends
//   tag 1    = { site most_copies }      by rising site, until the body ends
//   tag 2    = closed { db epoch }       closed is a database plus 1, or 0; by rising db
//   tag 3    = { has_arcs }              for each site, or the ring: 1 serving + 2 target
//   tag 4    = resolvers                 cluster/ring/resolvers.h
//   tag 5    = read_lease_ms
//
// A section is absent while its fields have their defaults. So a state has only one encoding.
#pragma once

#include <string>

#include "base/coding.h"
#include "cluster/ring/cluster_state.h"

namespace cartwheel {

std::string EncodeSections(const ClusterState& state);
// `state` must have all its other fields.
bool DecodeSections(Reader* in, ClusterState* state);

}  // namespace cartwheel
