#include "cluster/health/health_watch.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace cartwheel {
namespace {

// After so many pongs, a peer has surely told whether it was asked to stop before this node.
constexpr uint64_t kPongsBeforeStop = 4;
constexpr std::string_view kMemberIsDown = "is down: start or replace it";

// A cache's write may count a fallback, because miss notes keep the absent replica from showing an
// old value. In other rings, that replica could answer a read before it has its hints.
bool CanSpareANode(const NodeContext& context) {
  const int replicas = context.ring->n();
  const int members = static_cast<int>(context.state->members.size());
  const int writers = context.replica.is_cache() ? members : replicas;
  return replicas > context.ring->r() && writers > context.ring->w();
}

}  // namespace

void HealthWatch::SetUsage(const Usage& usage) {
  usage_ = usage;
  for (uint64_t* const number :
       {&usage_.commands_per_s, &usage_.median_us, &usage_.p99_us, &usage_.clients, &usage_.keys,
        &usage_.memory_bytes, &usage_.disk_bytes, &usage_.disk_free_bytes}) {
    *number = std::min(*number, Vitals::kMost);
  }
}

void HealthWatch::SetNotices(const Notices& notices) {
  if (notices.stop_asked_ms != notices_.stop_asked_ms) {
    for (auto& [peer, said] : said_) said.pongs = 0;
  }
  notices_ = notices;
}

Vitals HealthWatch::Own() const {
  if (context_.state == nullptr) return {};
  const auto is_live_peer = [this](NodeId node) {
    return node != context_.self() && context_.liveness.IsAlive(node);
  };
  const auto is_uncompared = [&](const Member& member) {
    return is_live_peer(member.id) && !context_.catch_up.HasCompared(member.id);
  };
  const auto waits_for_hints = [&](const auto& target) { return is_live_peer(target.first); };
  // A ring's only member has nobody to get its lost writes from.
  const bool awaits_lost = context_.catch_up.may_have_lost() && context_.state->members.size() > 1;
  return {.is_known = true,
          .catches_up = context_.homes.IsOffDuty(context_.self()) || awaits_lost ||
                        context_.catch_up.refills() ||
                        std::ranges::any_of(context_.state->members, is_uncompared),
          .hands_over = std::ranges::any_of(context_.replica.hints().targets(), waits_for_hints),
          .is_full = context_.replica.disk().Full(),
          .misses = static_cast<uint16_t>(std::ssize(context_.state->members) - CountAlive()),
          .to_fetch = static_cast<uint16_t>(context_.counters.to_fetch),
          .hints = std::min(context_.counters.hints_pending, Vitals::kMost),
          .usage = usage_,
          .notices = notices_,
          .has_outage = outages_.has_lasting(),
          .disk_stalls = context_.fitness.has_sick_disk};
}

ptrdiff_t HealthWatch::CountAlive() const {
  return std::ranges::count_if(context_.state->members, [this](const Member& member) {
    return context_.liveness.IsAlive(member.id);
  });
}

void HealthWatch::OnPong(NodeId from, const Vitals& vitals) {
  if (said_.size() >= context_.whole().members.size()) {
    std::erase_if(said_, [this](const auto& entry) { return !context_.whole().Find(entry.first); });
  }
  Said& said = said_[from];
  said = {vitals, true, said.pongs + 1};
}

void HealthWatch::OnPeerLost(NodeId peer) {
  const auto found = said_.find(peer);
  if (found == said_.end()) return;
  found->second.is_current = false;
  found->second.vitals.notices.stop_asked_ms = 0;
}

Vitals HealthWatch::Of(NodeId member) const {
  if (member == context_.self()) return Own();
  const auto found = said_.find(member);
  return found != said_.end() ? found->second.vitals : Vitals();
}

NodeId HealthWatch::HomeInReach(uint16_t slot) const {
  for (const NodeId node : context_.ring->PreferenceList(slot)) {
    if (context_.liveness.IsAlive(node) && !context_.homes.IsOffDuty(node)) return node;
  }
  return context_.self();
}

std::string HealthWatch::NameOf(NodeId member) const {
  if (member == context_.self()) return "this node";
  const Member* const found = context_.state->Find(member);
  return found != nullptr ? ToString({found->host, found->port}) : FormatNodeId(member);
}

