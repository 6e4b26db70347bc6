// What HELLO tells only to the console's page. The page needs it for every user, and could not ask
// for it without further rights. Only the page of the same binary reads it. The loop's thread only.
#pragma once

#include "protocol/reply_writer.h"
#include "server/execution/server.h"
#include "server/users/rules/acl_user.h"

namespace cartwheel {

// Writes a map. `database` is the lowest one in which the user may look at keys, or else 0.
// `others` has the URL of each other live member's console.
void WriteConsoleGreeting(const Server& server, const User& user, ReplyWriter* reply);

}  // namespace cartwheel
