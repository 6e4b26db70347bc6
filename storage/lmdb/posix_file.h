// The operating system as a FileSystem (storage/file.h).
#pragma once

#include "storage/file.h"

namespace cartwheel {

// One shared instance, without state.
FileSystem* PosixFileSystem();

}  // namespace cartwheel
