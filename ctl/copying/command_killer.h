// Kills a shell command in such a way that none of its programs sees the end of its input. If gzip
// died first in `gzip | upload`, the upload would store a part. For a forked process of its own.
#pragma once

#include <sys/types.h>

namespace cartwheel::ctl {

// Sends SIGTERM to the session's processes and their descendants, and SIGKILL five seconds later.
// `input` is the writing end of the command's input, or -1. If a reader outlives that, as one of
// another user does, a child of this process holds its pipe open until it ends.
[[noreturn]] void KillCommandAndExit(pid_t session, int input);

}  // namespace cartwheel::ctl
