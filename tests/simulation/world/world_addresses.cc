// The part of World that knows where each node lives, and moves nodes to other addresses.
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "tests/simulation/world/world.h"

namespace cartwheel::sim {

Address World::BusAddress(int node) const {
  return {at(node).options.self.host, at(node).options.self.bus_port};
}

int World::NodeAt(const Address& address) const {
  for (int node = 0; node < size(); ++node) {
    if (BusAddress(node) == address) return node;
  }
  return -1;
}

std::vector<Address> World::RingAddresses() const {
  std::vector<Address> addresses;
  for (int node = 0; node < size(); ++node) {
    if (!IsOut(node)) addresses.push_back(BusAddress(node));
  }
  return addresses;
}

AtAddress World::Finds(int dialler, int peer) const {
  if (!IsUp(dialler)) return AtAddress::kUnknown;
  const std::optional<Address> address = node(dialler).cluster().AddressOf(IdOf(peer));
  if (!address) return AtAddress::kUnknown;
  const int there = NodeAt(*address);
  if (there == peer) return AtAddress::kPeer;
  return there < 0 ? AtAddress::kNoMachine : AtAddress::kAnotherNode;
}

void World::Move(int node) {
  for (int peer = 0; peer < size(); ++peer) network_.Silence(peer, node);
  if (IsUp(node)) Crash(node, Loss::kNothing);
  ++moves_;
  std::string& host = at(node).options.self.host;
  host = "10.1." + std::to_string(moves_ / 256) + "." + std::to_string(moves_ % 256);
  network_.NodeMoved(node);
  Trace("node " + std::to_string(node + 1) + " moves to " + host);
}

void World::SwapAddresses(int a, int b) {
  for (const int node : {a, b}) {
    if (IsUp(node)) Crash(node, Loss::kNothing);
    network_.NodeMoved(node);
  }
  Member& one = at(a).options.self;
  Member& other = at(b).options.self;
  std::swap(one.host, other.host);
  std::swap(one.port, other.port);
  std::swap(one.bus_port, other.bus_port);
  Trace("nodes " + std::to_string(a + 1) + " and " + std::to_string(b + 1) + " swap addresses");
}

void World::UpdateSeeds() {
  for (int node = 0; node < size(); ++node) at(node).options.seeds = RingAddresses();
}

std::optional<std::string> World::Unreached() const {
  for (int knower = 0; knower < size(); ++knower) {
    if (!IsUp(knower) || !node(knower).cluster().ready()) continue;
    for (const Member& member : node(knower).cluster().state().members) {
      const int index = IndexOf(member.id);
      const Member& real = at(index).options.self;
      const bool is_outdated =
          member.host != real.host || member.port != real.port || member.bus_port != real.bus_port;
      if (!is_outdated && node(knower).cluster().IsAlive(member.id)) continue;
      return "node " + std::to_string(knower + 1) +
             (is_outdated ? " has an old address of node " : " does not reach node ") +
             std::to_string(index + 1);
    }
  }
  return std::nullopt;
}

}  // namespace cartwheel::sim
