// The part of World that lets nodes run different releases. An earlier release is today's code
// with its level as the highest, and without the messages that it cannot know.
#include "cluster/membership/control_messages.h"
#include "cluster/messages/messages.h"
#include "cluster/node/control_image.h"
#include "storage/collection/edit.h"
#include "tests/simulation/world/world.h"

namespace cartwheel::sim {
namespace {

bool NeedsLevelTwo(const SameRequest& m) { return m.has_sums; }
bool NeedsLevelTwo(const ConfirmRequest& m) { return m.has_sums; }
bool NeedsLevelTwo(const WritesRequest& m) {
  for (Reader in(m.writes); in.ok() && !in.done();) {
    in.Varint();
    in.Bytes();
    if (IsEdit(in.Raw(in.Fixed32()))) return true;
  }
  return m.is_plain;
}
template <typename Other>
bool NeedsLevelTwo(const Other&) {
  return Other::kType >= BatchRequest::kType;
}

bool NeedsLevelThree(const FrameSegment&) { return true; }
bool NeedsLevelThree(const SegmentHeard&) { return true; }
bool NeedsLevelThree(const ValuesRequest&) { return true; }
bool NeedsLevelThree(const MatchesRequest&) { return true; }
bool NeedsLevelThree(const IndexesNotice&) { return true; }
bool NeedsLevelThree(const ReadRequest& m) { return m.wants_hash; }
bool NeedsLevelThree(const Pong& m) { return m.time.is_known; }
bool NeedsLevelThree(const SwitchRequest& m) { return m.step > SwitchStep::kLearn; }
bool NeedsLevelThree(const SiteProgress&) { return true; }
bool NeedsLevelThree(const Publish& m) { return m.id != 0; }
bool NeedsLevelThree(const AudienceUpdate& m) { return m.wants_lease; }
bool NeedsLevelThree(const AudienceHeard& m) { return m.leased_table != 0; }
bool NeedsLevelThree(const RelayMessage auto&) { return true; }
bool NeedsLevelThree(const ConfirmRequest& m) { return m.wants_same_slots; }
bool NeedsLevelThree(const SerialRequest& m) { return m.succession.successor != 0; }
bool NeedsLevelThree(const SerialResponse& m) { return m.is_wanted || m.is_chosen; }
template <typename Other>
bool NeedsLevelThree(const Other&) {
  return Other::kType == LongTurnNotice::kType || Other::kType == LongTurnHeard::kType;
}

// The reports on puts are for every level, because earlier releases ignore their flags.
bool NeedsLevelFour(const LargeAnswer& m) { return m.is_refusal; }
bool NeedsLevelFour(const SameResponse& m) { return !m.others.empty(); }
bool NeedsLevelFour(const LeaseRequest&) { return true; }
bool NeedsLevelFour(const RevokeRequest&) { return true; }
bool NeedsLevelFour(const auto& m) {
  if constexpr (requires { m.bound.bits; }) return m.bound.bits != 0;
  return false;
}

// Levels 0 and 1 are not told apart here, because World::IsKeptOut does that.
uint32_t LevelNeededBy(const auto& message) {
  if (NeedsLevelFour(message)) return 4;
  if (NeedsLevelThree(message)) return 3;
  return NeedsLevelTwo(message) ? 2 : 0;
}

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
bool World::IsKeptOut(const Delivery& delivery, std::span<const std::string_view> fields) const {
  if (!is_mixed_) return false;
  const SimNode& from = at(delivery.from);
  const SimNode& to = at(delivery.to);
  const uint32_t reads = to.options.release.highest_level;
  if (reads == 0 && IsControlType(FrameType(fields)) && FrameType(fields) >= LevelAsk::kType) {
    return true;
  }
  return reads < from.level_of_peers ||
         from.options.release.highest_level < to.node->LevelOfPeers();
}

// Today's code would read what the earlier release cannot.
void World::CheckReadable(int node, std::span<const std::string_view> fields) {
  const uint32_t reads = ReleaseOf(node).highest_level;
  if (reads >= kHighestLevel || options_.expects_forgeries || broken_) return;
  DecodeData(fields, [&](const auto& message) {
    if (reads >= LevelNeededBy(message)) return;
    broken_ = "an earlier release gets a message above its level: " + describer_.OfFrame(fields);
  });
}

}  // namespace cartwheel::sim
