// DemoProfile: the options that `cartwheelctl demo --profile` puts into the ring.conf of a new
// ring. The server checks them, and this file does not. The main thread.
#pragma once

#include <cstdint>
#include <filesystem>
#include <string>

#include "base/status.h"

namespace cartwheel::ctl {

// Both fields are empty for a demo without a profile.
struct DemoProfile {
  std::string heading;  // a comment that names the file
  std::string text;     // whole lines; the first line is the heading
};

// The nodes share one machine, so a percentage in `maxmemory` is divided among them.
Result<DemoProfile> ReadDemoProfile(const std::filesystem::path& file, uint32_t nodes);

// Fails if `ring_config` was made without this profile, which would then have no effect.
Result<void> CheckSameProfile(const DemoProfile& profile, const std::filesystem::path& ring_config);

}  // namespace cartwheel::ctl
