// The rows of DYN.SITES, which DYN.HEALTH also has.
#pragma once

#include "protocol/reply_writer.h"
#include "server/execution/server.h"

namespace cartwheel {

void WriteSiteRows(ReplyWriter* reply, const Server& server);

}  // namespace cartwheel
