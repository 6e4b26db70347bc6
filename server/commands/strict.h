// The rows of DYN.STRICT. DYN.HEALTH has them too, for users who may look but not switch. The
// loop's thread only.
#pragma once

#include "cluster/node/node.h"
#include "protocol/reply_writer.h"

namespace cartwheel {

void WriteStrictRows(ReplyWriter* reply, const Node& node);

}  // namespace cartwheel
