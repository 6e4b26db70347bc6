#include "io/network/tls_session.h"

#include <openssl/err.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>
#include <uv.h>

#include <algorithm>
#include <climits>
#include <utility>

#include "base/check.h"
#include "base/hash.h"

namespace cartwheel {
namespace {

const unsigned char* Unsigned(const std::string& bytes) {
  return reinterpret_cast<const unsigned char*>(bytes.data());
}

std::string KeyNameOf(std::string_view secret) { return HkdfSha256(secret, "cartwheel bus name"); }

// OpenSSL takes a pre-shared key as a session to resume.
SSL_SESSION* SharedKeyOf(SSL* ssl, std::string_view secret) {
  constexpr unsigned char kAes128GcmSha256[] = {0x13, 0x01};
  const std::string key = HkdfSha256(secret, "cartwheel bus key");
  SSL_SESSION* const session = SSL_SESSION_new();
  CHECK(session != nullptr &&
        SSL_SESSION_set1_master_key(session, Unsigned(key), key.size()) == 1 &&
        SSL_SESSION_set_cipher(session, SSL_CIPHER_find(ssl, kAes128GcmSha256)) == 1 &&
        SSL_SESSION_set1_id_context(session, kTlsContextName, sizeof(kTlsContextName)) == 1 &&
        SSL_SESSION_set_protocol_version(session, TLS1_3_VERSION) == 1);
  return session;
}

// A NUL or a line feed could make one name pass for another.
void AppendPeerName(const ASN1_STRING* text, std::string* names) {
  unsigned char* bytes = nullptr;
  const int size = ASN1_STRING_to_UTF8(&bytes, text);
  if (size > 0 && std::none_of(bytes, bytes + size, [](unsigned char c) { return c < ' '; })) {
    names->append(names->empty() ? "" : "\n").append(bytes, bytes + size);
  }
  OPENSSL_free(bytes);
}

}  // namespace

struct TlsSession::Callbacks {
  static TlsSession* Of(BIO* bio) { return static_cast<TlsSession*>(BIO_get_data(bio)); }

  static int Read(BIO* bio, char* room, size_t size, size_t* count) {
    std::string_view& input = Of(bio)->input_;
    *count = input.copy(room, size);
    input.remove_prefix(*count);
    BIO_clear_retry_flags(bio);
    if (*count == 0) BIO_set_retry_read(bio);
    return *count > 0 ? 1 : 0;
  }
  static int Write(BIO* bio, const char* bytes, size_t size, size_t* count) {
    Of(bio)->output_.append(bytes, size);
    *count = size;
    return 1;
  }
  static int64_t Control(BIO* /*bio*/, int command, int64_t /*number*/, void* /*pointer*/) {
    return command == BIO_CTRL_FLUSH ? 1 : 0;
  }
  static const BIO_METHOD* Method() {
    static const BIO_METHOD* const kMethod = [] {
      BIO_METHOD* const method = BIO_meth_new(BIO_TYPE_SOURCE_SINK, "stream");
      CHECK(method != nullptr);
      BIO_meth_set_read_ex(method, Read);
      BIO_meth_set_write_ex(method, Write);
      BIO_meth_set_ctrl(method, Control);
      return method;
    }();
    return kMethod;
  }

