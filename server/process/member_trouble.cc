#include "server/process/member_trouble.h"

#include <absl/strings/escaping.h>
#include <fmt/format.h>

#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/hash.h"
#include "io/network/hosts.h"
#include "protocol/reply_writer.h"
#include "server/http/console_guard.h"

namespace cartwheel {
namespace {

struct BrowserLogin {
  std::string user;
  std::string password;
};

std::optional<BrowserLogin> LoginOfBrowser(const HttpRequest& request) {
  const std::string header(request.Header("login"));
  const size_t colon = header.find(':');
  BrowserLogin login;
  if (colon == std::string::npos || !absl::Base64Unescape(header.substr(0, colon), &login.user) ||
      !absl::Base64Unescape(header.substr(colon + 1), &login.password)) {
    return std::nullopt;
  }
  return login;
}

// The member trusts this check. Wrong passwords count against the browser's address.
std::optional<HttpResponse> RefuseLogin(const BrowserLogin& login, std::string_view browser,
                                        Server* server) {
  const std::string hash = HashOfPassword(login.password);
  const uint64_t guess = Hash64(hash, Hash64(login.user));
  if (server->passwords.WaitUs(browser, guess, server->now.mono_us) > 0) {
    return HttpLine(429, "Too many wrong passwords came from this address. Try again later.");
  }
  const auto user = server->users.Find(login.user);
  if (user != nullptr && user->Accepts(hash)) return std::nullopt;
  ++server->counters.wrong_passwords;
  server->passwords.NoteWrong(browser, guess, server->now.mono_us);
  return HttpLine(403, "The user or the password is wrong.");
}

std::string TroubleCommands(const BrowserLogin& login, bool wants_load) {
  using Words = std::vector<std::string_view>;
  std::string bytes;
  for (const Words& words : {Words{"HELLO", "3", "AUTH", login.user, login.password},
                             Words{"SLOWLOG", "GET", "128"}, Words{"CLIENT", "LIST"}}) {
    WriteCommand(words, &bytes);
  }
  if (wants_load) {
    WriteCommand(Words{"INFO", "stats", "commandstats"}, &bytes);
    WriteCommand(Words{"HOTKEYS", "GET"}, &bytes);
    WriteCommand(
        Words{"HOTKEYS", "START", "METRICS", "2", "CPU", "NET", "COUNT",
              std::to_string(kConsoleHotKeys), "DURATION", std::to_string(kConsoleTrackingS)},
        &bytes);
  }
  WriteCommand(Words{"QUIT"}, &bytes);
  return bytes;
}

// Chooses the port. A password that came by TLS never crosses the network in plain text.
Result<HttpDial> DialOfMember(const Member& member, const std::string& ip, const Server& server) {
  const Options& options = server.options;
  const uint16_t tls_port = options.tls_port != 0 ? server.TlsPortOf(member.id) : 0;
  if (tls_port != 0) {
    const Result<TlsContext> tls = ContextForServers(options.tls);
    if (tls) return HttpDial{ip, tls_port, *tls, {}};
    return Error(ErrorCode::kInvalid,
                 "The console's node cannot verify it: check tls-ca-cert-file and tls-cert-file, "
                 "or raise the ring to level 3 with DYN.UPGRADE.");
  }
  if (options.http_tls && !IsLoopback(ip)) {
    return Error(ErrorCode::kInvalid,
                 "The password would travel in plain text: give both nodes a tls-port.");
  }
  return HttpDial{ip, member.port, nullptr, {}};
}

}  // namespace

HttpAnswer AskMemberForTrouble(std::string_view id, const HttpRequest& request, Server* server,
                               Resolver* resolver, TroubleRequests* trouble) {
  const std::optional<BrowserLogin> login = LoginOfBrowser(request);
  if (!login) return HttpLine(400, "The header Login needs USER:PASSWORD, each in Base64.");
  if (!server->node->ready() || !server->users.are_settled()) {
    return HttpLine(503, "The console's node is not ready.");
  }
  if (auto refusal = RefuseLogin(*login, request.peer, server)) return *std::move(refusal);
  const Member* const member = server->node->whole_state().Find(ParseNodeId(id));
  if (member == nullptr) return HttpLine(404, "It is no member of the ring.");
  const bool wants_load = request.query == "load";
  if (server->node->state().Has(Feature::kTroubleByBus)) {
    return trouble->Ask(member->id, login->user, request.peer, wants_load);
  }
  const std::vector<std::string> ips = IsNumericHost(member->host)
                                           ? std::vector{member->host}
                                           : resolver->Find(member->host, server->now.mono_us);
  if (ips.empty()) return HttpLine(502, "Its name has no address yet. Try again.");
  Result<HttpDial> dial = DialOfMember(*member, ips.front(), *server);
  if (!dial) return HttpLine(502, dial.error().message);
  dial->bytes = TroubleCommands(*login, wants_load);
  return HttpRelay{-1, kRespType, *std::move(dial)};
}

}  // namespace cartwheel
