// The replies of FT.SEARCH and FT.INFO, in RediSearch's forms for RESP2 and RESP3. Any thread.
#pragma once

#include "cluster/api/search.h"
#include "protocol/reply_writer.h"

namespace cartwheel {

void WriteSearchHits(ReplyWriter reply, const SearchFindings& found);
void WriteIndexInfo(ReplyWriter reply, const SearchFindings& found);

}  // namespace cartwheel
