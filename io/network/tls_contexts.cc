#include "io/network/tls_contexts.h"

#include <fmt/format.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>

#include <algorithm>
#include <cstring>
#include <ctime>
#include <filesystem>
#include <string_view>
#include <utility>

#include "base/check.h"
#include "base/text.h"

namespace cartwheel {
namespace {

constexpr std::pair<std::string_view, uint64_t> kTlsProtocols[] = {{"TLSv1", SSL_OP_NO_TLSv1},
                                                                   {"TLSv1.1", SSL_OP_NO_TLSv1_1},
                                                                   {"TLSv1.2", SSL_OP_NO_TLSv1_2},
                                                                   {"TLSv1.3", SSL_OP_NO_TLSv1_3}};

std::unexpected<Status> BadTlsOption(std::string_view name, std::string_view value,
                                     std::string_view why) {
  ERR_clear_error();
  return Error(ErrorCode::kInvalid,
               fmt::format("option '{}': bad value '{}': {}", name, value, why));
}

TlsContext NewContext() {
  TlsContext context(SSL_CTX_new(TLS_method()), SSL_CTX_free);
  CHECK(context != nullptr);
  SSL_CTX_set_options(context.get(),
                      SSL_OP_NO_SSLv3 | SSL_OP_NO_COMPRESSION | SSL_OP_NO_RENEGOTIATION);
  SSL_CTX_set_verify(context.get(), SSL_VERIFY_PEER | SSL_VERIFY_FAIL_IF_NO_PEER_CERT, nullptr);
  SSL_CTX_set_session_id_context(context.get(), kTlsContextName, sizeof(kTlsContextName));
  return context;
}

// A missing file has a reason of the system. All other reasons are about its contents.
std::string WhyUnreadable(std::string_view expected) {
  const bool is_system = ERR_SYSTEM_ERROR(ERR_peek_error());
  const std::string reason = TakeTlsError();
  return is_system ? reason : fmt::format("it holds no usable {}: {}", expected, reason);
}

std::string DateOf(const ASN1_TIME* time) {
  tm date{};
  ASN1_TIME_to_tm(time, &date);
  return fmt::format("{}-{:02}-{:02} {:02}:{:02} UTC", date.tm_year + 1900, date.tm_mon + 1,
                     date.tm_mday, date.tm_hour, date.tm_min);
}

// A certificate with its key. The names of their options begin with `prefix`.
struct TlsIdentity {
  std::string prefix;
  std::string cert_file;
  std::string key_file;
  std::string key_file_pass;
};

TlsIdentity IdentityOf(const TlsSettings& settings) {
  return {"tls-", settings.cert_file, settings.key_file, settings.key_file_pass};
}

TlsIdentity ClientIdentityOf(const TlsSettings& settings) {
  if (settings.client_cert_file.empty()) return IdentityOf(settings);
  return {"tls-client-", settings.client_cert_file, settings.client_key_file,
          settings.client_key_file_pass};
}

Result<void> LoadCertificate(const TlsIdentity& identity, SSL_CTX* context) {
  const auto bad = [&](std::string_view why) {
    return BadTlsOption(identity.prefix + "cert-file", identity.cert_file, why);
  };
  if (identity.cert_file.empty()) return bad("TLS needs a certificate");
  if (SSL_CTX_use_certificate_chain_file(context, identity.cert_file.c_str()) != 1) {
    return bad(WhyUnreadable("certificate in PEM"));
  }
  const X509* const certificate = SSL_CTX_get0_certificate(context);
  if (const ASN1_TIME* end = X509_get0_notAfter(certificate); X509_cmp_current_time(end) < 0) {
    return bad("the certificate expired on " + DateOf(end));
  }
  if (const ASN1_TIME* begin = X509_get0_notBefore(certificate); X509_cmp_current_time(begin) > 0) {
    return bad("the certificate is not valid before " + DateOf(begin));
  }
  return {};
}

Result<void> LoadKey(const TlsIdentity& identity, SSL_CTX* context) {
  const auto bad = [&](std::string_view why) {
    return BadTlsOption(identity.prefix + "key-file", identity.key_file, why);
  };
  if (identity.key_file.empty()) return bad("TLS needs the key of the certificate");
  const std::unique_ptr<BIO, int (*)(BIO*)> file(BIO_new_file(identity.key_file.c_str(), "r"),
                                                 BIO_free);
  if (file == nullptr) return bad(TakeTlsError());
  // Without this callback, OpenSSL would ask at the terminal.
  struct Password {
    std::string_view text;
    bool is_asked = false;
  } password{identity.key_file_pass};
  const auto give = [](char* room, int size, int, void* data) {
    auto* const asked = static_cast<Password*>(data);
    asked->is_asked = true;
    return static_cast<int>(asked->text.copy(room, static_cast<size_t>(size)));
  };
  const std::unique_ptr<EVP_PKEY, void (*)(EVP_PKEY*)> key(
      PEM_read_bio_PrivateKey(file.get(), nullptr, give, &password), EVP_PKEY_free);
  if (key == nullptr && password.is_asked) {
    const std::string option = identity.prefix + "key-file-pass";
    return bad(password.text.empty() ? "the key is encrypted, and there is no " + option
                                     : option + " does not open the key");
  }
  if (key == nullptr) return bad(WhyUnreadable("private key in PEM"));
  if (X509_check_private_key(SSL_CTX_get0_certificate(context), key.get()) != 1) {
    return bad(fmt::format("it is not the key of the certificate in '{}'", identity.cert_file));
  }
  if (SSL_CTX_use_PrivateKey(context, key.get()) != 1) return bad(TakeTlsError());
  return {};
}

// `need` says why there must be an authority. It is empty if there need not be one.
Result<void> LoadAuthorities(const TlsSettings& settings, std::string_view need, SSL_CTX* context) {
  const std::string& file = settings.ca_cert_file;
  const std::string& directory = settings.ca_cert_dir;
  if (file.empty() && directory.empty() && !need.empty()) {
    return BadTlsOption("tls-ca-cert-file", "",
                        fmt::format("{} needs it, or tls-ca-cert-dir", need));
  }
  if (!file.empty() && SSL_CTX_load_verify_file(context, file.c_str()) != 1) {
    return BadTlsOption("tls-ca-cert-file", file, WhyUnreadable("certificate in PEM"));
  }
  if (directory.empty()) return {};
  std::error_code error;
  const std::filesystem::directory_iterator readable(directory, error);
  if (error) return BadTlsOption("tls-ca-cert-dir", directory, error.message());
  CHECK(SSL_CTX_load_verify_dir(context, directory.c_str()) == 1);
  return {};
}

Result<void> LoadDhGroup(const std::string& path, SSL_CTX* context) {
  SSL_CTX_set_dh_auto(context, path.empty() ? 1 : 0);
  if (path.empty()) return {};
  const std::unique_ptr<BIO, int (*)(BIO*)> file(BIO_new_file(path.c_str(), "r"), BIO_free);
  EVP_PKEY* const group = file != nullptr ? PEM_read_bio_Parameters(file.get(), nullptr) : nullptr;
  if (group != nullptr && SSL_CTX_set0_tmp_dh_pkey(context, group) == 1) return {};
  EVP_PKEY_free(group);
  return BadTlsOption("tls-dh-params-file", path, WhyUnreadable("DH parameters in PEM"));
}

Result<TlsContext> ContextWithFiles(const TlsSettings& settings, const TlsIdentity& identity,
                                    std::string_view need) {
  TlsContext context = NewContext();
  return LoadCertificate(identity, context.get())
      .and_then([&] { return LoadKey(identity, context.get()); })
      .and_then([&] { return LoadAuthorities(settings, need, context.get()); })
      .transform([&] { return context; });
}

Result<TlsContext> WithCiphers(const TlsSettings& settings, TlsContext context) {
  uint64_t off = 0;
  for (const auto& [name, option] : kTlsProtocols) off |= option;
  const std::string protocols = settings.protocols.empty() ? "TLSv1.2 TLSv1.3" : settings.protocols;
  for (const std::string_view word : SplitAt(protocols, " ")) {
    const auto* const known = std::ranges::find_if(kTlsProtocols, [word](const auto& protocol) {
      return EqualsIgnoreCase(protocol.first, word);
    });
    if (known == std::end(kTlsProtocols)) {
      return BadTlsOption("tls-protocols", protocols,
                          "use TLSv1, TLSv1.1, TLSv1.2 and TLSv1.3, separated by blanks");
    }
    off &= ~known->second;
  }
  SSL_CTX_set_options(context.get(), off);
  if (settings.prefer_server_ciphers) {
    SSL_CTX_set_options(context.get(), SSL_OP_CIPHER_SERVER_PREFERENCE);
  }
  const std::string& ciphers = settings.ciphers;
  if (!ciphers.empty() && SSL_CTX_set_cipher_list(context.get(), ciphers.c_str()) != 1) {
    return BadTlsOption("tls-ciphers", ciphers, TakeTlsError());
  }
  const std::string& suites = settings.ciphersuites;
  if (!suites.empty() && SSL_CTX_set_ciphersuites(context.get(), suites.c_str()) != 1) {
    return BadTlsOption("tls-ciphersuites", suites, TakeTlsError());
  }
  return context;
}

// Without tickets, only a pre-shared key counts as a resumed session.
TlsContext ForTheBus(TlsContext context) {
  SSL_CTX* const raw = context.get();
  CHECK(SSL_CTX_set_min_proto_version(raw, TLS1_3_VERSION) == 1 &&
        SSL_CTX_set_ciphersuites(raw, "TLS_AES_128_GCM_SHA256") == 1 &&
        SSL_CTX_set_num_tickets(raw, 0) == 1 &&
        SSL_CTX_set_purpose(raw, X509_PURPOSE_SSL_SERVER) == 1);
  SSL_CTX_set_options(raw, SSL_OP_NO_TICKET);
  SSL_CTX_set_session_cache_mode(raw, SSL_SESS_CACHE_OFF);
  return context;
}

}  // namespace

Result<TlsContext> ContextForClients(const TlsSettings& settings) {
  const ClientCertificates wanted = settings.auth_clients;
  const std::string_view need = wanted == ClientCertificates::kNo ? "" : "tls-auth-clients";
  return ContextWithFiles(settings, IdentityOf(settings), need)
      .and_then([&](const TlsContext& context) {
        SSL_CTX* const raw = context.get();
        if (wanted == ClientCertificates::kNo) SSL_CTX_set_verify(raw, SSL_VERIFY_NONE, nullptr);
        if (wanted == ClientCertificates::kOptional)
          SSL_CTX_set_verify(raw, SSL_VERIFY_PEER, nullptr);
        SSL_CTX_set_session_cache_mode(raw, SSL_SESS_CACHE_OFF);  // tickets take no memory here
        SSL_CTX_set_mode(raw, SSL_MODE_RELEASE_BUFFERS);
        return LoadDhGroup(settings.dh_params_file, raw).and_then([&] {
          return WithCiphers(settings, context);
        });
      });
}

Result<TlsContext> ContextForServers(const TlsSettings& settings) {
  return ContextWithFiles(settings, ClientIdentityOf(settings), "tls-cluster")
      .and_then([&](const TlsContext& context) { return WithCiphers(settings, context); });
}

Result<TlsContext> ContextForTool(const TlsSettings& settings, const std::string& host) {
  TlsContext context = NewContext();
  if (settings.ca_cert_file.empty()) {
    SSL_CTX_set_default_verify_paths(context.get());
    X509_VERIFY_PARAM* const check = SSL_CTX_get0_param(context.get());
    CHECK(X509_VERIFY_PARAM_set1_ip_asc(check, host.c_str()) == 1 ||
          X509_VERIFY_PARAM_set1_host(check, host.c_str(), 0) == 1);
  }
  Result<void> loaded = LoadAuthorities(settings, "", context.get());
  if (loaded && !settings.cert_file.empty())
    loaded = LoadCertificate(IdentityOf(settings), context.get());
  if (loaded && !settings.cert_file.empty()) loaded = LoadKey(IdentityOf(settings), context.get());
  return loaded.transform([&] { return context; });
}

Result<TlsContext> ContextForPeers(const TlsSettings& settings) {
  return ContextWithFiles(settings, IdentityOf(settings), "tls-cluster").transform(ForTheBus);
}

TlsContext ContextForSecrets() { return ForTheBus(NewContext()); }

std::string TakeTlsError() {
  const auto error = ERR_get_error();
  ERR_clear_error();
  const char* const reason = ERR_SYSTEM_ERROR(error) ? std::strerror(ERR_GET_REASON(error))
                                                     : ERR_reason_error_string(error);
  return reason != nullptr ? reason : "unknown error";
}

}  // namespace cartwheel
