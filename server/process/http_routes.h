// Answers the requests of the HTTP port: the health paths, /metrics and the console. The console
// posts RESP to /commands, and each such request becomes an ordinary client. So users, the brake on
// passwords and every limit of clients hold for it. The loop's thread only.
#pragma once

#include "server/connections/clients.h"
#include "server/execution/server.h"
#include "server/http/http_exchange.h"
#include "server/process/stop_request.h"
#include "server/process/trouble_requests.h"

namespace cartwheel {

HttpAnswer RouteHttp(const HttpRequest& request, Server* server, Clients* clients,
                     StopRequest* stop, TroubleRequests* trouble);

}  // namespace cartwheel
