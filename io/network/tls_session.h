// TlsSession: one side of a TLS connection. It turns bytes into bytes, and has no socket.
//
// Two nodes may prove themselves by their cluster's secret. HKDF-SHA256 of the secret gives a
// pre-shared key and its name. The handshake still exchanges keys, so a leaked secret does not open
// a recorded link.
#pragma once

#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "io/network/tls_contexts.h"

struct ssl_st;

namespace cartwheel {

class TlsSession {
 public:
  // The dialler may use any of the secrets.
  static std::unique_ptr<TlsSession> Accept(const TlsContext& context,
                                            std::vector<std::string> secrets = {});
  // Without a secret, the acceptor must show a certificate. `label` travels in the clear, as the
  // name of the server.
  static std::unique_ptr<TlsSession> Dial(const TlsContext& context, std::string secret,
                                          const std::string& label);
  // Whether a connection with these first bytes begins a TLS handshake.
  static bool Begins(std::string_view bytes) { return bytes.starts_with('\x16'); }

  TlsSession(const TlsSession&) = delete;
  TlsSession& operator=(const TlsSession&) = delete;
  ~TlsSession();

  // The peer's next bytes. They must stay valid until the next Feed.
  void Feed(std::string_view bytes) { input_ = bytes; }
  // Goes on with the handshake. Returns 0, or a libuv error.
  int Shake();
  bool HasInput() const;
  // Returns the number of plain bytes, 0 if the input is used up, UV_EOF or an error.
  int Read(std::span<char> room);
  bool Write(std::string_view bytes);
  // Tells the peer that no more bytes follow.
  void End();
  // The bytes for the peer. The caller removes those that it has sent.
  std::string* output() { return &output_; }

  bool established() const { return established_; }
  // Whether the peer has shown a certificate of our authority.
  bool HasCertifiedPeer() const;
  void set_name_field(NameField field) { name_field_ = field; }
  // The names in that field of such a certificate, with a line feed between two. A name with a
  // control character is left out.
  std::string PeerNames() const;
  // The secret that both sides have proven. It is empty if they use certificates.
  const std::string& secret() const { return secret_; }
  // Why the connection has failed, or an empty string.
  const std::string& failure() const { return failure_; }

 private:
  struct Callbacks;

  TlsSession(const TlsContext& context, std::vector<std::string> secrets);
  int Outcome(int result);
  std::string Cause() const;

  ssl_st* ssl_;
  std::string_view input_;
  std::string output_;
  std::vector<std::string> secrets_;
  std::string secret_;
  std::string key_name_;  // OpenSSL keeps a view of it
  bool has_foreign_key_ = false;
  bool established_ = false;
  NameField name_field_ = NameField::kNone;
  std::string failure_;
};

}  // namespace cartwheel
