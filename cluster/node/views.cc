#include "cluster/node/views.h"

#include <algorithm>
#include <string>
#include <utility>

#include "cluster/node/node_parts.h"

namespace cartwheel {

// --- ClusterView

bool ClusterView::ready() const { return parts_->membership.ready(); }

bool ClusterView::serves() const { return parts_->Serves(); }

const ClusterState& ClusterView::state() const {
  return parts_->context.with_sites != nullptr && serves() ? parts_->view : whole_state();
}

const ClusterState& ClusterView::whole_state() const { return parts_->membership.state(); }

bool ClusterView::HasData() const { return serves() && parts_->sites.Serves(); }

const Ring& ClusterView::ring() const { return *parts_->context.ring; }

bool ClusterView::IsAlive(NodeId id) const { return parts_->context.liveness.IsAlive(id); }

bool ClusterView::HasBusyPeer(const Now& now) const {
  return std::ranges::any_of(state().members, [&](const Member& member) {
    return parts_->context.long_turns.HasAnnounced(member.id, now);
  });
}

std::optional<Address> ClusterView::AddressOf(NodeId member) const {
  return parts_->membership.sightings().AddressOf(member);
}

std::optional<Release> ClusterView::ReleaseOf(NodeId member) const {
  return parts_->membership.releases().Of(member);
}

int64_t ClusterView::TombstoneAgeMs() const { return parts_->context.timeouts.TombstoneAgeMs(); }

int64_t ClusterView::RemembersUs(const Now& now) const {
  return parts_->context.timeouts.RememberedUs(now.mono_us);
}

int64_t ClusterView::ClockSkewMs(NodeId node) const {
  const RingClock& clock = parts_->context.ring_clock;
  return node == parts_->context.self() ? clock.OwnSkew() : clock.SkewOf(node).value_or(0);
}

std::vector<NodeId> ClusterView::WaitsFor() const {
  if (!ready()) return {};
  // A gainer lists itself only if it waits for no source.
  std::vector<NodeId> nodes = parts_->transfer.WaitsFor();
  if (nodes.empty()) nodes = parts_->refill.WaitsFor();
  for (const NodeId node : parts_->motion.WaitsFor()) {
    if (std::find(nodes.begin(), nodes.end(), node) != nodes.end()) continue;
    if (node != parts_->context.self() || nodes.empty()) nodes.push_back(node);
  }
  return nodes;
}

// --- KeyView

Position KeyView::Place(const KeyName& key) const {
  return parts_->context.Locate(key.db, key.bytes).position;
}

View KeyView::ViewOf(uint32_t db, Now now, bool for_import) const {
  if (parts_->context.state == nullptr) return {now.wall_ms, 0};
  const View view = parts_->context.ViewOf(db, now);
  return for_import ? view : view.ForClients();
}

RunPlace KeyView::PlaceOfRuns(uint32_t db, uint8_t sites) const {
  if (!ClusterView(parts_).ready()) return RunPlace::kNowhere;
  const ClusterState& known = ClusterView(parts_).state();
  // A run would rely on slots that are about to change.
  if (known.layouts.closed == db) return RunPlace::kNowhere;
  if (sites > 1 || (parts_->sites.is_in_use() && !parts_->sites.AllowsRuns(db)))
    return RunPlace::kSingly;
  const StrictMode mode = known.StrictModeOf(db);
  if (mode == StrictMode::kOff) return parts_->coordinator.runs().Place();
  return mode == StrictMode::kOn ? RunPlace::kInLane : RunPlace::kSingly;
}

bool KeyView::ReadsBetterAtHome(const KeyName& key, KeyNeed wanted) const {
  NodeContext& context = parts_->context;
  if (ClusterView(parts_).serves() &&
      (ClusterView(parts_).state().strict.contains(key.db) || context.IsHomedElsewhere(key.db)))
    return true;
  return ClusterView(parts_).ready() &&
         cartwheel::ReadsBetterAtHome(&context, context.Locate(key.db, key.bytes), wanted);
}

bool KeyView::IsFirstLiveReplica(const KeyName& key) const {
  return ClusterView(parts_).serves() && parts_->context.IsFirstLiveReplica(SlotOf(key));
}

NodeId KeyView::HomeInReach(uint16_t slot) const {
  const NodeId elected = parts_->strict.WayTo(slot);
  return elected != 0 && !parts_->IsFar(elected) ? elected : parts_->health.HomeInReach(slot);
}

bool KeyView::MayBeCold() const { return parts_->context.replica.MayBeCold(); }

bool KeyView::IsCold(const Position& position) const {
  return parts_->context.replica.IsCold(position, Reach::kAll);
}

void KeyView::NoteIfCold(const KeyName& key, Reach reach, std::vector<Stretch>* cold) const {
  if (!ClusterView(parts_).ready()) return;
  const NodeContext& context = parts_->context;
  const Position position = context.Locate(key.db, key.bytes).position;
  if (context.Holds(position.slot, context.self()) && context.replica.IsCold(position, reach)) {
    cold->push_back(Stretch::Of(position, reach));
  }
}

// --- StatusView

const StatusCounters& StatusView::counters() const { return parts_->context.counters; }

Health StatusView::JudgeHealth() const {
  Health health;
  if (ClusterView(parts_).ready()) {
    health = parts_->health.Judge(StrictDatabases());
    if (std::string why = parts_->sites.WhyNotReady(); !why.empty()) {
      if (!ClusterView(parts_).HasData()) health.why_not_serving = why;
      health.why_not_ready = std::move(why);
    }
    return health;
  }
  health.why_not_serving = health.why_not_ready =
      ClusterView(parts_).serves()
          ? "this node has left its ring"
          : "this node has no ring yet: " + parts_->membership.WhyWaiting(parts_->last_step_us);
  return health;
}

Vitals StatusView::VitalsOf(NodeId member) const { return parts_->health.Of(member); }

const Notices& StatusView::notices() const { return parts_->health.notices(); }

std::vector<SiteReport> StatusView::SiteReports(const Now& now) const {
  return ClusterView(parts_).ready() ? parts_->sites.Reports(now) : std::vector<SiteReport>();
}

std::vector<StrictStatus> StatusView::StrictDatabases() const {
  return ClusterView(parts_).serves() ? parts_->strict.Status() : std::vector<StrictStatus>();
}

std::vector<LocalIndexStatus> StatusView::Indexes() const { return parts_->search.Status(); }

size_t StatusView::LeftOverSlots() const {
  return ClusterView(parts_).ready() ? parts_->handoff.LeftOverSlots() : 0;
}

bool StatusView::MayHaveLost() const { return parts_->context.catch_up.may_have_lost(); }

bool StatusView::FollowsAll() const {
  return !ClusterView(parts_).ready() || parts_->follower.FollowsAll();
}

LoadVerdict StatusView::JudgeLoad(const Now& now) const {
  return parts_->membership.JudgeLoad(now.mono_us);
}

std::string StatusView::WhyApart(const Now& now) const {
  return parts_->membership.WhyApart(now.mono_us);
}

}  // namespace cartwheel
