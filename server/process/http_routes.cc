#include "server/process/http_routes.h"

#include <fmt/format.h>
#include <sys/socket.h>

#include <algorithm>
#include <array>
#include <optional>

#include "base/text.h"
#include "server/http/console_files.h"
#include "server/http/console_guard.h"
#include "server/process/member_trouble.h"
#include "server/statistics/prometheus.h"
#include "server/statistics/readings.h"

namespace cartwheel {
namespace {

constexpr std::string_view kTroublePath = "/trouble/";
constexpr std::string_view kConsolePolicy =
    "Content-Security-Policy: default-src 'none'; script-src 'self'; style-src 'self'; "
    "img-src 'self'; connect-src 'self'; base-uri 'none'; form-action 'none'; "
    "frame-ancestors 'none'\r\n"
    "Cross-Origin-Opener-Policy: same-origin\r\nReferrer-Policy: same-origin\r\n";

HttpResponse OkUnless(const std::string& obstacle, std::string_view fine) {
  return obstacle.empty() ? HttpLine(200, fine) : HttpLine(503, obstacle);
}

std::string WhyTooFarBehind(int64_t most_s, const Server& server) {
  for (const SiteReport& site : server.node->status().SiteReports(server.now)) {
    const int64_t behind_s = (site.behind_ms + 999) / 1000;
    if (site.state == SiteReport::State::kAway || behind_s <= most_s) continue;
    return fmt::format(
        "this site is {} s behind site {}: check that site and the link, or declare it away",
        behind_s, site.name);
  }
  return {};
}

// Load balancers add parameters of their own, so this ignores all others.
HttpResponse Readiness(const std::string& query, const Server& server) {
  constexpr std::string_view kMaxBehind = "&max-behind=";
  const std::string all = "&" + query;
  std::string obstacle = HealthOf(server).why_not_ready;
  if (const size_t at = all.find(kMaxBehind); at != std::string::npos) {
    const std::string_view rest = std::string_view(all).substr(at + kMaxBehind.size());
    const int64_t most_s = ParseInteger(rest.substr(0, rest.find('&'))).value_or(-1);
    if (most_s < 0) return HttpLine(400, "max-behind takes whole seconds: /ready?max-behind=30");
    if (obstacle.empty()) obstacle = WhyTooFarBehind(most_s, server);
  }
  return OkUnless(obstacle, "ready");
}

// These take any Host and no password.
std::optional<HttpResponse> OpenPath(const HttpRequest& request, const Server& server) {
  const std::string_view path = request.path;
  if (path == "/health") return HttpLine(200, "alive");
  if (path == "/ready") return Readiness(request.query, server);
  if (path == "/safe-to-stop") return OkUnless(HealthOf(server).why_not_safe, "safe to stop");
  if (path != "/metrics") return std::nullopt;
  return HttpResponse{200, PrometheusText(server), "text/plain; version=0.0.4; charset=utf-8"};
}

HttpResponse FileOfConsole(std::string_view path) {
  const std::string_view name = path == "/" ? "index.html" : path.substr(1);
  const auto file = std::ranges::find(ConsoleFiles(), name, &ConsoleFile::name);
  if (file == ConsoleFiles().end()) {
    return HttpLine(404, "no such path: try /, /metrics, /health, /ready or /safe-to-stop");
  }
  const std::string_view type = name.ends_with(".html")  ? "text/html; charset=utf-8"
                                : name.ends_with(".css") ? "text/css; charset=utf-8"
                                : name.ends_with(".svg") ? "image/svg+xml"
                                                         : "text/javascript; charset=utf-8";
  return {200, std::string(file->bytes), type, kConsolePolicy};
}

ConsoleRules RulesOfConsole(const Server& server) {
  const Options& options = server.options;
  ConsoleRules rules{options.http_hosts,
                     {options.announce_host},
                     server.users.AskForPassword(),
                     options.NeedsCertificates()};
  for (const std::string& host : options.bind) {
    if (host != "0.0.0.0" && host != "::") rules.own_hosts.push_back(host);
  }
  return rules;
}

HttpAnswer RelayCommands(const HttpRequest& request, Clients* clients) {
  std::array<int, 2> ends{};
  if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0, ends.data()) != 0) {
    return HttpLine(503, "this node has too many open files");
  }
  clients->ServeConsole(ends[0], request.peer, request.local, request.is_loopback);
  return HttpRelay{ends[1], kRespType};
}

}  // namespace

HttpAnswer RouteHttp(const HttpRequest& request, Server* server, Clients* clients,
                     StopRequest* stop, TroubleRequests* trouble) {
  if (!request.path.starts_with('/')) return HttpLine(400, "the target must be a path");
  const bool asks_member = request.path.starts_with(kTroublePath);
  const bool runs_commands = asks_member || request.path == "/commands";
  const bool reads = request.method == "GET" || request.method == "HEAD";
  if (reads && request.path == "/safe-to-stop" && request.Header("stopping") == "yes") {
    // It needs no password, yet it holds up other nodes. A foreign page cannot send the header.
    if (!request.is_loopback) return HttpLine(403, "`Stopping: yes` counts only from loopback");
    return OkUnless(stop->Ask(), "stop now");
  }
  // HAProxy's check asks for OPTIONS by default.
  if (reads || request.method == "OPTIONS") {
    if (auto response = OpenPath(request, *server)) return *std::move(response);
  }
  if (runs_commands ? request.method != "POST" : !reads) {
    HttpResponse refusal = HttpLine(405, "this path does not take that method");
    refusal.more_headers = runs_commands ? "Allow: POST\r\n" : "Allow: GET, HEAD\r\n";
    return refusal;
  }
  if (auto refusal = GuardConsole(request, RulesOfConsole(*server))) return *std::move(refusal);
  if (asks_member) {
    return AskMemberForTrouble(request.path.substr(kTroublePath.size()), request, server, trouble);
  }
  return runs_commands ? RelayCommands(request, clients) : FileOfConsole(request.path);
}

}  // namespace cartwheel
