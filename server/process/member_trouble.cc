#include "server/process/member_trouble.h"

#include <absl/strings/escaping.h>

#include <optional>
#include <string>
#include <utility>

#include "base/hash.h"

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

}  // namespace

HttpAnswer AskMemberForTrouble(std::string_view id, const HttpRequest& request, Server* server,
                               TroubleRequests* trouble) {
  const std::optional<BrowserLogin> login = LoginOfBrowser(request);
  if (!login) return HttpLine(400, "The header Login needs USER:PASSWORD, each in Base64.");
  if (!server->node->cluster().ready() || !server->users.are_settled()) {
    return HttpLine(503, "The console's node is not ready.");
  }
  if (auto refusal = RefuseLogin(*login, request.peer, server)) return *std::move(refusal);
  const Member* const member = server->node->cluster().whole_state().Find(ParseNodeId(id));
  if (member == nullptr) return HttpLine(404, "It is no member of the ring.");
  return trouble->Ask(member->id, login->user, request.peer, request.query == "load");
}

}  // namespace cartwheel
