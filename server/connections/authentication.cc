#include "server/connections/authentication.h"

#include <utility>

#include "base/hash.h"
#include "server/users/acl_denials.h"

namespace cartwheel {
namespace {

// A client that is kept waiting for longer than this gets an error instead.
constexpr int64_t kLongestWaitUs = 2'000'000;

void ReplyWrong(Call& call) {
  call.Error("WRONGPASS invalid username-password pair or user is disabled.");
}

void ComparePassword(Call& call) {
  Server& server = call.server();
  const PasswordCheck& check = call.StateAs<PasswordCheck>();
  Session& session = call.session();
  const int64_t now_us = call.now().mono_us;
  // One password for many users makes many guesses.
  const uint64_t guess = Hash64(check.hash, Hash64(check.user));

  const bool is_guarded = !server.users.AreOpen();
  const int64_t wait_us = is_guarded ? server.passwords.WaitUs(session.address, guess, now_us) : 0;
  if (wait_us > 0 && now_us < check.until_us) return call.Later(wait_us, ComparePassword);
  if (wait_us > 0) {
    ++server.counters.passwords_not_read;
    return call.Error("ERR too many wrong passwords came from this address, try again later");
  }
  if (auto user = server.users.Find(check.user); user != nullptr && user->Accepts(check.hash)) {
    session.user = std::move(user);
    session.authenticated = true;
    session.unconfirmed_names.clear();
    if (!server.users.are_settled()) session.unconfirmed_password = check.hash;
    return check.then(call);
  }
  server.denials.LogWrongPassword(session, check.user);
  if (!is_guarded) return ReplyWrong(call);
  ++server.counters.wrong_passwords;
  call.Later(server.passwords.NoteWrong(session.address, guess, now_us), ReplyWrong);
}

}  // namespace

void CheckCertificate(Server* server, Session* session, std::string_view names) {
  if (names.empty() || server->users.LogInByCertificate(session, names)) return;
  server->denials.LogUnknownCertificate(*session, names.substr(names.rfind('\n') + 1));
}

void CheckPassword(Call& call, std::string_view user, std::string_view password) {
  PasswordCheck& check = call.StateAs<PasswordCheck>();
  check.user = user;
  check.hash = HashOfPassword(password);
  check.until_us = call.now().mono_us + kLongestWaitUs;
  ComparePassword(call);
}

}  // namespace cartwheel
