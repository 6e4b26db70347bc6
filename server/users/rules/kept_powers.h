// A user from Redis may be written as a list of denials, such as `+@all -sync -shutdown`. Such a
// list does not know the DYN. commands that have the same powers. Any thread.
#pragma once

#include <string>

#include "server/users/rules/acl_user.h"

namespace cartwheel {

// The warning for a user whose rules deny a command by name, and leave it our equivalent. It names
// the rules to add. Empty if the user is off, or keeps none without a rule that names it.
std::string WarningOfKeptPowers(const User& user);

}  // namespace cartwheel
