// TlsContexts: the certificates, keys and rules from which TLS sessions begin. A session keeps its
// context alive, so new contexts do not affect open connections.
#pragma once

#include <cstdint>
#include <memory>
#include <string>

#include "base/status.h"
#include "io/network/certificate_end.h"

struct ssl_ctx_st;

namespace cartwheel {

using TlsContext = std::shared_ptr<ssl_ctx_st>;

// A context that verifies its peers resumes only sessions that have its name.
inline constexpr unsigned char kTlsContextName[] = "cartwheel";

enum class ClientCertificates : uint8_t { kNo, kYes, kOptional };
// The field of a certificate that names a user: the subject's CN, or the alternative names' URIs.
enum class NameField : uint8_t { kNone, kCommonName, kUri };

// The options tls-*, with Redis's meanings.
struct TlsSettings {
  std::string cert_file;
  std::string key_file;
  std::string key_file_pass;
  std::string client_cert_file;  // empty: cert_file, with its key
  std::string client_key_file;
  std::string client_key_file_pass;
  std::string dh_params_file;
  std::string ca_cert_file;
  std::string ca_cert_dir;
  ClientCertificates auth_clients = ClientCertificates::kYes;
  NameField auth_clients_user = NameField::kNone;
  std::string protocols;  // empty: TLSv1.2 and TLSv1.3
  std::string ciphers;
  std::string ciphersuites;
  bool prefer_server_ciphers = false;
};

// These read the files. An error names the option, the file and the reason.
// Accepts clients.
Result<TlsContext> ContextForClients(const TlsSettings& settings);
// Dials other servers, as their client.
Result<TlsContext> ContextForServers(const TlsSettings& settings);
// Dials a server for cartwheelctl, which needs no certificate of its own. Without an authority in
// the settings, it trusts those of the system, but only for a certificate of `host`.
Result<TlsContext> ContextForTool(const TlsSettings& settings, const std::string& host);
// Dials and accepts nodes. Each must show a certificate for a server, so a client's does not count.
Result<TlsContext> ContextForPeers(const TlsSettings& settings);
// Dials and accepts nodes, and trusts no certificate.
TlsContext ContextForSecrets();

// Those that the options ask for. The others are null.
struct TlsContexts {
  TlsContext clients;
  TlsContext servers;
  TlsContext peers;
  TlsContext secrets;
  TlsContext browsers;  // for the HTTP port

  // The CertificateWatch sets these.
  CertificateEnd end_for_clients;
  CertificateEnd first_end;  // of all contexts
};

// The reason of OpenSSL's last failure on this thread.
std::string TakeTlsError();

}  // namespace cartwheel
