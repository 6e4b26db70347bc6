#include "server/commands/readable_keys.h"

#include <algorithm>

#include "server/users/rules/acl_user.h"

namespace cartwheel {

bool HidesKeys(const Call& call) {
  return call.session().is_console && !call.session().user->has_all_rights();
}

void KeepReadable(const Call& call, std::vector<std::string>* keys) {
  const User& user = *call.session().user;
  if (user.has_all_rights()) return;
  std::erase_if(*keys, [&](const std::string& key) {
    return std::ranges::none_of(user.selectors(), [&](const Selector& selector) {
      return selector.AllowsRead(call.command(), call.db(), key);
    });
  });
}

}  // namespace cartwheel
