#include "io/network/hosts.h"

#include <arpa/inet.h>
#include <netdb.h>
#include <sys/socket.h>
#include <unistd.h>
#include <uv.h>

#include <algorithm>
#include <array>
#include <memory>
#include <span>

namespace cartwheel {
namespace {

using AddressList = std::unique_ptr<addrinfo, void (*)(addrinfo*)>;

Result<AddressList> AddressesOfHost(const std::string& host, int flags) {
  addrinfo hints{};
  hints.ai_socktype = SOCK_STREAM;
  hints.ai_flags = flags;
  addrinfo* found = nullptr;
  // A route needs a port, though any will do.
  const int failed = getaddrinfo(host.c_str(), "9", &hints, &found);
  if (failed != 0) return Error(ErrorCode::kIo, gai_strerror(failed));
  return AddressList(found, freeaddrinfo);
}

std::string IpOf(const sockaddr* address, socklen_t length) {
  std::array<char, NI_MAXHOST> text{};
  getnameinfo(address, length, text.data(), text.size(), nullptr, 0, NI_NUMERICHOST);
  return text.data();
}

// An address has many spellings, such as 127.1. A name stays as it is.
std::string UsualSpelling(const std::string& host) {
  const auto found = AddressesOfHost(host, AI_NUMERICHOST);
  return found ? IpOf((*found)->ai_addr, (*found)->ai_addrlen) : host;
}

}  // namespace

bool IsLoopback(const std::string& host) {
  in_addr v4{};
  if (inet_aton(host.c_str(), &v4) != 0) return ntohl(v4.s_addr) >> 24 == 127;
  return host == "localhost" || UsualSpelling(host) == "::1";
}

bool IsWildcard(const std::string& host) {
  const std::string ip = UsualSpelling(host);
  return ip == "0.0.0.0" || ip == "::";
}

Result<std::vector<std::string>> LookUpHost(const std::string& host) {
  const auto found = AddressesOfHost(host, 0);
  if (!found) return std::unexpected(found.error());
  std::vector<std::string> ips;
  for (const addrinfo* at = found->get(); at != nullptr; at = at->ai_next) {
    const std::string ip = IpOf(at->ai_addr, at->ai_addrlen);
    if (std::ranges::find(ips, ip) == ips.end()) ips.push_back(ip);
  }
  return ips;
}

std::vector<std::string> OwnIps() {
  uv_interface_address_t* interfaces = nullptr;
  int count = 0;
  if (uv_interface_addresses(&interfaces, &count) != 0) return {};
  std::vector<std::string> ips;
  for (const uv_interface_address_t& one : std::span(interfaces, static_cast<size_t>(count))) {
    const std::string ip =
        IpOf(reinterpret_cast<const sockaddr*>(&one.address), sizeof(one.address));
    if (one.is_internal == 0 && !ip.starts_with("fe80:")) ips.push_back(ip);
  }
  uv_free_interface_addresses(interfaces, count);
  return ips;
}

bool IsOwnAddress(const std::string& host) {
  addrinfo hints{};
  hints.ai_socktype = SOCK_STREAM;
  addrinfo* found = nullptr;
  if (getaddrinfo(host.c_str(), "0", &hints, &found) != 0) return false;
  const AddressList list(found, freeaddrinfo);
  const int probe = socket(found->ai_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
  if (probe < 0) return false;
  const bool binds = bind(probe, found->ai_addr, found->ai_addrlen) == 0;
  close(probe);
  return binds;
}

// Connecting a datagram socket sends nothing.
std::optional<std::string> SourceFor(const std::string& ip) {
  const auto found = AddressesOfHost(ip, AI_NUMERICHOST);
  const int probe = found ? socket((*found)->ai_family, SOCK_DGRAM | SOCK_CLOEXEC, 0) : -1;
  if (probe < 0) return std::nullopt;
  sockaddr_storage source{};
  socklen_t length = sizeof(source);
  auto* const name = reinterpret_cast<sockaddr*>(&source);
  const bool has_route = connect(probe, (*found)->ai_addr, (*found)->ai_addrlen) == 0 &&
                         getsockname(probe, name, &length) == 0;
  close(probe);
  return has_route ? std::optional(IpOf(name, length)) : std::nullopt;
}

}  // namespace cartwheel
