#include "ctl/frame/endpoint.h"

#include <fmt/format.h>

#include <charconv>
#include <utility>

#include "base/decimal.h"
#include "base/text.h"
#include "io/network/hosts.h"

namespace cartwheel::ctl {
namespace {

std::unexpected<Status> BadUrl(std::string_view why) {
  return Error(
      ErrorCode::kInvalid,
      fmt::format("bad URL: {}; the form is redis://[[user:]password@]host[:port][/db]", why));
}

std::optional<std::string> WithoutEscapes(std::string_view text) {
  std::string plain;
  for (size_t at = 0; at < text.size(); ++at) {
    auto byte = static_cast<uint8_t>(text[at]);
    if (byte == '%') {
      if (text.size() - at < 3) return std::nullopt;
      const char* const end = text.data() + at + 3;
      if (std::from_chars(end - 2, end, byte, 16).ptr != end) return std::nullopt;
      at += 2;
    }
    plain.push_back(static_cast<char>(byte));
  }
  return plain;
}

Result<void> ReadLogin(std::string_view login, Endpoint* endpoint) {
  const size_t colon = login.find(':');
  const bool has_user = colon != std::string_view::npos;
  const auto user = WithoutEscapes(has_user ? login.substr(0, colon) : "");
  endpoint->password = WithoutEscapes(has_user ? login.substr(colon + 1) : login);
  if (!user || !endpoint->password) return BadUrl("write % in a user or password as %25");
  endpoint->user = *user;
  return {};
}

Result<void> ReadAddress(std::string_view address, Endpoint* endpoint) {
  const size_t colon = address.rfind(':');
  if (colon != std::string_view::npos && !address.ends_with(']')) {
    const uint64_t port = ParseUnsigned(address.substr(colon + 1)).value_or(0);
    if (port == 0 || port > UINT16_MAX) return BadUrl("its port is no number from 1 to 65535");
    endpoint->port = static_cast<uint16_t>(port);
    address = address.substr(0, colon);
  }
  if (address.starts_with('[') && address.ends_with(']')) {
    address = address.substr(1, address.size() - 2);
  } else if (IsIpv6(address)) {
    return BadUrl("an IPv6 address needs brackets");
  }
  if (address.empty()) return BadUrl("it names no host");
  endpoint->host = address;
  return {};
}

}  // namespace

std::string Endpoint::Name() const {
  return IsIpv6(host) ? fmt::format("[{}]:{}", host, port) : fmt::format("{}:{}", host, port);
}

Endpoint Endpoint::At(std::string other_host, uint16_t other_port) const {
  return {std::move(other_host), other_port, user, password, tls, password_variable, is_of_ring};
}

bool IsUrl(std::string_view text) { return text.find("://") != std::string_view::npos; }

Result<Url> ParseUrl(std::string_view text) {
  const std::string scheme = IsUrl(text) ? LowerCase(text.substr(0, text.find("://"))) : "";
  Url url;
  url.wants_tls = scheme == "rediss" || scheme == "valkeys";
  if (!url.wants_tls && scheme != "redis" && scheme != "valkey") {
    return BadUrl("it begins with neither redis:// nor rediss://");
  }
  text.remove_prefix(scheme.size() + 3);
  if (const size_t at = text.rfind('@'); at != std::string_view::npos) {
    if (auto read = ReadLogin(text.substr(0, at), &url.endpoint); !read) {
      return std::unexpected(read.error());
    }
    text.remove_prefix(at + 1);
  }
  const size_t slash = text.find('/');
  if (slash != std::string_view::npos && slash + 1 < text.size()) {
    const auto db = ParseUnsigned(text.substr(slash + 1));
    if (!db || *db > INT32_MAX) return BadUrl("its path is no number of a database");
    url.db = static_cast<uint32_t>(*db);
  }
  return ReadAddress(text.substr(0, slash), &url.endpoint).transform([&] { return url; });
}

Result<TlsContext> TlsDialler::ContextFor(const std::string& host) {
  const std::lock_guard lock(mutex_);
  TlsContext& known = contexts_[files_.cacert.empty() ? host : ""];
  if (known != nullptr) return known;
  TlsSettings settings;
  settings.ca_cert_file = files_.cacert;
  settings.cert_file = files_.cert;
  settings.key_file = files_.key;
  const auto context = ContextForTool(settings, host);
  if (context) return known = *context;
  // The message begins with the name of a server's option, which this program lacks.
  const std::string& message = context.error().message;
  return Error(ErrorCode::kInvalid,
               "cannot use the TLS file " + message.substr(message.find("value '") + 6));
}

Result<Endpoint> WithTls(Endpoint endpoint, const TlsFiles& files) {
  if (files.cert.empty() != files.key.empty()) {
    return Error(ErrorCode::kInvalid, "a certificate needs its key: give both or neither");
  }
  endpoint.tls = std::make_shared<TlsDialler>(files);
  return endpoint.tls->ContextFor(endpoint.host).transform([&](const TlsContext&) {
    return endpoint;
  });
}

}  // namespace cartwheel::ctl
