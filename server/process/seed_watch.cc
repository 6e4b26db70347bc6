#include "server/process/seed_watch.h"

#include <fmt/format.h>

#include <algorithm>

#include "cluster/messages/hello.h"
#include "io/network/hosts.h"

namespace cartwheel {
namespace {

constexpr int64_t kEagerLookUpUs = 1'000'000;
constexpr int64_t kCalmLookUpUs = 30'000'000;

}  // namespace

void SeedWatch::LookUpNames() {
  const Node& node = *server_.node;
  const auto is_alive = [&node](const Member& member) { return node.cluster().IsAlive(member.id); };
  const bool is_calm =
      node.cluster().ready() && std::ranges::all_of(node.cluster().whole_state().members, is_alive);
  const int64_t now_us = server_.now.mono_us;
  const int64_t pause_us = is_calm ? kCalmLookUpUs : kEagerLookUpUs;
  if (server_.options.KeepsBusClosed() || server_.bus_is_closed) return;
  if (looked_up_us_ != 0 && now_us - looked_up_us_ < pause_us) return;
  looked_up_us_ = now_us;
  for (const Address& seed : server_.options.seeds) {
    if (!IsNumericHost(seed.host)) resolver_.Find(seed.host, now_us);
  }
}

// A name may have addresses of both families, on a machine that has a route only for one.
void SeedWatch::OnFound(const NameLookUp& found) {
  const auto has_name = [&found](const Address& seed) { return seed.host == found.name; };
  if (std::ranges::none_of(server_.options.seeds, has_name)) return;
  SeedLookUp usable{found.name, found.hosts, found.failure};
  std::erase_if(usable.hosts, [&found](const std::string& ip) {
    return !SourceFor(ip) && std::ranges::any_of(found.hosts, [&ip](const std::string& other) {
      return IsIpv6(other) != IsIpv6(ip) && SourceFor(other);
    });
  });
  // Debian's /etc/hosts gives the machine's own name this address.
  const std::string& own = server_.options.announce_host;
  if (!IsLoopback(own)) std::ranges::replace(usable.hosts, std::string("127.0.1.1"), own);
  if (ips_[found.name] == usable.hosts && !usable.hosts.empty()) return;
  ips_[found.name] = usable.hosts;
  server_.node->Tell(LookedUp{server_.now, usable});
}

bool SeedWatch::HasAddress(const Address& seed, const Address& address) const {
  const auto ips = ips_.find(seed.host);
  if (ips == ips_.end() || seed.port != address.port) return seed == address;
  return std::ranges::find(ips->second, address.host) != ips->second.end();
}

std::optional<std::string> SeedWatch::OnFailure(const Address& address, std::string_view reason) {
  if (reason == uv_strerror(UV_ECONNREFUSED)) server_.node->Tell(DialRefused{server_.now, address});
  if (reason != kIsClientPort || !server_.node->cluster().whole_state().members.empty())
    return std::nullopt;
  const Options& options = server_.options;
  const auto seed = std::ranges::find_if(
      options.seeds, [&](const Address& other) { return HasAddress(other, address); });
  if (seed == options.seeds.end()) return std::nullopt;
  client_ports_.insert(*seed);
  const auto leads_nowhere = [&](const Address& other) {
    return other == Address{options.announce_host, options.announce_bus_port} ||
           client_ports_.contains(other);
  };
  if (!std::ranges::all_of(options.seeds, leads_nowhere)) return std::nullopt;
  return fmt::format("option 'seeds': bad value '{}': {}", ToString(*seed), kIsClientPort);
}

}  // namespace cartwheel
