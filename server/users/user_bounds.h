// The bounds on the ring's table of users. Each change writes the whole table to the disk, and
// sends it to all peers. The bounds refuse only growth, so a larger table of an earlier release
// stays usable. Any thread.
#pragma once

#include <string>

#include "cluster/users/ring_users.h"
#include "server/users/rules/acl_user.h"

namespace cartwheel {

// The changes after which the table has exactly these users.
UserChanges ChangesTo(const UserTable& table, const UserRules& users);

// Why the table cannot take the changes. An empty string if it can.
std::string WhyPastBounds(const UserTable& table, const UserChanges& changes);

}  // namespace cartwheel
