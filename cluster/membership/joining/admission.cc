#include "cluster/membership/joining/admission.h"

#include <fmt/format.h>

#include "cluster/ring/placement_rules.h"

namespace cartwheel {
namespace {

constexpr int64_t kForgetJoinerMs = 10000;  // after its last request

}  // namespace

std::string WhyNotAdmitted(const OwnRing& ring, NodeId from, const SeedProbe& probe) {
  if (ring.HasMember(from)) return {};
  Member asker;
  asker.id = from;
  asker.host = probe.host;
  asker.bus_port = probe.bus_port;
  // A probe has no weight. The asker compares its own with that in the answer.
  asker.weight_thousandths = RequiredWeight(ring.state(), probe.site, from);
  const Result<void> may = MayWish(ring, {.kind = Wish::Kind::kJoin,
                                          .member = asker,
                                          .replaces = probe.replaces,
                                          .release = probe.release,
                                          .site = std::string(probe.site)});
  return may ? std::string() : may.error().message;
}

std::optional<Wish> AdmitJoiner(ControlStep step, const OwnRing& ring, NodeId from,
                                const JoinRequest& request) {
  if (from == ring.self() || request.member.id != from) return std::nullopt;
  Wish wish{.kind = Wish::Kind::kJoin,
            .deadline_us = step.in_ms(kForgetJoinerMs),
            .member = request.member,
            .replaces = request.replaces,
            .release = request.release,
            .site = std::string(request.site)};
  if (!ring.IsOurs(request.ring)) {
    step.Say(from, true, JoinAnswer{JoinStatus::kOtherRing, {}, {}});
  } else if (HasComeTrue(ring, wish)) {
    GrantWish(step, ring, wish);
  } else if (const Result<void> may = MayWish(ring, wish); !may) {
    RefuseWish(step, wish, may.error());
  } else {
    return wish;
  }
  return std::nullopt;
}

std::string SettingsConflict(const NodeOptions& options, const SeedAnswer& ring) {
  if (ring.has_strict && options.evicts != Evicts::kNothing) {
    return std::string(kStrictForbidsEviction);
  }
  if (ring.has_sites && options.evicts != Evicts::kNothing)
    return std::string(kSitesForbidEviction);
  const ClusterSettings& theirs = ring.settings;
  const ClusterSettings& mine = options.settings;
  if (options.partitions_given && mine.partitions != theirs.partitions) {
    return fmt::format("partitions is {} here and {} in the ring to join", mine.partitions,
                       theirs.partitions);
  }
  if (options.placement_given && !MayAlternate(mine.placement, theirs.placement)) {
    return fmt::format("placement is {} here and {} in the ring to join",
                       PlacementName(mine.placement), PlacementName(theirs.placement));
  }
  const Result<void> fits = CheckWeight(options.self.weight_thousandths, ring.required_weight);
  if (!fits) return fits.error().message;
  if (options.partitioner_given && mine.keys.partitioner != theirs.keys.partitioner) {
    const auto name = [](Partitioner p) { return p == Partitioner::kSlot ? "slot" : "md5"; };
    return fmt::format("partitioner is {} here and {} in the ring to join",
                       name(mine.keys.partitioner), name(theirs.keys.partitioner));
  }
  if (options.mode == RedisMode::kStandalone && !theirs.keys.together.Contains(0)) {
    return std::string(kStandaloneNeedsTogether);
  }
  if (options.together_given && !ring.has_new_layout &&
      mine.keys.together != theirs.keys.together) {
    return fmt::format("together is {} here and {} in the ring to join",
                       mine.keys.together.ToString(), theirs.keys.together.ToString());
  }
  return {};
}

}  // namespace cartwheel
