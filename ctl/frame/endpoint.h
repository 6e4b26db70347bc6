// Endpoint: a server's address, and all that a connection needs to be let in. Any thread.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "base/status.h"
#include "io/network/tls_contexts.h"

namespace cartwheel::ctl {

// The variables of the environment that may hold a password.
inline constexpr char kRingPassword[] = "REDISCLI_AUTH";
inline constexpr char kSourcePassword[] = "CARTWHEEL_SOURCE_AUTH";
inline constexpr char kTargetPassword[] = "CARTWHEEL_TARGET_AUTH";
inline constexpr char kSentinelPassword[] = "CARTWHEEL_SENTINEL_AUTH";

// The files that --cacert, --cert and --key name. Each may be empty.
struct TlsFiles {
  std::string cacert;
  std::string cert;
  std::string key;
};

// The system's authorities must vouch for the host that is dialled, so each host has its context.
class TlsDialler {
 public:
  explicit TlsDialler(TlsFiles files) : files_(std::move(files)) {}

  Result<TlsContext> ContextFor(const std::string& host);

 private:
  const TlsFiles files_;
  std::mutex mutex_;
  std::map<std::string, TlsContext> contexts_;
};

struct Endpoint {
  std::string host = "127.0.0.1";
  uint16_t port = 6379;
  std::string user;  // empty: the default user
  std::optional<std::string> password;
  std::shared_ptr<TlsDialler> tls;                     // null: plain text
  std::string_view password_variable = kRingPassword;  // for the error that asks for a password
  bool is_of_ring = false;                             // false for the source of an import
  // For a node that the user has named (ctl/frame/level.h). Its fellow members need no check, so At
  // drops this.
  bool checks_level = false;

  // host:port. It never holds the password.
  std::string Name() const;
  // Another node of the same ring or cluster.
  Endpoint At(std::string other_host, uint16_t other_port) const;
};

// redis://[[user:]password@]host[:port][/db], or rediss:// for TLS. valkey:// and valkeys:// mean
// the same. The user and the password may hold %XX.
struct Url {
  Endpoint endpoint;  // without its TLS
  bool wants_tls = false;
  std::optional<uint32_t> db;
};

bool IsUrl(std::string_view text);
// An error never repeats the text, which may hold a password.
Result<Url> ParseUrl(std::string_view text);

// Lets the endpoint use TLS. It fails if a file is of no use.
Result<Endpoint> WithTls(Endpoint endpoint, const TlsFiles& files);

}  // namespace cartwheel::ctl
