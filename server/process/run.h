// RunCommandLine is the whole program. It is not in main.cc, so that the build reads the server's
// headers only once.
#pragma once

namespace cartwheel {

// Prints the help or the version, or runs a node until it stops. Returns the exit status.
int RunCommandLine(int argc, char** argv);

}  // namespace cartwheel
