#include "cluster/sites/home/best_copy.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <optional>

#include "cluster/ring/sites.h"

namespace cartwheel::sites {

Result<SitesOperation> ChoosesBestCopy(const NodeContext& context, const strict::Databases& strict,
                                       const SitesOperation& operation) {
  const strict::Database* const database = strict.Find(operation.db);
  const Site* const chosen = SiteNamed(context.whole(), operation.site);
  if (operation.change != SitesOperation::Change::kHome || !operation.force ||
      database == nullptr || chosen == nullptr) {
    return operation;
  }
  const Site* const old =
      SiteNumbered(context.whole(), VotingSiteOf(context.whole(), operation.db));
  if (old == nullptr || old == chosen) return operation;
  const bool is_away = old->status == SiteStatus::kAway;
  const auto move_in_order = [&]() -> Result<SitesOperation> {
    if (IsSmallSite(context.whole(), *chosen)) {
      return SitesOperation{.change = operation.change,
                            .site = operation.site,
                            .db = operation.db,
                            .accepts_small_site = true};
    }
    return Error(ErrorCode::kInvalid,
                 fmt::format("FORCE needs DYN.SITES AWAY {} first", old->name));
  };
  const auto lives = [&context](NodeId node) { return context.liveness.IsAlive(node); };
  if (!is_away && (database->election().way() != 0 || database->election().HasIntactMajority() ||
                   !std::ranges::all_of(database->group().voters(), lives))) {
    return move_in_order();
  }
  // A node of the site that is away does not look for the others' copies.
  if (is_away && (!database->group().IsAway() ||
                  std::ranges::count_if(context.whole().sites, &Site::votes) < 2)) {
    return operation;
  }
  std::map<const Site*, Serial> latest;
  for (const NodeId node : database->group().holders()) {
    const Site* const site = SiteOfMember(context.whole(), node);
    if (site == nullptr || !site->votes() || !context.liveness.IsAlive(node)) continue;
    const std::optional<Serial> serial = database->election().SerialOf(node);
    if (!serial) {
      return Error(ErrorCode::kInvalid,
                   fmt::format("node {} has not said yet how far its copy is: try again",
                               FormatNodeId(node)));
    }
    latest[site] = std::max(latest[site], *serial);
  }
  const Serial own = latest[chosen];
  if (!is_away && own <= latest[old]) return move_in_order();
  const auto best =
      std::ranges::max_element(latest, {}, [](const auto& one) { return one.second; });
  if (best->second == own) return operation;
  return Error(ErrorCode::kInvalid,
               fmt::format("site {} has later writes of this strict database: choose that one, and "
                           "move on from there",
                           best->first->name));
}

}  // namespace cartwheel::sites
