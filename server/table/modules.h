// The modules of Redis whose commands are built in. Clients look for their names before they use
// those commands. Any thread.
#pragma once

#include <cstdint>
#include <string_view>
#include <vector>

#include "base/feature.h"

namespace cartwheel {

struct BuiltInModule {
  std::string_view name;
  std::string_view group;  // of its commands
  Feature feature;
};

// The version of the modules that come with Redis 8.0.0.
inline constexpr int kModuleVersion = 80000;

// The modules whose commands work at this feature level.
inline std::vector<BuiltInModule> ModulesAt(uint32_t level) {
  std::vector<BuiltInModule> modules = {
      {"ReJSON", "json", Feature::kRedis8Commands},
      {"bf", "bf", Feature::kRedis8Commands},
      {"search", "search", Feature::kRedis8Commands},
  };
  std::erase_if(modules, [level](const BuiltInModule& one) { return !Has(level, one.feature); });
  return modules;
}

}  // namespace cartwheel
