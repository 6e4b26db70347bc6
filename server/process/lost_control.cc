#include "server/process/lost_control.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "cluster/membership/membership_image.h"
#include "cluster/node/control_image.h"
#include "cluster/replica/births.h"
#include "cluster/ring/state_changes.h"
#include "io/log/log.h"
#include "server/options/acl_file.h"
#include "server/options/node_setup.h"
#include "server/process/data_directory.h"
#include "storage/engine.h"

namespace cartwheel {
namespace {

constexpr std::string_view kWipeAndReplace = "wipe the directory, and replace the node";

// Says how the options differ from the ring that put the record into this slot.
std::string WhyMisplaced(const KeyPlacement& keys, const RecordView& record, uint16_t slot) {
  const KeyPlacement together(keys.partitioner, TogetherSet(record.db, record.db));
  if (keys.together.Contains(record.db)) {
    return fmt::format("its store spreads database {}: give it the `together` that it had",
                       record.db);
  }
  if (together.SlotOfAll(record.db) == slot) {
    return fmt::format(
        "database {} stays together in its store: give it the `together` or the "
        "`redis-mode` that it had",
        record.db);
  }
  return "its store has another `partitioner`: give it the one that it had";
}

// Returns the latest birth that a record is marked with. Fails if `keys` would not find a record.
Result<uint64_t> LatestMarkIn(const StorageEngine& engine, const KeyPlacement& keys) {
  uint64_t latest = 0;
  std::string misplaced;
  const auto visit = [&](const Position& position, ScannedRecord& met) {
    const auto& record = met.Head();
    if (!record) return true;  // the scrub sets it aside
    latest = std::max(latest, record->mark);
    if (keys.SlotOf(record->db, record->key) == position.slot) return true;
    misplaced = WhyMisplaced(keys, *record, position.slot);
    return false;
  };
  const Result<void> scanned = engine.Scan({}, kLastPosition, visit);
  if (!scanned) return std::unexpected(scanned.error());
  if (!misplaced.empty()) return Error(ErrorCode::kInvalid, std::move(misplaced));
  return latest;
}

// Otherwise `default` has all rights, and needs no password.
bool ProvidesDefault(const Options& options) {
  return !options.requirepass.empty() ||
         ReadUsers(options).value_or(UserRules()).contains(kDefaultUser);
}

// Empty if nothing is in the way of a new ring of one.
std::string WhyNotRecovered(const Options& options, const ControlFacts& facts) {
  if (facts.has_peers) {
    return fmt::format("It was a member of a larger ring: {}", kWipeAndReplace);
  }
  if (!options.seeds.empty() || options.replace != 0) {
    return fmt::format(
        "If it is the only member of its ring, start it once without `seeds` and "
        "`replace`. Otherwise {}",
        kWipeAndReplace);
  }
  if (facts.has_users && !ProvidesDefault(options)) {
    return "Its users are gone too, and anybody could read its keys: give it `requirepass`, or "
           "name `default` in its `user` lines or `aclfile`";
  }
  return {};
}

std::string ImageOfNewRing(const NodeOptions& node, uint64_t births, int64_t wall_ms) {
  ClusterState state = NewRing(node.seed | 1, node.settings, node.self, wall_ms);
  state.context_key = node.context_key;
  MembershipImage membership;
  EncodeState(state, &membership.state);
  return EncodeControlImage(
      {.level = state.level, .births = births, .membership = EncodeMembershipImage(membership)});
}

}  // namespace

Status LostControlFile(std::string_view loss) {
  return {ErrorCode::kCorrupt,
          fmt::format("{}. If this node is the only member of its ring, start it once with "
                      "`recover yes`. Otherwise {}",
                      loss, kWipeAndReplace)};
}

Result<std::string> ImageAfterLoss(std::string_view loss, std::string_view survivor, NodeId id,
                                   int64_t wall_ms) {
  Result<ControlImage> image = DecodeControlImage(survivor, kThisRelease);
  if (!image) return std::unexpected(std::move(image.error()));
  Result<MembershipImage> membership = DecodeMembershipImage(image->membership);
  if (!membership) return std::unexpected(std::move(membership.error()));
  if (MayHavePeers(*membership, id)) {
    return Error(
        ErrorCode::kCorrupt,
        fmt::format("{}. This node has peers, and may have forgotten a promise to them: {}", loss,
                    kWipeAndReplace));
  }
  if (membership->state.empty()) return std::string();

  // An earlier release wrote each image into one file. So the lost one may have been a step ahead:
  // by a start with its leap, or by the rise to a pledged level.
  image->births = Births(image->births, wall_ms, Births::kMaxLeap).bound();
  const ClusterState state = *DecodeState(membership->state);
  if (image->level > state.level) {
    membership->state.clear();
    EncodeState(WithLevel(state, image->level, {id, wall_ms}), &membership->state);
    image->membership = EncodeMembershipImage(*membership);
  }
  return EncodeControlImage(*image);
}

// The new id is in no dot of the old one. The bound of births outdates the marks of earlier runs.
Result<void> RecoverIdentity(const Options& options, const StorageEngine& engine, int64_t wall_ms,
                             DataDirectory* directory) {
  const ControlFacts facts = directory->StoredFacts();
  const bool had_own_users = facts.has_users && !facts.has_peers;
  if (engine.stats().records == 0 && !had_own_users) return {};
  const std::string loss = fmt::format(
      "option 'dir': bad value '{}': it has a store, but the node's identity is gone (the files "
      "node.0 and node.1)",
      options.dir);
  const auto refuse = [&loss](std::string_view why) {
    return Error(ErrorCode::kCorrupt, fmt::format("{}. {}", loss, why));
  };
  if (!options.recover && !facts.has_peers) return std::unexpected(LostControlFile(loss));
  if (const std::string why = WhyNotRecovered(options, facts); !why.empty()) return refuse(why);

  const NodeOptions node = MakeNodeOptions(options, directory->id(), false);
  const Result<uint64_t> mark = LatestMarkIn(engine, node.settings.keys);
  if (!mark) return refuse("The node cannot find its keys: " + mark.error().message);
  LogEvent(LogLevel::kWarning,
           "recover: both control files are lost, so this node makes a new ring of one for its {} "
           "records. Its users are gone: {}",
           engine.stats().records,
           ProvidesDefault(options) ? "those of its options hold now"
                                    : "`default` needs no password now");
  return directory->WriteControl(ImageOfNewRing(node, *mark, wall_ms));
}

}  // namespace cartwheel
