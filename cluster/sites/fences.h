// Fences tell which keys an absent site cannot have heard of. Their tombstones need not wait for
// it.
//
// When this node has lost all members of a site, it asks each other member for its latest birth.
// The answers are its *fence*. An actor above the fence was born after this node had sent that site
// anything. Any message of the site ends the fence. So does the removal of a member, which may have
// had a link for longer.
#pragma once

#include <cstdint>
#include <map>

#include "cluster/shared/node_context.h"
#include "cluster/sites/link/far_site.h"

namespace cartwheel::sites {

class Fences {
 public:
  explicit Fences(NodeContext* context) : context_(context) {}

  // Call it regularly. It begins the site's fence, and asks for the missing births.
  void Watch(const NodeStep& step, const FarSite& site);
  void OnHeard(NodeId from);
  void OnBirth(NodeId from, const BirthResponse& response);
  void EndAll() { fences_.clear(); }

  // As in OtherSites.
  OtherSites::Set Absent() const;
  bool IsUnknownTo(OtherSites::Set sites, const CausalContext& context) const;

 private:
  struct Fence {
    uint64_t request = 0;
    std::map<NodeId, uint64_t> births;
  };

  NodeContext* context_;
  std::map<uint8_t, Fence> fences_;  // by site
};

}  // namespace cartwheel::sites
