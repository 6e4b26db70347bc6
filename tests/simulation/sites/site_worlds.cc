#include "tests/simulation/sites/site_worlds.h"

#include <fmt/format.h>

#include <map>

#include "tests/simulation/sites/site_copies.h"

namespace cartwheel::sim {
namespace {

std::optional<std::string> WhyRestless(const World& world, int index, const Node& first) {
  if (!world.IsUp(index) || !world.node(index).cluster().HasData()) return "does not serve";
  const Node& node = world.node(index);
  if (node.cluster().whole_state() != first.cluster().whole_state()) return "has another state";
  if (node.cluster().ring().in_motion() || node.status().counters().hints_pending > 0 ||
      world.LeftOver(index)) {
    return "has data for others";
  }
  const int copies = CopiesIn(world, world.SiteOf(index));
  if (copies != 0 && node.cluster().ring().n() > copies) return "keeps too many copies";
  for (const SiteReport& site : node.status().SiteReports(world.NowOf(index))) {
    if (site.state != SiteReport::State::kNormal || site.lag_ms > 0) {
      return fmt::format("sees site {} {}, with a lag of {} ms", site.name, NameOf(site.state),
                         site.lag_ms);
    }
  }
  for (const auto& [db, home] : node.cluster().state().home_sites) {
    if (home.is_closed) return "has a closed database";
  }
  return std::nullopt;
}

}  // namespace

void ShapeSites(int sites, int nodes_each, WorldOptions* options) {
  options->nodes = nodes_each;
  options->spares = (sites - 1) * nodes_each + 1;
  for (int node = 0; node < sites * nodes_each; ++node) options->sites.push_back(node / nodes_each);
  options->sites.push_back(0);
  options->settings.partitions = 16;
}

std::vector<int> NodesOfSite(const World& world, int site) {
  std::vector<int> nodes;
  for (int node = 0; node < world.size(); ++node) {
    if (world.SiteOf(node) == site && !world.IsOut(node)) nodes.push_back(node);
  }
  return nodes;
}

void SetCutOff(World* world, int site, bool is_cut) {
  world->Trace("site " + World::SiteName(site) + (is_cut ? " is cut off" : " is back"));
  Network& network = world->network();
  for (int from = 0; from < world->size(); ++from) {
    for (int to = 0; to < world->size(); ++to) {
      if ((world->SiteOf(from) == site) == (world->SiteOf(to) == site)) continue;
      is_cut ? network.Cut(from, to, FaultKind::kTwoWayCut) : network.Mend(from, to);
    }
  }
}

std::optional<std::string> WhySitesDiffer(const World& world) {
  const Node* first = nullptr;
  std::map<uint32_t, uint64_t> sums;
  for (int index = 0; index < world.size(); ++index) {
    if (world.IsOut(index)) continue;
    if (!world.IsUp(index)) return fmt::format("node {} is down", index + 1);
    if (first == nullptr) first = &world.node(index);
    if (const auto why = WhyRestless(world, index, *first)) {
      return fmt::format("node {} {}", index + 1, *why);
    }
    const Ring& ring = world.node(index).cluster().ring();
    for (uint32_t partition = 0; partition < ring.partition_count(); ++partition) {
      if (!ring.Holds(ring.FirstSlot(partition), World::IdOf(index))) continue;
      const uint64_t sum =
          world.engine(index).SumOfSlots(ring.FirstSlot(partition), ring.LastSlot(partition) + 1U);
      if (sums.try_emplace(partition, sum).first->second != sum) {
        return fmt::format("node {} has another copy of partition {}", index + 1, partition);
      }
    }
  }
  return std::nullopt;
}

}  // namespace cartwheel::sim
