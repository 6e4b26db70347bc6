// SiteCopies: the small sites of a random run, and the operator's changes of copies. It has its own
// random numbers, so it does not change the runs that have neither.
#pragma once

#include <cstdint>
#include <optional>

#include "tests/simulation/world/world.h"

namespace cartwheel::sim {

class SiteCopies {
 public:
  // `shape` is from ShapeSites. Only the last site may have fewer nodes than N.
  SiteCopies(uint64_t seed, const WorldOptions& shape, int sites);

  int NodesOf(int site) const { return site == sites_ - 1 ? last_nodes_ : nodes_each_; }
  bool changes() const { return changes_; }
  // The order without which that site could not join, if it needs one.
  std::optional<SitesOperation> OrderForJoin(int site) const;
  // An order for any site from `first_site` on. The ring may refuse it.
  SitesOperation DrawChange(int first_site);

 private:
  Random random_;
  const int sites_;
  const int n_;
  const int nodes_each_;
  const int last_nodes_;
  const bool changes_;
};

SitesOperation CopiesOrder(int site, int copies);
// The site's copies, as the first node that knows it sees them. 0 if no running node does.
int CopiesIn(const World& world, int site);

}  // namespace cartwheel::sim
