#include "tests/unit/formats/frozen_values.h"

#include <gtest/gtest.h>

#include <numeric>
#include <utility>

#include "base/coding.h"
#include "commands/programs.h"
#include "storage/record.h"

namespace cartwheel::frozen {

Sibling ValueAt(const Dot& dot, std::string_view bytes) {
  Sibling sibling;
  sibling.dot = dot;
  sibling.time = kTime + dot.counter;
  sibling.operation = dot.actor.node ^ dot.counter << 32;
  sibling.bytes = bytes;
  return sibling;
}

Object StringOf(std::string_view bytes) {
  Object object;
  PutInto(&object, {}, ValueAt({kActorA, 1}, bytes));
  return object;
}

CausalContext ContextWithGaps() {
  CausalContext context;
  context.AddRun({kActorA, 1, 300});
  context.AddRun({kActorA, 305, 309});
  context.AddRun({kActorB, 7, 7});
  context.AddRun({kActorC, 1, 2});
  return context;
}

Position PlaceOf(uint32_t db, std::string_view key) {
  return PositionOf(db, key, {Partitioner::kSlot, TogetherSet(1, 15)});
}

std::string RecordOf(uint32_t db, std::string_view key, const Object& object, uint64_t mark) {
  return EncodeRecord(PlaceOf(db, key), db, key, object, mark);
}

// --- commands ---

ProgramCall::Command CommandIn(uint32_t db, const CommandWords& words) {
  ProgramCall::Command command{db, FindProgram(words[0]), {}};
  CHECK(command.row != nullptr);
  command.words.assign(words.begin(), words.end());
  return command;
}

std::string Copy::Run(const CommandWords& words) {
  const Dot dot = {home, object.context.HighestCounter(home) + 1};
  const uint64_t time = std::max(kTime, object.LatestTime() + 1);
  Workspace workspace;
  workspace.Add({0, "k"}, View{kWallMs, 0}, Object(object));
  workspace.set_minter([&](const Workspace::Entry&) {
    return Events{.next = dot, .time = time, .operation = ValueAt(dot, "").operation};
  });
  ProgramCall call;
  call.commands.push_back(CommandIn(0, words));
  ProgramOutcome outcome;
  EXPECT_TRUE(RunCall(call, ProgramSettings(), kWallMs, &workspace, &outcome)) << words[0];
  const Workspace::Entry* const entry = workspace.Find({0, "k"});
  object = entry->object;
  if (entry->events) delta = entry->events->delta;
  if (entry->changed) {
    CHECK(entry->versions.size() == 1);
    PutInto(&object, CausalContext(object.context), ValueAt(dot, entry->versions[0].bytes));
  }
  return outcome.reply;
}

Copy After(const std::vector<CommandWords>& commands, Copy copy) {
  for (const CommandWords& words : commands) {
    const std::string reply = copy.Run(words);
    EXPECT_FALSE(reply.starts_with('-')) << words[0] << ": " << reply;
  }
  return copy;
}

Copy LargeHash() {
  Copy copy;
  for (int i = 0; i < 40; ++i) copy.Run({"hset", "k", std::to_string(i), std::string(200, 'v')});
  return copy;
}

Copy BusyStream() {
  return After({{"xadd", "k", "1-1", "a", "1"},
                {"xadd", "k", "2-0", "a", "2", "b", "3"},
                {"xadd", "k", "3-5", "a", "4"},
                {"xadd", "k", "*", "a", "5"},
                {"xgroup|create", "create", "k", "group", "0"},
                {"xgroup|createconsumer", "createconsumer", "k", "group", "idle"},
                {"xreadgroup", "group", "group", "one", "count", "3", "streams", "k", ">"},
                {"xack", "k", "group", "1-1"},
                {"xclaim", "k", "group", "two", "0", "2-0"},
                {"xdel", "k", "1-1"}});
}

// --- rings ---

ContextKey Secret() {
  ContextKey key;
  std::iota(key.begin(), key.end(), 'A');
  return key;
}

ClusterState SettledRing() {
  ClusterState state;
  state.ring_id = 0x0102030405060708;
  state.epoch = 3;
  state.level = 4;
  state.context_key = Secret();
  state.settings.n = 3;
  state.settings.r = 2;
  state.settings.w = 2;
  state.settings.partitions = 8;
  state.settings.placement = PlacementStrategy::kEqual;
  state.settings.keys = {Partitioner::kSlot, TogetherSet(1, 15)};
  state.settings.tokens = 64;
  state.lowest_w = 1;
  state.members = {{kNodeA, "127.0.0.1", 7001, 17001, "east", 1000, MemberStatus::kNormal},
                   {kNodeB, "::1", 7002, 17002, "west", 2500, MemberStatus::kNormal},
                   {kNodeC, "localhost", 7003, 17003, "east", 500, MemberStatus::kNormal}};
  state.serving.n = 3;
  state.serving.seats = {{kNodeA, "east", 1000}, {kNodeB, "west", 2500}, {kNodeC, "east", 500}};
  state.serving.owners = {0, 1, 2, 1, 0, 1, 1, 0};
  state.target.n = 3;
  state.placement_version = 5;
  state.history = {{3, kWallMs - 1000, kNodeB, "third"},
                   {2, kWallMs - 2000, kNodeA, "second"},
                   {1, kWallMs - 3000, kNodeA, "first"}};
  return state;
}

ClusterState RingInMotion(MotionPhase phase) {
  ClusterState state = SettledRing();
  state.parent_ring_id = 0x1112131415161718;
  state.epoch = 4;
  state.history.insert(state.history.begin(), {4, kWallMs, kNodeC, "fourth"});
  state.settings.n = 5;
  state.settings.r = 4;
  state.settings.w = 3;
  state.settings.placement = PlacementStrategy::kTokens;
  state.settings.keys = {Partitioner::kMd5, TogetherSet::Parse("1-3,7").value_or(TogetherSet())};
  state.settings.tokens = 200;
  state.members[1].status = MemberStatus::kLeaving;
  state.members[2].status = MemberStatus::kJoining;
  state.removed = {kNodeGone};
  state.serving.seats[2] = {kNodeGone, "north", 1000};
  state.target = {5, {{kNodeA, "east", 1000}, {kNodeC, "east", 500}}, {0, 0, 1, 0, 0, 1, 0, 1}};
  state.phase = phase;
  state.placement_version = 6;
  state.flushed_before = {{2, kTime - 5}, {kAllDbs, kTime - 9}};
  return state;
}

std::string BytesOf(const ClusterState& state) {
  std::string bytes;
  EncodeState(state, &bytes);
  return bytes;
}

std::string ImageOf(const Durable& durable) {
  std::string membership;
  PutVarint(&membership, 2);
  PutBytes(&membership, durable.state);
  const Result<ClusterState> state = DecodeState(durable.state);
  PutFixed64(&membership, state ? state->ring_id : 0);
  PutVarint(&membership, state ? state->epoch + 1 : 0);
  const bool has_voted = !durable.accepted.empty();
  PutVarint(&membership, has_voted ? 9 : 0);  // the promised ballot
  PutFixed64(&membership, has_voted ? kNodeC : 0);
  PutVarint(&membership, has_voted ? 8 : 0);  // the accepted ballot
  PutFixed64(&membership, has_voted ? kNodeB : 0);
  PutBytes(&membership, durable.accepted);
  PutVarint(&membership, durable.joins ? 1 : 0);
  if (durable.joins) {
    PutFixed64(&membership, 0x2122232425262728);
    PutBytes(&membership, "127.0.0.1");
    PutVarint(&membership, 17009);
    PutVarint(&membership, 1);
  }
  PutVarint(&membership, durable.departs ? 1 : 0);

  std::string image(1, durable.level == 0 ? 4 : 5);
  if (durable.level > 0) PutVarint(&image, durable.level);
  PutFixed64(&image, kTime + 77);  // the bound of births
  image.push_back(durable.may_have_lost ? 1 : 0);
  PutBytes(&image, membership);
  return image;
}

}  // namespace cartwheel::frozen
