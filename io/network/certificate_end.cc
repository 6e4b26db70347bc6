#include "io/network/certificate_end.h"

#include <fmt/chrono.h>
#include <fmt/format.h>
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>

#include <algorithm>
#include <ctime>
#include <filesystem>
#include <map>
#include <memory>

#include "base/check.h"

namespace cartwheel {
namespace {

using Verification = std::unique_ptr<X509_STORE_CTX, void (*)(X509_STORE_CTX*)>;

constexpr char kAuthorityCertificate[] = "the authority's certificate";

uint64_t LastSecondOf(const X509* certificate) {
  std::tm end{};
  ASN1_TIME_to_tm(X509_get0_notAfter(certificate), &end);
  return static_cast<uint64_t>(std::max<time_t>(timegm(&end), 1));
}

Verification VerificationOf(SSL_CTX* context) {
  STACK_OF(X509)* chain = nullptr;
  SSL_CTX_get0_chain_certs(context, &chain);
  Verification verification(X509_STORE_CTX_new(), X509_STORE_CTX_free);
  CHECK(verification != nullptr &&
        X509_STORE_CTX_init(verification.get(), SSL_CTX_get_cert_store(context),
                            SSL_CTX_get0_certificate(context), chain) == 1);
  return verification;
}

// Keeps the latest end for each hash of a subject.
void NoteAuthorities(X509_STORE* store, std::map<uint64_t, uint64_t>* ends) {
  const auto* const objects = X509_STORE_get0_objects(store);
  for (int index = 0; index < sk_X509_OBJECT_num(objects); ++index) {
    X509* const authority = X509_OBJECT_get0_X509(sk_X509_OBJECT_value(objects, index));
    if (authority == nullptr) continue;
    uint64_t& end = (*ends)[X509_subject_name_hash(authority)];
    end = std::max(end, LastSecondOf(authority));
  }
}

// A context reads these only when it needs one. It looks for names such as 1a2b3c4d.0.
void NoteAuthoritiesIn(const std::string& directory, std::map<uint64_t, uint64_t>* ends) {
  const std::unique_ptr<X509_STORE, void (*)(X509_STORE*)> store(X509_STORE_new(), X509_STORE_free);
  CHECK(store != nullptr);
  std::error_code error;
  for (std::filesystem::directory_iterator entry(directory, error), end; !error && entry != end;
       entry.increment(error)) {
    const std::string name = entry->path().filename();
    if (name.find('.') == 8 && name.find_first_not_of("0123456789abcdef.") == std::string::npos) {
      X509_STORE_load_file(store.get(), entry->path().c_str());
    }
  }
  ERR_clear_error();
  NoteAuthorities(store.get(), ends);
}

}  // namespace

std::string CertificateEnd::Complaint() const {
  return fmt::format("{} expired on {:%Y-%m-%d %H:%M} UTC", what,
                     fmt::gmtime(static_cast<time_t>(at_s)));
}

CertificateEnd FirstOf(const CertificateEnd& one, const CertificateEnd& other) {
  return one.at_s == 0 || (other.at_s != 0 && other.at_s < one.at_s) ? other : one;
}

CertificateEnd EndOfCertificates(SSL_CTX* context) {
  if (context == nullptr) return {};
  CertificateEnd first{LastSecondOf(SSL_CTX_get0_certificate(context)), "the node's certificate"};
  const Verification verification = VerificationOf(context);
  // Only the path matters here, so its faults must not end the search.
  X509_STORE_CTX_set_verify_cb(verification.get(), [](int, X509_STORE_CTX*) { return 1; });
  X509_verify_cert(verification.get());
  ERR_clear_error();
  const auto* const path = X509_STORE_CTX_get0_chain(verification.get());
  const int shown = X509_STORE_CTX_get_num_untrusted(verification.get());
  for (int index = 1; index < sk_X509_num(path); ++index) {
    first = FirstOf(first, {LastSecondOf(sk_X509_value(path, index)),
                            index < shown ? "a certificate of the chain" : kAuthorityCertificate});
  }
  return first;
}

AuthorityEnds EndsOfAuthorities(SSL_CTX* context, const std::string& directory, int64_t wall_ms) {
  if (context == nullptr || SSL_CTX_get_verify_mode(context) == SSL_VERIFY_NONE) return {};
  std::map<uint64_t, uint64_t> ends;
  NoteAuthorities(SSL_CTX_get_cert_store(context), &ends);
  if (!directory.empty()) NoteAuthoritiesIn(directory, &ends);
  AuthorityEnds found;
  for (const auto& [subject, at_s] : ends) {
    const CertificateEnd end{at_s, kAuthorityCertificate};
    if (!end.HasPassed(wall_ms)) found.next = FirstOf(found.next, end);
    if (at_s > found.last.at_s) found.last = end;
  }
  return found;
}

bool TrustsItself(SSL_CTX* context) {
  const bool trusts = context != nullptr && X509_verify_cert(VerificationOf(context).get()) == 1;
  ERR_clear_error();
  return trusts;
}

bool CertificateNames(SSL_CTX* context, const std::string& host) {
  X509* const certificate = SSL_CTX_get0_certificate(context);
  const bool names = X509_check_ip_asc(certificate, host.c_str(), 0) == 1 ||
                     X509_check_host(certificate, host.c_str(), host.size(), 0, nullptr) == 1;
  ERR_clear_error();
  return names;
}

}  // namespace cartwheel
