#include "server/sentinel/named_master.h"

#include <algorithm>

namespace cartwheel {
namespace {

// A choice is a serial number above the low bits of a node's id.
constexpr int kIdBits = 24;
constexpr uint64_t kIdMask = (uint64_t{1} << kIdBits) - 1;

uint64_t OwnChoice(const Node& node) { return node.status().notices().named_master; }

void Choose(Node* node, uint64_t choice) {
  Notices notices = node->status().notices();
  notices.named_master = std::min(choice, Vitals::kMost);
  node->Tell(notices);
}

// Never 0.
uint64_t BitsOf(NodeId node) { return node % kIdMask + 1; }

}  // namespace

NodeId NamedMaster(const Node& node) {
  const uint64_t bits = OwnChoice(node) & kIdMask;
  if (bits == 0) return 0;
  for (const Member& member : node.cluster().state().members) {
    if (BitsOf(member.id) == bits && node.cluster().IsAlive(member.id)) return member.id;
  }
  return 0;
}

void NameMaster(Node* node, NodeId master) {
  const uint64_t serial = (OwnChoice(*node) >> kIdBits) + 1;
  Choose(node, serial << kIdBits | (master != 0 ? BitsOf(master) : 0));
}

void FollowNamedMaster(Node* node, bool serves) {
  uint64_t latest = OwnChoice(*node);
  for (const Member& member : node->cluster().state().members) {
    if (member.id != node->id())
      latest = std::max(latest, node->status().VitalsOf(member.id).notices.named_master);
  }
  // A node that has just started may hear of a master before it hears the master.
  if (latest != OwnChoice(*node)) return Choose(node, latest);
  if (serves && (latest & kIdMask) != 0 && NamedMaster(*node) == 0) NameMaster(node, 0);
}

}  // namespace cartwheel
