#include "tests/simulation/strict/ring_checks.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>

#include "cluster/messages/strict_messages.h"
#include "cluster/node/control_image.h"
#include "storage/record.h"
#include "tests/simulation/checks/stored_copies.h"

namespace cartwheel::sim::strict {
namespace {

std::map<std::string, std::string> RecordsOf(const SimEngine& engine, uint32_t db, uint16_t slot) {
  std::map<std::string, std::string> records;
  const auto note = [&](const Position& position, ScannedRecord&) {
    const auto record = ParseRecord(engine.Written(position));
    Object object;
    if (record->db == db) records[std::string(record->key)] = Comparable(engine, position, &object);
    return true;
  };
  CHECK(engine.Scan({slot, 0, 0}, {slot, UINT64_MAX, UINT64_MAX}, note).has_value());
  return records;
}

// A node's status repeats what the home has told, which may be older than a loss.
bool StillRecovers(const World& world, int node, uint32_t db) {
  const std::string promises = DecodeControlImage(world.control(node), kThisRelease)->strict;
  for (Reader in(promises); in.ok() && !in.done();) {
    const StrictName name{static_cast<uint32_t>(in.Varint()), in.Fixed64()};
    (void)HomeBallot{in.Varint(), in.Varint(), in.Fixed64()};
    if (static_cast<Recovery>(in.Byte()) == Recovery::kSound && name.db == db) return false;
  }
  return true;
}

}  // namespace

std::vector<int> MembersOf(const World& world) {
  std::vector<int> members;
  for (int node = 0; node < world.size(); ++node) {
    if (!world.IsOut(node)) members.push_back(node);
  }
  return members;
}

std::vector<int> ReplicasOf(const World& world, uint32_t db) {
  const Node& first = world.node(MembersOf(world).front());
  const uint16_t slot = world.keys().SlotOf(db, {});
  std::vector<int> replicas;
  for (const NodeId id : first.cluster().ring().Replicas(slot))
    replicas.push_back(world.IndexOf(id));
  for (const StrictStatus& status : first.status().StrictDatabases()) {
    const auto home = std::ranges::find(replicas, world.IndexOf(status.home));
    if (status.db == db && home != replicas.end()) std::iter_swap(home, replicas.begin());
  }
  return replicas;
}

Finding UnequalCopies(const World& world, uint32_t db) {
  const uint16_t slot = world.keys().SlotOf(db, {});
  const std::vector<int> replicas = ReplicasOf(world, db);
  const auto right = RecordsOf(world.engine(replicas[0]), db, slot);
  for (const int node : MembersOf(world)) {
    const auto records = RecordsOf(world.engine(node), db, slot);
    if (std::ranges::count(replicas, node) == 0) {
      if (records.empty()) continue;
      return fmt::format("node {} is no replica, but has {}/{}", node + 1, db,
                         records.begin()->first);
    }
    if (records == right) continue;
    const auto [own, other] = std::ranges::mismatch(records, right);
    return fmt::format("nodes {} and {} differ in database {}, at '{}' and '{}'", node + 1,
                       replicas[0] + 1, db, own == records.end() ? "" : own->first,
                       other == right.end() ? "" : other->first);
  }
  return std::nullopt;
}

Finding Unsettled(const World& world) {
  const std::vector<int> members = MembersOf(world);
  for (const int node : members) {
    if (!world.IsUp(node) || !world.node(node).cluster().ready())
      return fmt::format("node {} is not ready", node + 1);
    const ClusterState& state = world.node(node).cluster().state();
    if (state.epoch != world.node(members[0]).cluster().state().epoch)
      return "the members' states differ";
    if (state.in_motion()) return "the ring is in motion";
    const auto stay = std::ranges::count_if(state.members, [](const Member& member) {
      return member.status != MemberStatus::kLeaving;
    });
    if (state.members.size() != members.size() || stay != std::ssize(members))
      return "a change of the members does not end";
  }
  return std::nullopt;
}

Finding Unsound(const World& world) {
  for (const int node : MembersOf(world)) {
    if (!world.IsUp(node) || !world.node(node).cluster().ready())
      return fmt::format("node {} is not ready", node + 1);
    if (world.engine(node).HasDamaged())
      return fmt::format("node {} has a damaged record", node + 1);
    for (const StrictStatus& status : world.node(node).status().StrictDatabases()) {
      const NodeId id = World::IdOf(node);
      if (!world.node(node).cluster().ring().Holds(world.keys().SlotOf(status.db, {}), id))
        continue;
      if (status.state == StrictStatus::State::kOn && Contains(status.counting, id) &&
          !StillRecovers(world, node, status.db))
        continue;
      return fmt::format("node {} does not count for database {}", node + 1, status.db);
    }
  }
  return std::nullopt;
}

}  // namespace cartwheel::sim::strict
