// Fetches another member's slow log and clients for the console, which reaches only one node. This
// node checks the browser's login, and then asks over the bus. The loop's thread only.
#pragma once

#include <string_view>

#include "server/execution/server.h"
#include "server/http/http_exchange.h"
#include "server/process/trouble_requests.h"

namespace cartwheel {

// The header `Login` has the user and the password in Base64, with a colon between them. The
// response has the replies to the login, SLOWLOG GET and CLIENT LIST. With the query `load`, those
// to INFO, HOTKEYS GET and HOTKEYS START follow. A refusal is one sentence.
HttpAnswer AskMemberForTrouble(std::string_view id, const HttpRequest& request, Server* server,
                               TroubleRequests* trouble);

}  // namespace cartwheel
