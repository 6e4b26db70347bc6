#include "cluster/strict/force_check.h"

#include <algorithm>
#include <optional>

#include "cluster/strict/diagnosis.h"

namespace cartwheel::strict {
namespace {

// FORCE lets an election pass over lost copies, but never over a replica that does not answer: that
// one may serve clients behind a partition. Returns false if the election waits for such a replica.
bool MayServeByForce(const Database& database) {
  const Group& group = database.group();
  const Election& election = database.election();
  const auto lives = [&group](NodeId node) { return group.context()->liveness.IsAlive(node); };
  // Such copies are partial or new, and a majority of them can elect a home.
  const auto lacks_serial = [&](NodeId node) {
    const std::optional<Serial> serial = election.SerialOf(node);
    return lives(node) && serial && serial->empty();
  };
  return database.Status().state == StrictStatus::State::kOn ||
         std::ranges::all_of(group.voters(), lives) || group.IsMajority(lacks_serial);
}

Result<bool> AwaitService(Database* database, ForceWait* wait) {
  constexpr int64_t kLongestCopyUs = 600'000'000;
  const Group& group = database->group();
  Lane* const lane = database->lane_client()->lane();
  if (wait->first_call == 0) wait->first_call = lane->Add({}, {CallKind::kSync});
  if (lane->SerialAfter(wait->first_call)) return true;
  if (lane->IsIdle()) lane->Add({}, {CallKind::kSync});
  // Empty replicas count only when they have copied the whole database.
  const StrictStatus status = database->Status();
  const bool copies = status.home != 0 && status.state == StrictStatus::State::kNoMajority;
  if (copies && group.now_us() < wait->since_us + kLongestCopyUs) wait->copied_us = group.now_us();
  CHECK(wait->copied_us >= wait->since_us);
  if (group.now_us() < wait->copied_us + 2 * group.NodeTimeoutUs()) return false;
  CODE_PROBE(&group, "strict/force-has-not-helped");
  return Error(
      ErrorCode::kInvalid,
      "the ring has taken the FORCE, but the database does not serve: " + WhyNoService(*database));
}

}  // namespace

Result<bool> CheckForce(Database* database, ForceCheck check, ForceWait* wait) {
  if (database == nullptr || (wait->since_us != 0 && wait->life != database->group().name().life))
    return Error(ErrorCode::kInvalid, "another switch came between: try again");
  const Group& group = database->group();
  if (wait->since_us == 0) *wait = {group.now_us(), group.now_us(), group.name().life};
  if (check == ForceCheck::kServes) return AwaitService(database, wait);
  if (MayServeByForce(*database)) return true;
  // An election may be under way.
  if (group.now_us() < wait->since_us + 2 * group.TimeoutUs()) return false;
  CODE_PROBE(&group, "strict/force-cannot-help");
  return Error(ErrorCode::kInvalid,
               "FORCE cannot help, and has changed nothing: " + WhyNoService(*database));
}

}  // namespace cartwheel::strict
