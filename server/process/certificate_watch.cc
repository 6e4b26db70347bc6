#include "server/process/certificate_watch.h"

#include <fmt/format.h>
#include <sys/stat.h>

#include <filesystem>
#include <utility>

#include "io/log/log.h"
#include "server/options/node_setup.h"

namespace cartwheel {
namespace {

constexpr int64_t kLookAtCertificatesUs = 1'000'000;
// Refused files may become good without a change: a certificate's time may begin.
constexpr int64_t kRetryCertificatesUs = 10'000'000;

// It follows symbolic links, because Kubernetes and certbot renew a file by turning one.
std::string StampOfFile(const std::string& path) {
  struct stat facts {};
  if (stat(path.c_str(), &facts) != 0) return "none;";
  return fmt::format("{} {} {} {};", facts.st_ino, facts.st_size, facts.st_ctim.tv_sec,
                     facts.st_ctim.tv_nsec);
}

// A text that changes whenever one of the files does.
std::string StampOfTlsFiles(const Options& options) {
  const TlsSettings& tls = options.tls;
  std::string stamp;
  for (const std::string* const path :
       {&tls.cert_file, &tls.key_file, &tls.ca_cert_file, &tls.ca_cert_dir, &tls.client_cert_file,
        &tls.client_key_file, &tls.dh_params_file}) {
    if (!path->empty()) stamp += StampOfFile(ResolvePath(options, *path));
  }
  return stamp;
}

ssl_ctx_st* ContextWithOwnCertificate(const TlsContexts& contexts) {
  if (contexts.clients != nullptr) return contexts.clients.get();
  return contexts.peers != nullptr ? contexts.peers.get() : contexts.browsers.get();
}

}  // namespace

Result<void> CertificateWatch::Read() {
  const std::string stamp = StampOfTlsFiles(server_.options);
  return MakeTlsContexts(server_.options).transform([&](TlsContexts made) {
    loaded_ = stamp;
    Use(std::move(made));
  });
}

void CertificateWatch::Use(TlsContexts contexts) {
  const bool is_new = ContextWithOwnCertificate(contexts) != ContextWithOwnCertificate(server_.tls);
  server_.tls = std::move(contexts);
  if (is_new) FindEnds();
}

// An expired authority may stay beside its successor. So the next end of one only warns ahead.
void CertificateWatch::FindEnds() {
  TlsContexts& tls = server_.tls;
  const std::string directory = ResolvePath(server_.options, server_.options.tls.ca_cert_dir);
  tls.first_end = {};
  for (const TlsContext* const context : {&tls.clients, &tls.peers, &tls.servers, &tls.browsers}) {
    const AuthorityEnds authorities =
        EndsOfAuthorities(context->get(), directory, server_.now.wall_ms);
    const CertificateEnd end = FirstOf(EndOfCertificates(context->get()), authorities.last);
    if (context == &tls.clients) tls.end_for_clients = end;
    tls.first_end = FirstOf(tls.first_end, FirstOf(end, authorities.next));
  }
}

void CertificateWatch::Look() {
  if (ContextWithOwnCertificate(server_.tls) == nullptr) return;
  if (server_.now.mono_us - looked_us_ >= kLookAtCertificatesUs) {
    looked_us_ = server_.now.mono_us;
    LoadIfRenewed();
  }
  TellOfEnd();
}

// A writer may be between two files, or within one. So the files must have rested since the last
// look, and must not be worse than those in use.
void CertificateWatch::LoadIfRenewed() {
  const std::string stamp = StampOfTlsFiles(server_.options);
  if (std::exchange(seen_, stamp) != stamp || stamp == loaded_) return;
  if (stamp == refused_ && looked_us_ - refused_us_ < kRetryCertificatesUs) return;
  Result<TlsContexts> made = MakeTlsContexts(server_.options);
  if (StampOfTlsFiles(server_.options) != stamp) return;
  if (made && !TrustsItself(ContextWithOwnCertificate(*made)) &&
      TrustsItself(ContextWithOwnCertificate(server_.tls))) {
    made = Error(ErrorCode::kInvalid,
                 "this node's authorities do not accept its new certificate: complete its chain or "
                 "tls-ca-cert-file, or send SIGHUP to load it as it is");
  }
  if (made) {
    loaded_ = stamp;
    Use(*std::move(made));
    LogText(LogLevel::kNotice, "the files of TLS have changed: certificates read again");
    return;
  }
  refused_us_ = looked_us_;
  if (std::exchange(refused_, stamp) == stamp) return;
  LogEvent(LogLevel::kWarning, "the files of TLS have changed, but the old certificates stay: {}",
           made.error().message);
}

void CertificateWatch::TellOfEnd() {
  const CertificateEnd& end = server_.tls.first_end;
  const auto is_news = [&] {
    return end.HasPassed(server_.now.wall_ms) && end.at_s != logged_end_s_;
  };
  // Another authority may stand beside the expired one.
  if (is_news()) FindEnds();
  if (is_news()) {
    logged_end_s_ = end.at_s;
    LogEvent(LogLevel::kWarning, "{}: handshakes fail until its file is renewed", end.Complaint());
  }
  Notices notices = server_.node->status().notices();
  notices.certificate_end_s = end.at_s;
  server_.node->Tell(notices);
}

}  // namespace cartwheel