Health HealthWatch::Judge(std::span<const StrictStatus> strict) const {
  const Ring& ring = *context_.ring;
  Health health;
  JudgeServing(&health);
  health.is_never_safe = !ring.in_motion() && !CanSpareANode(context_);
  if (health.is_never_safe && context_.state->copies() < context_.state->settings.n) {
    health.why_not_safe =
        "this site's quorums need all its copies: move its clients to another site before a stop, "
        "or see DYN.SITES COPIES";
  } else if (health.is_never_safe) {
    health.why_not_safe =
        context_.state->members.size() == 1
            ? "this node is the only one: add nodes, or accept an outage"
            : fmt::format(
                  "with N={}, R={} and W={}, the quorums need every replica: add nodes, or "
                  "see DYN.SETTINGS",
                  ring.n(), ring.r(), ring.w());
  } else if (ring.in_motion()) {
    health.why_not_safe = "the ring moves data: wait until the change has ended";
  } else {
    health.why_not_safe = WhyTooFewWithoutSelf();
    if (health.why_not_safe.empty()) health.why_not_safe = WhoCatchesUp();
    if (health.why_not_safe.empty()) health.why_not_safe = WhoStopsFirst();
  }
  for (const StrictStatus& database : strict) JudgeStrict(database, &health);
  // A supervisor stops even a node that is never safe. Waiting still helps until the node's turn
  // has come, because two absent nodes cost more than one.
  if (health.is_never_safe && notices_.stop_asked_ms != 0) {
    const auto& members = context_.state->members;
    const auto down = std::ranges::find_if(
        members, [this](const Member& member) { return !context_.liveness.IsAlive(member.id); });
    std::string why = down == members.end() ? WhoCatchesUp()
                                            : fmt::format("{} {}", NameOf(down->id), kMemberIsDown);
    if (why.empty()) why = WhoStopsFirst();
    if (!why.empty()) {
      health.is_never_safe = false;
      health.why_not_safe = std::move(why);
    }
  }
  health.outages = outages_.Outages(strict);
  health.stops_with_all = AreAllAskedToStop();
  return health;
}

// Fallbacks count here, because requests succeed with their help.
void HealthWatch::JudgeServing(Health* health) const {
  const Ring& ring = *context_.ring;
  const auto is_alive = [this](NodeId node) { return context_.liveness.IsAlive(node); };
  const auto& members = context_.state->members;
  const ptrdiff_t alive = CountAlive();
  const bool any_full =
      std::ranges::any_of(members, [this](const Member& member) { return Of(member.id).is_full; });
  const int quorum = std::max(ring.r(), ring.w());
  const bool is_whole = alive == std::ssize(members) && !any_full && !ring.in_motion();
  bool lacks_nodes = false;
  bool lacks_room = false;
  for (uint32_t partition = 0; !is_whole && partition < ring.partition_count(); ++partition) {
    const uint16_t slot = ring.FirstSlot(partition);
    const auto replicas = std::ranges::count_if(ring.Replicas(slot), is_alive);
    health->partitions_short += replicas < ring.n() ? 1 : 0;
    health->partitions_below_quorum += replicas < quorum ? 1 : 0;
    const auto list = ring.PreferenceList(slot);
    lacks_nodes = lacks_nodes || std::ranges::count_if(list, is_alive) < quorum;
    const auto has_room = [&](NodeId node) { return is_alive(node) && !Of(node).is_full; };
    lacks_room = lacks_room || (any_full && std::ranges::count_if(list, has_room) < ring.w());
  }
  if (lacks_nodes) {
    health->why_not_serving = fmt::format(
        "this node reaches {} of {} members, which is too few for R={} and W={}: start the others",
        alive, members.size(), ring.r(), ring.w());
    health->why_not_ready = health->why_not_serving;
  } else if (lacks_room) {
    health->why_not_ready =
        "too few nodes have room for writes: free their disks, or raise maxmemory";
  } else if (context_.fitness.has_sick_disk) {
    health->why_not_ready = "this node's disk stalls: check it, or stop the node";
  } else if (context_.homes.IsOffDuty(context_.self())) {
    health->why_not_ready =
        context_.catch_up.refills()
            ? "this node is getting the cache's keys back from its peers"
            : "this node waits until its peers reach it, and hand its slots back";
  }
}

