// CertificateWatch: keeps the server's TLS contexts current. It loads the files of the tls- options
// when they have changed, and notes when the certificates expire. The loop's thread only.
#pragma once

#include <cstdint>
#include <string>

#include "base/status.h"
#include "io/network/tls_contexts.h"
#include "server/execution/server.h"

namespace cartwheel {

class CertificateWatch {
 public:
  // The server outlives this.
  explicit CertificateWatch(Server* server) : server_(*server) {}

  // Loads the files now. After an error, the old contexts stay.
  Result<void> Read();
  void Use(TlsContexts contexts);
  // Call this a few times a second, once the server has its node.
  void Look();

 private:
  void LoadIfRenewed();
  void FindEnds();
  void TellOfEnd();

  Server& server_;
  std::string loaded_;   // the stamp of the files that are in use
  std::string seen_;     // at the last look
  std::string refused_;  // the log has said why
  int64_t looked_us_ = 0;
  int64_t refused_us_ = 0;
  uint64_t logged_end_s_ = 0;
};

}  // namespace cartwheel
