// RingReport: what one node says of its ring, by DYN.NODES, DYN.HEALTH and DYN.STATUS. It names
// nodes by their addresses, as people know them. It has the members of all sites, but its
// partitions and its motion are those of the asked node's site. One thread.
#pragma once

#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "ctl/frame/connection.h"
#include "ctl/frame/info.h"

namespace cartwheel::ctl {

struct MemberReport {
  std::string id;
  Endpoint endpoint;
  Reply facts;   // its map of DYN.NODES
  Reply vitals;  // its map of DYN.HEALTH; empty if it has told nothing

  std::string Name() const { return endpoint.Name(); }
  bool is_alive() const { return ValueOf(facts, "alive").integer != 0; }
  const std::string& status() const { return ValueOf(facts, "status").text; }
  std::string_view site() const { return ValueOf(facts, "site").text; }
  uint64_t Vital(std::string_view name) const {
    return static_cast<uint64_t>(ValueOf(vitals, name).integer);
  }
};

struct RingReport {
  std::vector<MemberReport> members;  // by site and address; none if the node has no ring
  Reply health;
  Reply status;

  static Result<RingReport> Ask(Connection* node);
  // For a loop: it connects if `node` is null, and resets it after a failure.
  static Result<RingReport> AskAgain(const Endpoint& endpoint, std::unique_ptr<Connection>* node);

  const std::string& own_id() const { return ValueOf(health, "id").text; }
  bool is_in_motion() const { return ValueOf(status, "ring-phase").integer != 0; }
  std::string_view own_site() const;
  bool has_several_sites() const {
    return !members.empty() && members.front().site() != members.back().site();
  }
  // None if no site has that name.
  std::span<const MemberReport> MembersOf(std::string_view site) const;
  // How many copies of a key the site keeps if it has enough nodes. 0 if no site has that name.
  uint64_t CopiesIn(std::string_view site) const;
  // Whether it is another site, and the node hears none of its members.
  bool IsSilent(std::string_view site) const;
  // nullptr if it is no member.
  const MemberReport* WithId(std::string_view id) const;
  // `name` is host:port, or the first digits of an id. The error lists the members.
  Result<const MemberReport*> Find(std::string_view name) const;
  // Replaces the members' ids in a text by their addresses.
  std::string WithAddresses(std::string text) const;
  // Sends a command. Its error names the members by their addresses.
  Result<Reply> Call(Connection* node, std::span<const std::string_view> command) const;
  Result<Reply> Call(Connection* node, Words command) const {
    return Call(node, std::span(command.begin(), command.size()));
  }
};

// A connection, and the first report that came through it.
struct AskedNode {
  std::unique_ptr<Connection> connection;
  RingReport ring;

  static Result<AskedNode> Open(const Endpoint& endpoint);
  // The same, but it fails unless the node is in a ring.
  static Result<AskedNode> OpenMember(const Endpoint& endpoint);
  // Only a site's own nodes know its plans and its motion. This opens a live one that is not among
  // `leavers`. If that site is this node's, or has no such member, it opens this node again.
  Result<AskedNode> OpenInSite(std::string_view site,
                               std::span<const std::string_view> leavers = {}) const;

  const Endpoint& endpoint() const { return connection->endpoint(); }
};

// Another node, with the same login. `address` is host:port.
Result<Endpoint> EndpointAt(const Endpoint& ring, std::string_view address);

}  // namespace cartwheel::ctl
