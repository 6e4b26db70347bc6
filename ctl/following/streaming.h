// Streaming: applies the commands of a follower's links to the ring, for as long as the links last.
// The main thread.
#pragma once

#include <cstdint>

#include "base/status.h"
#include "ctl/copying/job.h"
#include "ctl/following/attach.h"
#include "ctl/following/record.h"

namespace cartwheel::ctl {

struct StreamCounts {
  uint64_t commands = 0;
  uint64_t fetched_keys = 0;
};

enum class StreamEnd : uint8_t {
  kStopped,    // by a signal; the ring has all that the source had taken by then
  kNeedsCopy,  // the record has no places any more
};

// If `continues`, an earlier follower may have run some of the commands. ErrorCode::kIo means that
// the source is away.
Result<StreamEnd> RunStream(const ImportJob& job, const Source& source, Record* record, Links links,
                            bool continues, StreamCounts* counts);

}  // namespace cartwheel::ctl
