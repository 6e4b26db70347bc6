// The operating system as a FileSystem (storage/file.h).
#pragma once

#include <string>

#include "storage/file.h"

namespace cartwheel {

// One shared instance, without state.
FileSystem* PosixFileSystem();

// errno as the error of a File.
std::unexpected<Status> SystemError(const std::string& path, const char* action);

}  // namespace cartwheel
