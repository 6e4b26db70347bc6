// A client's connection to a server, for the programs of this folder.
#pragma once

#include <string>

namespace cartwheel {

// Connects to HOST:PORT and returns a non-blocking socket. If that fails, ends the process.
int ConnectTo(const std::string& address);

}  // namespace cartwheel