// An outage leaves the node ready here, because only the server knows which other databases exist.
void HealthWatch::JudgeStrict(const StrictStatus& database, Health* health) const {
  const bool is_behind = Contains(database.behind, context_.self());
  const bool is_on = database.state == StrictStatus::State::kOn && database.home != 0;
  if (is_on && is_behind && health->why_not_ready.empty()) {
    health->why_not_ready =
        fmt::format("this node is catching up in strict database {}", database.db);
  }
  if (!health->why_not_safe.empty()) return;
  const auto object = [&](std::string_view why) {
    health->why_not_safe = fmt::format("strict database {} {}", database.db, why);
  };
  if (database.state == StrictStatus::State::kSwitching) return object("is switching: wait for it");
  if (!is_behind && !Contains(database.counting, context_.self())) return;
  if (context_.ring->n() < 3) {
    health->is_never_safe = true;
    return object("needs all its replicas: add nodes, or see DYN.SETTINGS");
  }
  if (!is_on) return object("has no majority: see `cartwheelctl status`");
  const size_t others = database.counting.size() - (is_behind ? 0 : 1);
  if (2 * others > context_.ring->n() || database.behind.empty()) return;
  object(fmt::format("needs this node while {} is behind: wait for it",
                     NameOf(database.behind.front())));
}

// Only replicas count here: a quorum with fallbacks may miss a write. Even in a cache, fallbacks
// cover only one absent node at a time.
std::string HealthWatch::WhyTooFewWithoutSelf() const {
  const Ring& ring = *context_.ring;
  std::map<NodeId, std::string_view> unfit;
  for (const Member& member : context_.state->members) {
    if (!context_.liveness.IsAlive(member.id)) {
      unfit[member.id] = kMemberIsDown;
    } else if (member.id != context_.self() && Of(member.id).is_full) {
      unfit[member.id] = "is full: make room there";
    }
  }
  const auto is_unfit = [&unfit](NodeId node) { return unfit.contains(node); };
  for (uint32_t partition = 0; !unfit.empty() && partition < ring.partition_count(); ++partition) {
    const auto replicas = ring.Replicas(ring.FirstSlot(partition));
    const auto first = std::ranges::find_if(replicas, is_unfit);
    const auto left = std::ssize(replicas) - std::ranges::count_if(replicas, is_unfit) -
                      (Contains(replicas, context_.self()) ? 1 : 0);
    if (first != replicas.end() && left < std::max(ring.r(), ring.w())) {
      return fmt::format("{} {}", NameOf(*first), unfit[*first]);
    }
  }
  return {};
}

std::string HealthWatch::WhoCatchesUp() const {
  const uint16_t own_misses = Own().misses;
  const char* const off_duty = context_.replica.is_cache()
                                   ? "is stopping, or starting and getting the cache's keys back"
                                   : "is starting or stopping, or its disk stalls";
  const char* const catching_up = context_.replica.is_cache()
                                      ? "is catching up, and gets the cache's keys back"
                                      : "is catching up";
  for (const Member& member : context_.state->members) {
    if (!context_.liveness.IsAlive(member.id)) continue;
    if (member.id == context_.self() && context_.fitness.has_sick_disk) continue;
    const auto said = said_.find(member.id);
    const bool is_current =
        member.id == context_.self() || (said != said_.end() && said->second.is_current);
    const Vitals vitals = Of(member.id);
    // This node may be the only way between two others.
    if (is_current && vitals.misses > own_misses) {
      return NameOf(member.id) + " does not reach all live members: wait, or check its links";
    }
    const std::string_view doing = !is_current                           ? "has yet to answer"
                                   : context_.homes.IsOffDuty(member.id) ? off_duty
                                   : vitals.catches_up                   ? catching_up
                                   : vitals.hands_over                   ? "is handing hints over"
                                                                         : "";
    if (!doing.empty()) return fmt::format("{} {}: wait for it", NameOf(member.id), doing);
  }
  return {};
}

// All nodes order the requests alike: by their times, and then by the members' ids.
std::string HealthWatch::WhoStopsFirst() const {
  const bool is_asked = notices_.stop_asked_ms != 0;
  const std::pair own(is_asked ? notices_.stop_asked_ms : UINT64_MAX, context_.self());
  for (const auto& [peer, said] : said_) {
    if (context_.state->Find(peer) == nullptr || !context_.liveness.IsAlive(peer)) continue;
    const uint64_t asked_ms = said.vitals.notices.stop_asked_ms;
    if (asked_ms != 0 && std::pair(asked_ms, peer) < own) {
      return NameOf(peer) + " stops first: wait for it";
    }
    if (is_asked && said.pongs < kPongsBeforeStop) {
      return NameOf(peer) + " has yet to say whether it stops first: ask again";
    }
  }
  return {};
}

bool HealthWatch::AreAllAskedToStop() const {
  return notices_.stop_asked_ms != 0 &&
         std::ranges::all_of(context_.state->members, [this](const Member& member) {
           return !context_.liveness.IsAlive(member.id) || Of(member.id).notices.stop_asked_ms != 0;
         });
}

}  // namespace cartwheel
