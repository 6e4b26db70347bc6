#include "ctl/members/ring_report.h"

#include <fmt/format.h>

#include <algorithm>
#include <tuple>
#include <utility>

#include "base/sort.h"
#include "ctl/frame/console.h"
#include "io/network/hosts.h"

namespace cartwheel::ctl {
namespace {

bool HasPort(const MemberReport& member, uint16_t port) {
  return ValueOf(member.facts, "port").integer == port ||
         ValueOf(member.facts, "tls-port").integer == port;
}

bool IsSameHost(const std::string& one, const std::string& other) {
  if (one == other) return true;
  const auto ips = LookUpHost(one).value_or(std::vector<std::string>());
  const auto others = LookUpHost(other).value_or(std::vector<std::string>());
  return std::ranges::find_first_of(ips, others) != ips.end();
}

Result<RingReport> AskOnce(Connection* node) {
  auto health = node->Call({"DYN.HEALTH"});
  if (!health && health.error().message.find("unknown command") != std::string::npos) {
    return Error(ErrorCode::kInvalid,
                 node->endpoint().Name() +
                     " is no node of Cartwheel 0.5.0 or later: name another with -h and -p");
  }
  if (!health) return std::unexpected(health.error());
  auto status = node->Call({"DYN.STATUS"});
  if (!status) return std::unexpected(status.error());
  RingReport report{{}, *std::move(health), *std::move(status)};
  const Reply& vitals = ValueOf(report.health, "members");
  if (vitals.elements.empty()) return report;
  const auto nodes = node->Call({"DYN.NODES"});
  if (!nodes) return std::unexpected(nodes.error());
  const Endpoint& asked = node->endpoint();
  for (const Reply& facts : nodes->elements) {
    const std::string& id = ValueOf(facts, "id").text;
    const int64_t port = ValueOf(facts, asked.tls != nullptr ? "tls-port" : "port").integer;
    report.members.push_back({id,
                              asked.At(ValueOf(facts, "host").text, static_cast<uint16_t>(port)),
                              facts, ValueOf(vitals, id)});
  }
  Sort(&report.members, {}, [](const MemberReport& member) {
    return std::tuple(member.site(), std::string_view(member.endpoint.host), member.endpoint.port);
  });
  return report;
}

// Members and sites may change between the commands of a report.
bool HasAgreeingParts(const RingReport& report) {
  const Reply& vitals = ValueOf(report.health, "members");
  const Reply& sites = ValueOf(report.health, "sites");
  const auto is_in_health = [&](const MemberReport& member) {
    const auto is_its = [&](const Reply& row) {
      return ValueOf(row, "name").text == member.site();
    };
    return FieldOf(vitals, member.id) != nullptr && std::ranges::any_of(sites.elements, is_its);
  };
  return vitals.elements.size() == 2 * report.members.size() &&
         std::ranges::all_of(report.members, is_in_health);
}

}  // namespace

Result<Endpoint> EndpointAt(const Endpoint& ring, std::string_view address) {
  const auto url = ParseUrl("redis://" + std::string(address));
  if (!url || address.find(':') == std::string_view::npos ||
      address.find_first_of("@/") != std::string_view::npos) {
    return Error(ErrorCode::kInvalid, Quoted(address) + " is no address: write host:port");
  }
  return ring.At(url->endpoint.host, url->endpoint.port);
}

Result<RingReport> RingReport::Ask(Connection* node) {
  constexpr int kMostTries = 5;
  for (int tries = 1;; ++tries) {
    Result<RingReport> report = AskOnce(node);
    if (!report || tries == kMostTries || HasAgreeingParts(*report)) return report;
  }
}

Result<RingReport> RingReport::AskAgain(const Endpoint& endpoint,
                                        std::unique_ptr<Connection>* node) {
  if (*node == nullptr) {
    auto opened = Connection::Open(endpoint);
    if (!opened) return std::unexpected(opened.error());
    *node = *std::move(opened);
  }
  Result<RingReport> report = Ask(node->get());
  if (!report) node->reset();
  return report;
}

std::string_view RingReport::own_site() const {
  if (const MemberReport* const own = WithId(own_id())) return own->site();
  // A node that has left its ring is no member.
  for (const Reply& site : ValueOf(health, "sites").elements) {
    if (ValueOf(site, "own").integer != 0) return ValueOf(site, "name").text;
  }
  return members.empty() ? std::string_view() : members.front().site();
}

std::span<const MemberReport> RingReport::MembersOf(std::string_view site) const {
  const auto is_in_site = [site](const MemberReport& member) { return member.site() == site; };
  const auto first = std::ranges::find_if(members, is_in_site);
  return {first, std::find_if_not(first, members.end(), is_in_site)};
}

uint64_t RingReport::CopiesIn(std::string_view site) const {
  for (const Reply& row : ValueOf(health, "sites").elements) {
    if (ValueOf(row, "name").text != site) continue;
    return static_cast<uint64_t>(ValueOf(row, "copies").integer);
  }
  return 0;
}

bool RingReport::IsSilent(std::string_view site) const {
  return site != own_site() && std::ranges::none_of(MembersOf(site), &MemberReport::is_alive);
}

const MemberReport* RingReport::WithId(std::string_view id) const {
  const auto found = std::ranges::find(members, id, &MemberReport::id);
  return found != members.end() ? &*found : nullptr;
}

Result<const MemberReport*> RingReport::Find(std::string_view name) const {
  const Result<Endpoint> address = EndpointAt({}, name);
  std::vector<const MemberReport*> matches;
  std::string all;
  for (const MemberReport& member : members) {
    const bool fits =
        address ? HasPort(member, address->port) && IsSameHost(address->host, member.endpoint.host)
                : !name.empty() && member.id.starts_with(name);
    if (fits) matches.push_back(&member);
    all += fmt::format("{}{} ({})", all.empty() ? "" : ", ", member.Name(), member.id.substr(0, 6));
  }
  if (matches.size() == 1) return matches.front();
  return Error(ErrorCode::kInvalid,
               fmt::format("{} names {}: give host:port or the first digits of an id, of {}",
                           Quoted(name), matches.empty() ? "no member" : "several members", all));
}

std::string RingReport::WithAddresses(std::string text) const {
  for (const MemberReport& member : members) {
    const std::string name = member.Name();
    for (size_t at = 0; (at = text.find(member.id, at)) != std::string::npos; at += name.size()) {
      text.replace(at, member.id.size(), name);
    }
  }
  return text;
}

Result<Reply> RingReport::Call(Connection* node, std::span<const std::string_view> command) const {
  return node->Call(command).transform_error([this](Status error) {
    const bool lacks_nodes = error.message.find(": NOQUORUM") != std::string::npos;
    error.message = WithAddresses(std::move(error.message)) +
                    (lacks_nodes ? " (`cartwheelctl status` shows who is down: start them)" : "");
    return error;
  });
}

Result<AskedNode> AskedNode::Open(const Endpoint& endpoint) {
  auto connection = Connection::Open(endpoint);
  if (!connection) return std::unexpected(connection.error());
  return RingReport::Ask(connection->get()).transform([&connection](RingReport report) {
    return AskedNode{*std::move(connection), std::move(report)};
  });
}

Result<AskedNode> AskedNode::OpenMember(const Endpoint& endpoint) {
  Result<AskedNode> node = Open(endpoint);
  if (!node && node.error().code == ErrorCode::kIo) {
    return Error(ErrorCode::kIo, node.error().message + " (name a running node with -h and -p)");
  }
  if (!node || !node->ring.members.empty()) return node;
  return Error(ErrorCode::kInvalid, fmt::format("{}: {}", endpoint.Name(),
                                                ValueOf(node->ring.health, "not-ready").text));
}

Result<AskedNode> AskedNode::OpenInSite(std::string_view site,
                                        std::span<const std::string_view> leavers) const {
  const auto members = ring.MembersOf(site);
  const auto chosen = std::ranges::find_if(members, [leavers](const MemberReport& member) {
    return member.is_alive() && std::ranges::count(leavers, member.id) == 0;
  });
  if (site == ring.own_site() || chosen == members.end()) return OpenMember(endpoint());
  return Open(chosen->endpoint).transform_error([site](Status error) {
    error.message += fmt::format(" (name a node of site {} with -h and -p)", site);
    return error;
  });
}

}  // namespace cartwheel::ctl
