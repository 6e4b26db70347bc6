// Decides whether a request may reach the console. A browser sends requests for any page that its
// user visits. So the guard refuses pages of other origins, and foreign names that resolve to this
// node. Passwords are not its job: the console logs in as any client does. Pure functions.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "server/http/http_request.h"

namespace cartwheel {

// No form can send this type, and a script of another origin must ask first.
inline constexpr std::string_view kRespType = "application/x-resp";

struct ConsoleRules {
  std::vector<std::string> listed_hosts;  // http-hosts
  std::vector<std::string> own_hosts;     // besides loopback and the connection's own address
  bool has_password = false;
  bool needs_certificate = false;
};

// Returns the refusal, if any.
std::optional<HttpResponse> GuardConsole(const HttpRequest& request, const ConsoleRules& rules);

}  // namespace cartwheel
