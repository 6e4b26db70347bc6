#include "server/http/console_guard.h"

#include <fmt/format.h>

#include <algorithm>

#include "base/text.h"

namespace cartwheel {
namespace {

// Takes the host of "name", "name:80" or "[::1]:80". Empty if the text is none of those.
std::string_view HostOfAuthority(std::string_view authority) {
  const size_t colon = authority.rfind(':');
  if (colon != std::string_view::npos && !authority.ends_with(']')) {
    if (!ParseUnsigned(authority.substr(colon + 1))) return {};
    authority = authority.substr(0, colon);
  }
  const bool has_brackets = authority.starts_with('[') && authority.ends_with(']');
  return has_brackets ? authority.substr(1, authority.size() - 2) : authority;
}

// The port does not count: a tunnel or a proxy changes it.
bool NamesThisNode(const HttpRequest& request, const ConsoleRules& rules) {
  const std::string_view host = HostOfAuthority(request.Header("host"));
  const auto is_host = [host](std::string_view own) { return EqualsIgnoreCase(own, host); };
  return !host.empty() &&
         (is_host("localhost") || is_host("127.0.0.1") || is_host("::1") ||
          is_host(HostOfAuthority(request.local)) || std::ranges::any_of(rules.hosts, is_host));
}

bool ComesFromOtherPage(const HttpRequest& request) {
  // A proxy may end TLS, so either scheme counts.
  const auto is_origin = [&request](std::string_view scheme) {
    return EqualsIgnoreCase(request.Header("origin"),
                            fmt::format("{}://{}", scheme, request.Header("host")));
  };
  if (request.headers.contains("origin") && !is_origin("http") && !is_origin("https")) return true;
  const bool follows_link =
      request.method == "GET" && request.Header("sec-fetch-dest") == "document";
  const std::string_view site = request.Header("sec-fetch-site");
  return !follows_link && !site.empty() && site != "same-origin" && site != "none";
}

}  // namespace

std::optional<HttpResponse> GuardConsole(const HttpRequest& request, const ConsoleRules& rules) {
  if (!NamesThisNode(request, rules)) {
    return HttpLine(403,
                    "the console does not answer under this Host: use the node's address, or add "
                    "the name to http-hosts");
  }
  if (ComesFromOtherPage(request)) return HttpLine(403, "the console answers only its own page");
  if (!rules.has_password && !request.is_loopback) {
    return HttpLine(403,
                    "without a password the console serves only its own machine: set requirepass, "
                    "or use a tunnel");
  }
  if (request.method != "POST") return std::nullopt;
  if (rules.needs_certificate && !request.has_certificate) {
    return HttpLine(403,
                    "clients of this node need a certificate (tls-auth-clients): set `http-tls "
                    "yes`, and give the browser one");
  }
  if (request.Header("content-type") == kRespType) return std::nullopt;
  return HttpLine(415, fmt::format("commands need Content-Type: {}", kRespType));
}

}  // namespace cartwheel
