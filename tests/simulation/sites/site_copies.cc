#include "tests/simulation/sites/site_copies.h"

#include "cluster/ring/sites.h"

namespace cartwheel::sim {
namespace {

int DrawFromTo(Random* random, int first, int last) {
  return first + static_cast<int>(random->Below(static_cast<uint64_t>(last - first) + 1));
}

}  // namespace

SiteCopies::SiteCopies(uint64_t seed, const WorldOptions& shape, int sites)
    : random_(~seed),
      sites_(sites),
      n_(shape.settings.n),
      nodes_each_(shape.nodes),
      last_nodes_(n_ > 1 && random_.Chance(1, 4) ? DrawFromTo(&random_, 1, n_ - 1) : nodes_each_),
      changes_(n_ > 1 && random_.Chance(1, 3)) {}

std::optional<SitesOperation> SiteCopies::OrderForJoin(int site) const {
  if (NodesOf(site) >= n_) return std::nullopt;
  return CopiesOrder(site, NodesOf(site));
}

SitesOperation SiteCopies::DrawChange(int first_site) {
  const int site = DrawFromTo(&random_, first_site, sites_ - 1);
  return CopiesOrder(site, DrawFromTo(&random_, 1, n_));
}

SitesOperation CopiesOrder(int site, int copies) {
  return {.change = SitesOperation::Change::kCopies,
          .site = World::SiteName(site),
          .copies = static_cast<uint8_t>(copies)};
}

int CopiesIn(const World& world, int site) {
  for (int node = 0; node < world.size(); ++node) {
    if (!world.IsUp(node)) continue;
    const ClusterState& state = world.node(node).cluster().whole_state();
    if (const Site* const known = SiteNamed(state, World::SiteName(site)))
      return CopiesOf(state, *known);
  }
  return 0;
}

}  // namespace cartwheel::sim
