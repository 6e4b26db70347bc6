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

bool IsAmongHosts(std::string_view host, const std::vector<std::string>& hosts) {
  const auto is_host = [host](std::string_view each) { return EqualsIgnoreCase(each, host); };
  return !host.empty() && std::ranges::any_of(hosts, is_host);
}

// The port does not count: a tunnel or a proxy changes it.
bool NamesThisNode(std::string_view authority, const HttpRequest& request,
                   const ConsoleRules& rules) {
  const std::string_view host = HostOfAuthority(authority);
  const std::string local(HostOfAuthority(request.local));
  return IsAmongHosts(host, {"localhost", "127.0.0.1", "::1", local}) ||
         IsAmongHosts(host, rules.own_hosts) || IsAmongHosts(host, rules.listed_hosts);
}

// A proxy may end TLS, drop the port from Host, or replace Host by the node's address.
bool HasOwnOrigin(const HttpRequest& request, const ConsoleRules& rules) {
  if (!request.headers.contains("origin")) return true;
  std::string_view origin = request.Header("origin");
  if (!origin.starts_with("http://") && !origin.starts_with("https://")) return false;
  origin.remove_prefix(origin.find("//") + 2);
  const std::string_view host = request.Header("host");
  if (EqualsIgnoreCase(origin, host)) return true;
  // The name still counts, because a foreign one may resolve to the proxy.
  if (request.Header("sec-fetch-site") == "same-origin")
    return NamesThisNode(origin, request, rules);
  // Over plain HTTP, browsers omit that header. If the proxy also hides the port, only kRespType
  // keeps out a page at another port of a listed name.
  const std::string_view name = HostOfAuthority(origin);
  const bool has_port = host.find(':') != std::string_view::npos && !host.ends_with(']');
  const bool is_other_port = has_port && EqualsIgnoreCase(name, HostOfAuthority(host));
  return !is_other_port && IsAmongHosts(name, rules.listed_hosts);
}

bool ComesFromOtherPage(const HttpRequest& request) {
  const bool follows_link =
      request.method == "GET" && request.Header("sec-fetch-dest") == "document";
  const std::string_view site = request.Header("sec-fetch-site");
  return !follows_link && !site.empty() && site != "same-origin" && site != "none";
}

}  // namespace

std::optional<HttpResponse> GuardConsole(const HttpRequest& request, const ConsoleRules& rules) {
  if (!NamesThisNode(request.Header("host"), request, rules)) {
    return HttpLine(403,
                    "the console does not answer under this Host: use the node's address, or add "
                    "the name to http-hosts");
  }
  if (ComesFromOtherPage(request)) return HttpLine(403, "the console answers only its own page");
  // The modules hold no secret. Without them, the page would be blank and could not show this line.
  const bool is_module = request.method == "GET" && request.path.ends_with(".js");
  if (!is_module && !HasOwnOrigin(request, rules)) {
    return HttpLine(403,
                    "the console answers only its own page: behind a proxy, add the page's name to "
                    "http-hosts, and pass Host on unchanged");
  }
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
