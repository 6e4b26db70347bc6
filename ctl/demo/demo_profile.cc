#include "ctl/demo/demo_profile.h"

#include <fmt/format.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <fstream>
#include <sstream>
#include <system_error>

#include "base/decimal.h"
#include "base/text.h"
#include "ctl/frame/console.h"

namespace cartwheel::ctl {
namespace {

constexpr uintmax_t kMostProfileBytes = 1 << 20;

std::string WithSharedMemory(const std::string& line, uint32_t nodes) {
  std::string option;
  std::string value;
  std::istringstream(line) >> option >> value;
  if (!EqualsIgnoreCase(option, "maxmemory") || !value.ends_with('%')) return line;
  value.pop_back();
  const auto percent = ParseUnsigned(value);
  if (!percent || *percent == 0) return line;
  return fmt::format("maxmemory {}%", std::max<uint64_t>(*percent / nodes, 1));
}

}  // namespace

Result<DemoProfile> ReadDemoProfile(const std::filesystem::path& file, uint32_t nodes) {
  const auto refusal = [&file](const std::string& why) {
    return Error(ErrorCode::kInvalid,
                 fmt::format("cannot read the profile {}: {}", Quoted(file.string()), why));
  };
  std::error_code error;
  const uintmax_t bytes = std::filesystem::file_size(file, error);
  if (error) return refusal(error.message());
  if (bytes > kMostProfileBytes) return refusal("it has more than 1 MB");
  std::ifstream lines(file);
  if (!lines) return refusal(std::strerror(errno));
  DemoProfile profile;
  profile.heading = "# From the profile " + Quoted(file.filename().string());
  profile.text = profile.heading + '\n';
  for (std::string line; std::getline(lines, line);) {
    profile.text += WithSharedMemory(line, nodes) + '\n';
  }
  return profile;
}

Result<void> CheckSameProfile(const DemoProfile& profile,
                              const std::filesystem::path& ring_config) {
  if (profile.heading.empty()) return {};
  std::ifstream lines(ring_config);
  for (std::string line; std::getline(lines, line);) {
    if (line == profile.heading) return {};
  }
  return Error(
      ErrorCode::kInvalid,
      fmt::format("{} holds a ring that was made without this profile: choose another --dir",
                  ring_config.parent_path().string()));
}

}  // namespace cartwheel::ctl
