// Node setup: translates the options of the process for the core, at the start and after CONFIG
// SET.
#pragma once

#include "cluster/node/node.h"
#include "cluster/ring/node_options.h"
#include "server/options/options.h"

namespace cartwheel {

// Also draws the node's random seed, and the signing key for a ring that it may found.
NodeOptions MakeNodeOptions(const Options& options, NodeId id, bool may_have_lost);

// Gives a running node the options that CONFIG SET may change.
void ReconfigureNode(const Options& options, Now now, Node* node);

// Reads the certificates and keys that the options name.
Result<TlsContexts> MakeTlsContexts(const Options& options);

}  // namespace cartwheel
