#include "server/process/version.h"

#include "cluster/api/release.h"

namespace cartwheel {

std::string Version() { return VersionText(kThisRelease); }

}  // namespace cartwheel
