#include "tests/simulation/sites/lag_check.h"

#include <fmt/format.h>

#include <algorithm>

#include "cluster/messages/site_messages.h"
#include "cluster/ring/sites.h"
#include "cluster/sites/link/partition_set.h"
#include "tests/simulation/sites/site_worlds.h"
#include "tests/times.h"

namespace cartwheel::sim {

bool LagCheck::OnAnswer(const Answer& answer) {
  const auto found = markers_.find(answer.id);
  if (found == markers_.end()) return false;
  found->second.is_answered = std::holds_alternative<PutAnswer>(answer.result);
  return true;
}

void LagCheck::OnFrame(const Delivery& delivery, Fields fields) {
  SiteMarks marks;
  if (!delivery.Is(SiteMarks::kType) || !Decode(fields, &marks)) return;
  const Node& receiver = world_->node(delivery.to);
  const Site* const site = SiteNumbered(receiver.cluster().whole_state(), marks.site);
  if (site == nullptr || !receiver.cluster().ready()) return;
  const sites::PartitionSet partitions(marks.partitions);
  const int64_t age_ms = world_->NowOf(delivery.to).wall_ms - static_cast<int64_t>(marks.began_ms);
  const int64_t began_us = world_->now_us() - age_ms * kMs;
  for (auto& [id, marker] : markers_) {
    if (marker.site != world_->SiteOf(delivery.from) || marker.was_everywhere ||
        began_us + kMs < marker.written_us ||
        !partitions.Has(receiver.cluster().ring().PartitionOf(marker.position.slot))) {
      continue;
    }
    const auto copy = marker.stored_us.find(delivery.from);
    const int64_t since_us = copy != marker.stored_us.end() ? copy->second : marker.spread_us;
    if (since_us != 0 && since_us + kMs < began_us) {
      marker.overlooked_for.erase(site->name[0] - 'a');
    } else {
      marker.overlooked_for.insert(site->name[0] - 'a');
    }
  }
}

bool LagCheck::Has(int site, const Marker& marker) const {
  for (int node = 0; node < world_->size(); ++node) {
    if (world_->SiteOf(node) == site && !world_->engine(node).Written(marker.position).empty())
      return true;
  }
  return false;
}

void LagCheck::NoteCopies(Marker* marker) const {
  for (const int node : NodesOfSite(*world_, marker->site)) {
    if (!world_->engine(node).Written(marker->position).empty())
      marker->stored_us.try_emplace(node, world_->now_us());
  }
}

bool LagCheck::IsSpread(const Marker& marker) const {
  const auto has = [&](NodeId id) {
    return !world_->engine(world_->IndexOf(id)).Written(marker.position).empty();
  };
  return std::ranges::any_of(NodesOfSite(*world_, marker.site), [&](int node) {
    return world_->IsUp(node) && world_->node(node).cluster().ready() &&
           std::ranges::all_of(world_->node(node).cluster().ring().Replicas(marker.position.slot),
                               has);
  });
}

int64_t LagCheck::TrueLagMs(int from, int to) const {
  int64_t oldest_us = world_->now_us();
  for (const auto& [id, marker] : markers_) {
    if (marker.site != from || marker.spread_us == 0 || marker.spread_us >= oldest_us) continue;
    if (!marker.overlooked_for.contains(to) && !Has(to, marker)) oldest_us = marker.spread_us;
  }
  return (world_->now_us() - oldest_us) / kMs;
}

std::optional<std::string> LagCheck::CheckNode(int node) const {
  // A peer's report counts for a second, and later writes show only in the next one.
  constexpr int64_t kUntoldMs = 1100;
  constexpr int64_t kRoundingMs = 5;
  const int own = world_->SiteOf(node);
  for (const SiteReport& report : world_->node(node).status().SiteReports(world_->NowOf(node))) {
    if (report.is_own) continue;
    const int other = report.name[0] - 'a';
    const int64_t lag_ms = TrueLagMs(own, other);
    const int64_t behind_ms =
        report.state == SiteReport::State::kJoining ? 0 : TrueLagMs(other, own);
    if ((lag_ms > kUntoldMs && report.lag_ms + kRoundingMs < lag_ms) ||
        report.behind_ms + kRoundingMs < behind_ms) {
      return fmt::format(
          "node {} shows site {} with a lag of {} ms for {}, and is behind by {} ms for {}",
          node + 1, report.name, report.lag_ms, lag_ms, report.behind_ms, behind_ms);
    }
  }
  return std::nullopt;
}

std::optional<std::string> LagCheck::Look() {
  for (auto& [id, marker] : markers_) {
    if (marker.is_answered && marker.spread_us == 0) NoteCopies(&marker);
  }
  if (world_->now_us() < next_us_) return std::nullopt;
  next_us_ = world_->now_us() + 300 * kMs;
  for (auto& [id, marker] : markers_) {
    if (marker.is_answered && marker.spread_us == 0 && IsSpread(marker))
      marker.spread_us = world_->now_us();
  }
  const auto serves = [this](int node) {
    return world_->TakesInput(node) && world_->node(node).cluster().HasData();
  };
  for (int node = 0; node < world_->size(); ++node) {
    if (auto wrong = serves(node) ? CheckNode(node) : std::nullopt) return wrong;
  }
  const auto node = static_cast<int>(random_.Below(static_cast<uint64_t>(world_->size())));
  if (!serves(node)) return std::nullopt;
  const uint64_t id = kFirstId + markers_.size();
  const std::string key = fmt::format("marker:{}", markers_.size());
  markers_[id] = {world_->SiteOf(node), world_->node(node).keys().Place({0, key}),
                  world_->now_us()};
  world_->Submit(node, {id, PutOperation{{0, key}, {}, Kind::kValue, key}});
  return std::nullopt;
}

void LagCheck::NoteRest(int site) {
  for (auto& [id, marker] : markers_) {
    marker.was_everywhere = Has(site, marker);
    marker.overlooked_for.clear();
  }
}

std::optional<std::string> LagCheck::CheckEmptied(int site, bool is_cut_off) const {
  const auto is_missing = [&](const auto& entry) {
    return entry.second.was_everywhere && !Has(site, entry.second);
  };
  if (std::ranges::none_of(markers_, is_missing)) return std::nullopt;
  for (const int node : NodesOfSite(*world_, site)) {
    if (!world_->IsUp(node)) continue;
    if (!is_cut_off && world_->node(node).cluster().HasData()) {
      return fmt::format("node {} serves, although its emptied site lacks keys", node + 1);
    }
    for (const SiteReport& report : world_->node(node).status().SiteReports(world_->NowOf(node))) {
      if (report.is_own ? report.state != SiteReport::State::kEmptied
                        : report.behind_ms < TrueLagMs(report.name[0] - 'a', site)) {
        return fmt::format("node {} hides that its site lacks keys", node + 1);
      }
    }
  }
  return std::nullopt;
}

}  // namespace cartwheel::sim
