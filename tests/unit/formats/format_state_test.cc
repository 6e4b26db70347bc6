// The cluster state, and the control image in which a node keeps it.
#include <gtest/gtest.h>

#include <string>

#include "base/coding.h"
#include "base/hash.h"
#include "cluster/changes/follower_place.h"
#include "cluster/membership/own_ring.h"
#include "cluster/node/control_image.h"
#include "cluster/node/node.h"
#include "cluster/ring/sites.h"
#include "legacy/conversion/old_levels.h"
#include "storage/memory/memory_engine.h"
#include "tests/unit/formats/frozen_values.h"
#include "tests/unit/formats/samples.h"

namespace cartwheel::frozen {
namespace {

// A sample below level 4 must convert to the bytes of `state`. Gossip compares the hash: if it
// differs within one epoch, the nodes take the ring for split.
void CheckState(Samples* samples, const std::string& name, const ClusterState& state) {
  uint64_t hash = 0;
  samples->CheckOld(name, BytesOf(state), legacy::RaiseState, [&](const std::string& bytes) {
    hash = Hash64(bytes);
    const Result<ClusterState> decoded = DecodeState(legacy::RaiseState(bytes));
    EXPECT_TRUE(decoded) << decoded.error().message;
    return decoded && *decoded == state;
  });
  samples->Check(name + ".hash", BytesOfNumbers({hash}));
  OwnRing ring(kNodeA);
  ring.Restore(state);
  EXPECT_EQ(ring.hash(), Hash64(BytesOf(state)));
}

TEST(FormatOfStates, AtLevel0StaysAsFrozen) {
  Samples samples(0, "states");
  CheckState(&samples, "settled", SettledRing());
  CheckState(&samples, "fetch", RingInMotion(MotionPhase::kFetch));
  CheckState(&samples, "switch", RingInMotion(MotionPhase::kSwitch));
}

TEST(FormatOfStates, AtLevel1StaysAsFrozen) {
  Samples samples(1, "states");
  ClusterState provisional = SettledRing();
  provisional.key_is_provisional = true;
  CheckState(&samples, "settled", SettledRing());
  CheckState(&samples, "provisional_key", provisional);
  CheckState(&samples, "fetch", RingInMotion(MotionPhase::kFetch));
}

TEST(FormatOfStates, WithImportsStaysAsFrozen) {
  Samples samples(2, "states");
  ClusterState state = SettledRing();
  state.backup_ms = kWallMs;
  state.imports.push_back({2, "name", "source:6379", "owner", kWallMs, {}});
  state.imports.back().databases = {{0, {kWallMs, true, false}}, {9, {kWallMs + 1, false, true}}};
  CheckState(&samples, "with_import", state);
}

TEST(FormatOfStates, WithStrictDatabasesStaysAsFrozen) {
  Samples samples(2, "strict_states");
  ClusterState state = SettledRing();
  state.settings.keys.together = {1, 15};
  state.strict = {{1, {StrictMode::kOn, 0x1010, 0x1011, kWallMs}},
                  {2, {StrictMode::kHeld, 0x1012}},
                  {15, {StrictMode::kDraining, 0x1013}}};
  CheckState(&samples, "each_mode", state);
}

TEST(FormatOfStates, WithSitesStaysAsFrozen) {
  Samples samples(2, "site_states");
  ClusterState state = WithNamedSites(RingInMotion(MotionPhase::kFetch));
  state.settings.keys.together = {1, 15};
  const Member far{UINT64_MAX, "far", 7009, 17009, "default", 1000, MemberStatus::kNormal, 5};
  state.members.push_back(far);
  const Placement alone{
      state.settings.n, {{far.id}}, std::vector<uint32_t>(state.settings.partitions)};
  state.sites.push_back({far.site, "far", SiteStatus::kAway, state.epoch, alone});
  state.home_sites = {{1, {0, true}}, {15, {far.site, false}}};
  state.away_epoch = state.epoch;
  CheckState(&samples, "two_sites", state);
  state.home_sites[15] = {far.site, true, 0};
  CheckState(&samples, "home_moves", state);

  std::string places = BytesOfNumbers({VotingSiteOf(state, 2), VotingSiteOf(state, 15)});
  for (const NodeId node : VotersOf(state)) PutFixed64(&places, node);
  for (const Site& site : state.sites) {
    const ClusterState view = ViewOfSite(state, site);
    const Ring ring(view);
    for (uint32_t partition = 0; partition < ring.partition_count(); ++partition) {
      const Ring::Seats seats = ring.ServingSeats(ring.FirstSlot(partition));
      PutVarint(&places, seats.count);
      for (const NodeId node : seats.nodes) places.push_back(static_cast<char>(node));
    }
  }
  samples.Check("voters_and_seats", places);
}

TEST(FormatOfStates, WithSectionsStaysAsFrozen) {
  Samples samples(3, "state_sections");
  ClusterState state = WithNamedSites(SettledRing());
  state.sites.front().most_copies = state.sites.front().serving.n = 2;
  CheckState(&samples, "site_copies", state);
  state.layouts = {.closed = 0, .changed = {{0, 2}, {300, 1}}, .epoch = 2};
  CheckState(&samples, "layouts", state);
}

TEST(FormatOfStates, WithResolversOrLeasesStaysAsFrozen) {
  Samples samples(4, "state_sections");
  ClusterState state = SettledRing();
  state.resolvers[{0, ""}] = {"newest", "#!lua name=a"};
  state.resolvers[{3, "cart:"}] = {"unite", "#!lua name=b"};
  CheckState(&samples, "resolvers", state);
  state.resolvers.clear();
  state.read_lease_ms = 100;
  CheckState(&samples, "read_lease", state);
}

TEST(FormatOfStates, WithArcsStaysAsFrozen) {
  Samples samples(3, "arc_states");
  ClusterState state = SettledRing();
  state.settings.placement = PlacementStrategy::kArcs;
  state.serving.has_arcs = true;
  std::ranges::sort(state.serving.owners);
  CheckState(&samples, "one_site", state);
  CheckState(&samples, "named_sites", WithNamedSites(state));
}

ClusterState InNextEpoch(ClusterState state) {
  state.history.insert(state.history.begin(), {++state.epoch, kWallMs, kNodeB, "fourth"});
  return state;
}

// The image that a node writes when it starts from `image`, with the old bound of births. Empty if
// it does not start, or does not find the state, or lowers the bound.
std::string ImageAfterStart(const std::string& image, NodeId id, const ClusterState& state) {
  NodeOptions options;
  options.id = id;
  options.self = state.Find(id) != nullptr ? *state.Find(id) : Member{.id = id, .host = "::1"};
  options.seeds = {{"127.0.0.1", 17009}};
  MemoryEngine engine;
  Effects effects;
  // The clock was set back, so only the image knows which births are used.
  const Now now = {.mono_us = 1, .wall_ms = kWallMs - 1000'000};
  const auto node = Node::Start(options, &engine, image, now, &effects);
  EXPECT_TRUE(node) << node.error().message;
  std::string written = effects.control.value_or("");
  const size_t births = 2;  // the offset, behind the format and the level
  if (!node || (*node)->cluster().state() != state || written.size() < births + sizeof(uint64_t))
    return {};
  if (GetFixed64(&written[births]) < GetFixed64(&image[births])) return {};
  return written.replace(births, sizeof(uint64_t), image, births, sizeof(uint64_t));
}

void CheckImage(Samples* samples, const std::string& name, const std::string& image, NodeId id,
                const ClusterState& state) {
  const auto raised = [](std::string_view bytes) { return legacy::RaiseControl(bytes)->image; };
  samples->CheckOld(name, ImageAfterStart(image, id, state), raised, [&](const std::string& bytes) {
    return ImageAfterStart(raised(bytes), id, state) == image;
  });
}

TEST(FormatOfControlImages, AtLevel0StaysAsFrozen) {
  Samples samples(0, "control_images");
  const ClusterState ring = SettledRing();
  const std::string state = BytesOf(ring);
  const ClusterState next = InNextEpoch(ring);
  const ClusterState moving = RingInMotion(MotionPhase::kFetch);
  CheckImage(&samples, "member", ImageOf({.state = state}), kNodeA, ring);
  CheckImage(&samples, "behind", ImageOf({.may_have_lost = true, .state = state}), kNodeA, ring);
  CheckImage(&samples, "has_voted", ImageOf({.state = state, .accepted = BytesOf(next)}), kNodeA,
             ring);
  CheckImage(&samples, "in_motion", ImageOf({.state = BytesOf(moving)}), kNodeA, moving);
  CheckImage(&samples, "without_ring", ImageOf({}), kNodeA, {});
  CheckImage(&samples, "joining", ImageOf({.joins = true}), kNodeA, {});
  CheckImage(&samples, "departing", ImageOf({.state = BytesOf(moving), .departs = true}), kNodeGone,
             moving);
}

TEST(FormatOfControlImages, AtLevel1StaysAsFrozen) {
  Samples samples(1, "control_images");
  const ClusterState before = SettledRing();
  const ClusterState after = InNextEpoch(before);
  CheckImage(&samples, "pledged", ImageOf({.state = BytesOf(before)}), kNodeA, before);
  CheckImage(&samples, "has_voted_for_the_rise",
             ImageOf({.state = BytesOf(before), .accepted = BytesOf(after)}), kNodeA, before);
  CheckImage(&samples, "member_behind", ImageOf({.may_have_lost = true, .state = BytesOf(after)}),
             kNodeA, after);
  std::string with_users = ImageOf({.state = BytesOf(after)});
  PutBytes(&with_users, std::string("\0\3app\2\7\1\2on", 11));
  CheckImage(&samples, "with_users", with_users, kNodeA, after);
}

TEST(FormatOfControlImages, WithAStrictPromiseStaysAsFrozen) {
  Samples samples(2, "control_images");
  ClusterState state = SettledRing();
  state.settings.keys.together = {1, 15};
  state.strict = {{9, {StrictMode::kOn, 0x1010}}};
  std::string image = ImageOf({.state = BytesOf(state)});
  PutBytes(&image, "");
  PutBytes(&image, "\x09" + BytesOfNumbers({0x1010}) + "\3\4" + BytesOfNumbers({kNodeB}) + "\2");
  CheckImage(&samples, "with_promise", image, kNodeA, state);
}

TEST(FormatOfControlImages, WithTheTimesOfSitesStaysAsFrozen) {
  Samples samples(3, "control_images");
  ClusterState state = WithNamedSites(SettledRing());
  const Member far{UINT64_MAX, "far", 7009, 17009, "default", 1000, MemberStatus::kNormal, 5};
  state.members.push_back(far);
  state.sites.push_back(
      {far.site, "far", SiteStatus::kNormal, state.epoch,
       Placement{state.settings.n, {{far.id}}, std::vector<uint32_t>(state.settings.partitions)}});
  std::string image = ImageOf({.state = BytesOf(state)});
  PutBytes(&image, "");
  PutBytes(&image, "");
  PutBytes(&image, std::string("\0\5\6\7", 4));
  CheckImage(&samples, "with_sites", image, kNodeA, ViewOfSite(state, state.sites.front()));
}

TEST(FormatOfControlImages, WithTheTimesOfForgettingStaysAsFrozen) {
  const ControlImage image{.level = 5, .membership = "", .voted_ms = 400, .forgotten_ms = 300};
  const auto reads = [](const std::string& bytes) {
    const Result<ControlImage> read = DecodeControlImage(bytes, kThisRelease);
    return read && read->voted_ms == 400 && read->forgotten_ms == 300;
  };
  Samples(5, "control_images").Check("forgetting", EncodeControlImage(image), reads);
}

TEST(FormatOfControlImages, WithAFollowerStaysAsFrozen) {
  const auto reads = [](const std::string& bytes) {
    const Result<ControlImage> read = DecodeControlImage(bytes, kThisRelease);
    return read && read->voted_ms == 0 && read->kept_from_ms == 300;
  };
  Samples(5, "followed_control_image")
      .Check("kept", EncodeControlImage({.level = 5, .membership = "", .kept_from_ms = 300}),
             reads);
}

TEST(FormatOfFollowers, APlaceStaysAsFrozen) {
  const FollowerPlace place{1, 2, 3, 4, 5, kWallMs, kWallMs - 300, kWallMs - 400, {{7, 800}}};
  const auto reads = [&place](const std::string& text) {
    return PlaceOfText(text).transform(TextOfPlace) == TextOfPlace(place);
  };
  Samples(5, "follower_place").Check("place", TextOfPlace(place), reads);
}

}  // namespace
}  // namespace cartwheel::frozen
