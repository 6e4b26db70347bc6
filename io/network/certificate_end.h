// CertificateEnd: the time from which peers refuse a context's certificates. Any thread.
#pragma once

#include <cstdint>
#include <string>

struct ssl_ctx_st;

namespace cartwheel {

struct CertificateEnd {
  uint64_t at_s = 0;  // since 1970; 0 if there is no certificate
  std::string what;   // for people, such as "the authority's certificate"

  bool HasPassed(int64_t wall_ms) const {
    return at_s != 0 && wall_ms / 1000 >= static_cast<int64_t>(at_s);
  }
  // "the authority's certificate expired on ..."
  std::string Complaint() const;
};

// The earlier of the two.
CertificateEnd FirstOf(const CertificateEnd& one, const CertificateEnd& other);

// The first end among the context's certificate, its chain, and the authority to which that leads.
// `context` may be null.
CertificateEnd EndOfCertificates(ssl_ctx_st* context);

// An authority with several certificates ends with the last of them.
struct AuthorityEnds {
  CertificateEnd next;  // the first that is still to come
  CertificateEnd last;  // from then on, no peer is accepted
};
// Of the authorities by which the context judges its peers. `directory` is its tls-ca-cert-dir.
// Empty if the context is null, or asks for no certificate.
AuthorityEnds EndsOfAuthorities(ssl_ctx_st* context, const std::string& directory, int64_t wall_ms);

// Whether the context's own authorities accept its certificate now. `context` may be null.
bool TrustsItself(ssl_ctx_st* context);
// Whether a client that dials the host, a name or an IP address, finds it in the certificate.
bool CertificateNames(ssl_ctx_st* context, const std::string& host);

}  // namespace cartwheel
