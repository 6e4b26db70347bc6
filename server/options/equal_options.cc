#include "server/options/equal_options.h"

#include <utility>

#include "base/hash.h"
#include "base/sort.h"
#include "server/options/secrets.h"

namespace cartwheel {
namespace {

enum class EqualIn : uint8_t { kRing, kSite };

// An option is here if a difference makes a client's result, or the fate of its keys, depend on the
// node. These are not: what describes a machine (addresses, files, bounds, rates, logs), what only
// makes a ring (n, strict), and what the ring spreads by itself (users, notify-keyspace-events).
// docs/reference/options.md lists the same names.
constexpr std::pair<std::string_view, EqualIn> kEqualOptions[] = {
    {"requirepass", EqualIn::kRing},
    {"cluster-secret", EqualIn::kRing},
    {"acl-pubsub-default", EqualIn::kRing},
    {"redis-mode", EqualIn::kRing},
    {"databases", EqualIn::kRing},
    {"maxmemory-policy", EqualIn::kRing},
    {"tombstone-min-age", EqualIn::kRing},
    {"siblings-max", EqualIn::kRing},
    {"object-max-bytes", EqualIn::kRing},
    {"proto-max-bulk-len", EqualIn::kRing},
    {"bf-error-rate", EqualIn::kRing},
    {"bf-initial-size", EqualIn::kRing},
    {"bf-expansion-factor", EqualIn::kRing},
    {"search-default-dialect", EqualIn::kRing},
    // Each site has its own clients, machines and network.
    {"engine", EqualIn::kSite},
    {"replica-timeout", EqualIn::kSite},
    {"at-least-once", EqualIn::kSite},
    {"sentinel-name", EqualIn::kSite},
    {"sentinel-auth", EqualIn::kSite},
    {"tls-auth-clients", EqualIn::kSite},
    {"tls-auth-clients-user", EqualIn::kSite},
};

OptionDifference DifferenceOf(std::string_view name,
                              const std::map<std::string_view, std::vector<NodeId>>& by_value) {
  OptionDifference difference{name, {}};
  for (const auto& [value, ids] : by_value) {
    difference.groups.push_back({IsSecretOption(name) ? kRedacted : value, ids});
  }
  // An order by digests would tell something about the secrets.
  Sort(&difference.groups, {}, [](const OptionDifference::Group& group) {
    return std::pair(-std::ssize(group.members), group.members.front());
  });
  return difference;
}

}  // namespace

EqualOptions EqualOptionsOf(const Options& options) {
  EqualOptions values;
  for (const auto& [name, scope] : kEqualOptions) {
    const std::string value = FindOption(name)->print(options);
    values.emplace(name, IsSecretOption(name) ? HmacSha256(value, name) : value);
  }
  return values;
}

std::vector<OptionDifference> DifferencesAmong(std::span<const MemberOptions> members) {
  std::vector<OptionDifference> differences;
  for (const auto& [name, scope] : kEqualOptions) {
    std::map<uint8_t, std::map<std::string_view, std::vector<NodeId>>> by_site;
    for (const MemberOptions& member : members) {
      const auto told = member.values->find(name);
      if (told == member.values->end()) continue;
      by_site[scope == EqualIn::kSite ? member.site : uint8_t{0}][told->second].push_back(
          member.id);
    }
    for (const auto& [site, by_value] : by_site) {
      if (by_value.size() > 1) differences.push_back(DifferenceOf(name, by_value));
    }
  }
  return differences;
}

}  // namespace cartwheel