  static int OfferKey(SSL* ssl, const EVP_MD* /*digest*/, const unsigned char** name, size_t* size,
                      SSL_SESSION** key) {
    TlsSession* const self = Of(SSL_get_rbio(ssl));
    self->key_name_ = KeyNameOf(self->secret_);
    *name = Unsigned(self->key_name_);
    *size = self->key_name_.size();
    *key = SharedKeyOf(ssl, self->secret_);
    return 1;
  }
  static int FindKey(SSL* ssl, const unsigned char* name, size_t size, SSL_SESSION** key) {
    TlsSession* const self = Of(SSL_get_rbio(ssl));
    const std::string_view wanted(reinterpret_cast<const char*>(name), size);
    const auto found = std::ranges::find(self->secrets_, wanted, KeyNameOf);
    self->has_foreign_key_ = found == self->secrets_.end();
    self->secret_ = self->has_foreign_key_ ? "" : *found;
    *key = self->has_foreign_key_ ? nullptr : SharedKeyOf(ssl, *found);
    return 1;
  }
};

TlsSession::TlsSession(const TlsContext& context, std::vector<std::string> secrets)
    : ssl_(SSL_new(context.get())), secrets_(std::move(secrets)) {
  BIO* const bio = BIO_new(Callbacks::Method());
  CHECK(ssl_ != nullptr && bio != nullptr);
  BIO_set_data(bio, this);
  BIO_set_init(bio, 1);
  SSL_set_bio(ssl_, bio, bio);
}

TlsSession::~TlsSession() { SSL_free(ssl_); }

std::unique_ptr<TlsSession> TlsSession::Accept(const TlsContext& context,
                                               std::vector<std::string> secrets) {
  std::unique_ptr<TlsSession> session(new TlsSession(context, std::move(secrets)));
  if (!session->secrets_.empty()) {
    SSL_set_psk_find_session_callback(session->ssl_, Callbacks::FindKey);
  }
  SSL_set_accept_state(session->ssl_);
  return session;
}

std::unique_ptr<TlsSession> TlsSession::Dial(const TlsContext& context, std::string secret,
                                             const std::string& label) {
  std::unique_ptr<TlsSession> session(new TlsSession(context, {}));
  if (!secret.empty()) SSL_set_psk_use_session_callback(session->ssl_, Callbacks::OfferKey);
  session->secret_ = std::move(secret);
  if (!label.empty()) SSL_set_tlsext_host_name(session->ssl_, label.c_str());
  SSL_set_connect_state(session->ssl_);
  return session;
}

int TlsSession::Shake() {
  ERR_clear_error();
  const int result = SSL_do_handshake(ssl_);
  if (result != 1) return Outcome(result);
  established_ = true;
  if (SSL_session_reused(ssl_) == 0) secret_.clear();
  return 0;
}

bool TlsSession::HasCertifiedPeer() const {
  return SSL_get0_peer_certificate(ssl_) != nullptr && SSL_get_verify_result(ssl_) == X509_V_OK;
}

std::string TlsSession::PeerNames() const {
  std::string names;
  if (name_field_ == NameField::kNone || !HasCertifiedPeer()) return names;
  const X509* const certificate = SSL_get0_peer_certificate(ssl_);
  if (name_field_ == NameField::kCommonName) {
    const X509_NAME* const subject = X509_get_subject_name(certificate);
    const int index = X509_NAME_get_index_by_NID(subject, NID_commonName, -1);
    if (index < 0) return names;
    AppendPeerName(X509_NAME_ENTRY_get_data(X509_NAME_get_entry(subject, index)), &names);
    return names;
  }
  auto* const others = static_cast<GENERAL_NAMES*>(
      X509_get_ext_d2i(certificate, NID_subject_alt_name, nullptr, nullptr));
  for (int index = 0; index < sk_GENERAL_NAME_num(others); ++index) {
    const GENERAL_NAME* const other = sk_GENERAL_NAME_value(others, index);
    if (other->type == GEN_URI) AppendPeerName(other->d.uniformResourceIdentifier, &names);
  }
  GENERAL_NAMES_free(others);
  return names;
}

bool TlsSession::HasInput() const {
  return established_ && (!input_.empty() || SSL_pending(ssl_) > 0);
}

int TlsSession::Read(std::span<char> room) {
  const int count =
      SSL_read(ssl_, room.data(), static_cast<int>(std::min<size_t>(room.size(), INT_MAX)));
  return count > 0 ? count : Outcome(count);
}

bool TlsSession::Write(std::string_view bytes) {
  if (!established_ || !failure_.empty()) return false;
  if (bytes.empty()) return true;
  const int count = SSL_write(ssl_, bytes.data(), static_cast<int>(bytes.size()));
  if (count <= 0) Outcome(count);
  return count > 0;
}

void TlsSession::End() {
  if (established_ && failure_.empty() && SSL_shutdown(ssl_) < 0) ERR_clear_error();
}

int TlsSession::Outcome(int result) {
  const int kind = SSL_get_error(ssl_, result);
  if (kind == SSL_ERROR_WANT_READ) return 0;
  if (kind == SSL_ERROR_ZERO_RETURN) return UV_EOF;
  if (failure_.empty()) failure_ = Cause();
  ERR_clear_error();
  return UV_EPROTO;
}

std::string TlsSession::Cause() const {
  const int reason = ERR_GET_REASON(ERR_peek_error());
  const bool is_unshared =
      reason == SSL_R_SSLV3_ALERT_HANDSHAKE_FAILURE || reason == SSL_R_CERTIFICATE_VERIFY_FAILED;
  if (!established_ && (has_foreign_key_ || (!secret_.empty() && is_unshared))) {
    return "its cluster-secret is another one or none";
  }
  if (reason == SSL_R_CERTIFICATE_VERIFY_FAILED) {
    return std::string("its certificate is refused (tls-ca-cert-file): ") +
           X509_verify_cert_error_string(SSL_get_verify_result(ssl_));
  }
  if (reason == SSL_R_PEER_DID_NOT_RETURN_A_CERTIFICATE) {
    return "it shows no certificate (tls-auth-clients)";
  }
  if (!established_ && (reason == SSL_R_WRONG_VERSION_NUMBER || reason == SSL_R_HTTP_REQUEST)) {
    return "it speaks plain text, and this connection is for TLS";
  }
  return "TLS: " + TakeTlsError();
}

}  // namespace cartwheel
