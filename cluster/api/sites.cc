#include "cluster/api/sites.h"

#include <array>

#include "base/text.h"
#include "cluster/api/types.h"

namespace cartwheel {

bool IsSiteName(std::string_view name) { return IsName(name) && !EqualsIgnoreCase(name, kAnySite); }

std::string_view NameOf(SiteReport::State state) {
  constexpr std::array kNames{"joining", "normal", "silent", "away", "leaving", "emptied"};
  return kNames[static_cast<size_t>(state)];
}

}  // namespace cartwheel
