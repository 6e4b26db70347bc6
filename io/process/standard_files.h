// The standard input, output and error of a process whose parent has closed some of them.
#pragma once

#include <fcntl.h>
#include <unistd.h>

#include <initializer_list>

namespace cartwheel {

// Call it before the process opens anything. Otherwise a socket or a data file gets a free standard
// descriptor, and with it the log. Each stand-in is open in the wrong direction, so its use still
// fails: a backup to a closed output must not succeed.
inline void ReserveStandardFiles() {
  for (const int standard : {STDIN_FILENO, STDOUT_FILENO, STDERR_FILENO}) {
    if (fcntl(standard, F_GETFD) >= 0) continue;
    // The kernel gives out the lowest free descriptor. A chroot may lack /dev.
    if (open("/dev/null", standard == STDIN_FILENO ? O_WRONLY : O_RDONLY) < 0) open("/", O_PATH);
  }
}

}  // namespace cartwheel
