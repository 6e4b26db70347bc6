// The part of World that lets nodes run different releases. An earlier release is today's code
// with its level as the highest, and without the messages that it cannot know.
#include "cluster/messages/messages.h"
#include "cluster/node/control_image.h"
#include "tests/simulation/world/world.h"

namespace cartwheel::sim {
namespace {

// Give each message, or field of one, that only this release knows an overload here.
bool NeedsHighestLevel(const auto& /*message*/) { return false; }
bool NeedsHighestLevel(const ScriptsRequest& request) { return request.libraries_changed; }
bool NeedsHighestLevel(const SyncRequest& request) { return request.skips_sync; }
bool NeedsHighestLevel(const VoteRequest&) { return true; }
bool NeedsHighestLevel(const HandedRound&) { return true; }
bool NeedsHighestLevel(const PrepareRequest&) { return true; }
bool NeedsHighestLevel(const TransactionWord&) { return true; }
bool NeedsHighestLevel(const BackupRequest& request) { return request.step != BackupStep::kDump; }
bool NeedsHighestLevel(const StepRequest&) { return true; }
bool NeedsHighestLevel(const Ping& ping) { return ping.ring != 0; }
bool NeedsHighestLevel(const Pong& pong) { return pong.forgotten_ms != 0 || pong.repaired_w != 0; }
bool NeedsHighestLevel(const ReapRequest& request) { return request.latest_ms != 0; }
bool NeedsHighestLevel(const ReapCommit& commit) { return commit.latest_ms != 0; }
bool NeedsHighestLevel(const MissesRequest& request) {
  return request.wants_relay || request.wants_request || request.returns_leases;
}
bool NeedsHighestLevel(const MissesResponse& response) { return response.is_relay; }

}  // namespace

void World::Install(int node, const Release& release, std::optional<int64_t> upgrade_delay_ms) {
  at(node).installed = release;
  if (upgrade_delay_ms) at(node).options.upgrade_delay_ms = *upgrade_delay_ms;
  is_mixed_ = true;
}

uint32_t World::StoredLevel(int node) const {
  return DecodeControlImage(at(node).control, kThisRelease)->level;
}

// An operator whose old release refuses the directory starts the new one.
Release World::ReleaseToStart(int node) const {
  const SimNode& n = at(node);
  return DecodeControlImage(n.control, n.installed) ? n.installed : kThisRelease;
}

// The handshake is not simulated, so this applies its rule to every frame.
bool World::IsKeptOut(const Delivery& delivery) const {
  if (!is_mixed_) return false;
  const SimNode& from = at(delivery.from);
  const SimNode& to = at(delivery.to);
  const uint32_t reads = to.options.release.highest_level;
  return reads < from.level_of_peers ||
         from.options.release.highest_level < to.node->LevelOfPeers();
}

// Today's code would read what the earlier release cannot.
void World::CheckReadable(int node, std::span<const std::string_view> fields) {
  const uint32_t reads = ReleaseOf(node).highest_level;
  if (reads >= kHighestLevel || options_.expects_forgeries || broken_) return;
  DecodeData(fields, [&](const auto& message) {
    if (!NeedsHighestLevel(message)) return;
    broken_ = "an earlier release gets a message above its level: " + describer_.OfFrame(fields);
  });
}

}  // namespace cartwheel::sim
