// The modules of Redis whose commands are built in. Clients look for their names before they use
// those commands. Any thread.
#pragma once

#include <array>
#include <string_view>

namespace cartwheel {

struct BuiltInModule {
  std::string_view name;
  std::string_view group;  // of its commands
};

// The version of the modules that come with Redis 8.0.0.
inline constexpr int kModuleVersion = 80000;

inline constexpr std::array<BuiltInModule, 3> kBuiltInModules = {
    {{"ReJSON", "json"}, {"bf", "bf"}, {"search", "search"}}};

}  // namespace cartwheel
