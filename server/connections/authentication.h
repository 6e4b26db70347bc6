// Authentication: checks the password of AUTH and HELLO. It answers a right one at once, and a
// wrong one late. After many guesses from an address, the check itself waits
// (server/users/password_guard.h). The connection begins no other command meanwhile.
#pragma once

#include <string>

#include "server/execution/command.h"

namespace cartwheel {

// The state of a call that checks a password. A command may derive its own state from it.
struct PasswordCheck : CallState {
  Joined then = nullptr;  // runs once the session is authenticated

  // Filled in by CheckPassword.
  std::string user;
  std::string hash;      // of the password
  int64_t until_us = 0;  // the deadline for the check
};

// After a TLS handshake: logs the client in as the user that its certificate names. Without such a
// user, the client stays as it is. `names` are those of TlsSession::PeerNames.
void CheckCertificate(Server* server, Session* session, std::string_view names);

// Runs the call's PasswordCheck. If the password is wrong, replies with an error.
void CheckPassword(Call& call, std::string_view user, std::string_view password);

}  // namespace cartwheel
