// The memory that operations on large values ask for before they run, and their results. A program
// reads such a value in place, where the engine has it.
#include <gtest/gtest.h>

#include "cluster/node/full_context.h"
#include "cluster/quorum/replica_service.h"
#include "cluster/requests/coordinator.h"
#include "tests/simulation/programs.h"
#include "tests/unit/cluster/node/ring_of_three.h"
#include "tests/unit/cluster/replica/rotting_engine.h"
#include "tests/unit/cluster/requests/end_turn.h"
#include "tests/unit/cluster/requests/parked.h"

namespace cartwheel {
namespace {

constexpr size_t kLarge = 1 << 20;
constexpr int64_t kTurnMs = 1000;

class LargeValuesTest : public testing::Test, public RingOfThree {
 protected:
  LargeValuesTest() {
    context_.options.large_value_bytes = kLarge / 2;
    context_.options.chunks_from_bytes = SIZE_MAX;  // as for a string that has siblings
    while (context_.homes.Of(Ref().position.slot) != context_.self()) key_.bytes += "k";
    NewVersion version;
    version.operation = 1;
    version.plain = true;
    version.bytes = value_;
    EXPECT_TRUE(context_.replica.Mint(Ref(), std::move(version), {kTurnMs, 0}));
  }
  KeyRef Ref() const { return context_.Locate(0, key_.bytes); }
  NodeStep Now() { return {{kTurnMs * 1000, kTurnMs}, &effects_}; }

  // Begins a program, which waits for memory.
  void Begin(std::initializer_list<std::string_view> words) {
    ProgramOperation program = sim::MakeProgram(key_, words);
    program.r = program.w = 1;
    coordinator_.Start(Now(), 1, std::move(program));
    EndTurnOf(&coordinator_, Now());
    ASSERT_EQ(effects_.memory_wanted.size(), 1U);
    EXPECT_TRUE(effects_.answers.empty());
  }
  std::string Finish() {
    coordinator_.OnMemoryReady(Now(), effects_.memory_wanted[0].id);
    if (effects_.answers.size() != 1) return "no answer";
    const auto* answer = std::get_if<ProgramAnswer>(&effects_.answers[0].result);
    return answer != nullptr ? sim::TextOf(answer->outcome.reply) : "another answer";
  }
  std::string Run(std::initializer_list<std::string_view> words) {
    effects_.Clear();
    Begin(words);
    return Finish();
  }
  Sibling Stored() {
    StoredVersion version;
    EXPECT_TRUE(context_.replica.Load(Ref(), &version));
    EXPECT_EQ(version.object.siblings.size(), 1U);
    return version.object.siblings.empty() ? Sibling() : version.object.siblings[0];
  }
  size_t CountSiblings() {
    StoredVersion version;
    EXPECT_TRUE(context_.replica.Load(Ref(), &version));
    return version.object.siblings.size();
  }
  // No peer answers. Returns the time after which the coordinator gives up.
  int64_t SilenceBorneUs() {
    NodeStep step = Now();
    while (effects_.answers.empty()) {
      step.now.mono_us = coordinator_.NextDeadline();
      coordinator_.Tick(step);
    }
    return step.now.mono_us - Now().now.mono_us;
  }

  Key key_{0, "k"};
  std::string value_ = std::string(kLarge, 'v');
  Coordinator coordinator_{&context_};
  Effects effects_;
};

TEST_F(LargeValuesTest, ADeletionNeedsNoMemoryButTheStoredRecord) {
  Begin({"del", key_.bytes});
  const MemoryWanted& wanted = effects_.memory_wanted[0];
  EXPECT_EQ(wanted.bytes, 0U);
  EXPECT_EQ(wanted.large, std::vector{Ref().position});
  EXPECT_EQ(Finish(), "1");
  EXPECT_EQ(Stored().kind, Kind::kTombstone);
}

TEST_F(LargeValuesTest, AnotherExpiryNeedsMemoryAndKeepsTheValue) {
  Begin({"expireat", key_.bytes, "2000"});
  EXPECT_GE(effects_.memory_wanted[0].bytes, kLarge);
  EXPECT_EQ(Finish(), "1");
  EXPECT_EQ(Stored().bytes, value_);
  EXPECT_EQ(Stored().expires_at_ms, 2'000'000);
}

TEST_F(LargeValuesTest, ProgramsReadAndChangeAValueWhereItStands) {
  EXPECT_EQ(Run({"setrange", key_.bytes, "5", "changed"}), std::to_string(kLarge));
  value_.replace(5, 7, "changed");
  EXPECT_EQ(Stored().bytes, value_);
  EXPECT_EQ(Run({"append", key_.bytes, "!"}), std::to_string(kLarge + 1));
  value_ += "!";
  EXPECT_EQ(Run({"getex", key_.bytes, "exat", "2000"}), value_);
  EXPECT_EQ(Run({"getset", key_.bytes, "small"}), value_);
  EXPECT_EQ(Stored().bytes, "small");
}

// Each command of an EXEC sees the writes of the commands before it.
TEST_F(LargeValuesTest, AnExecSeesTheValueUntilItWritesAnother) {
  ProgramOperation program = sim::MakeTransaction(
      key_, {{"strlen", key_.bytes}, {"set", key_.bytes, "small"}, {"get", key_.bytes}});
  program.r = program.w = 1;
  coordinator_.Start(Now(), 1, std::move(program));
  EndTurnOf(&coordinator_, Now());
  ASSERT_EQ(effects_.memory_wanted.size(), 1U);
  coordinator_.OnMemoryReady(Now(), effects_.memory_wanted[0].id);
  ASSERT_EQ(effects_.answers.size(), 1U);
  const auto& outcome = std::get<ProgramAnswer>(effects_.answers[0].result).outcome;
  EXPECT_EQ(outcome.reply, ":" + std::to_string(kLarge) + "\r\n+OK\r\n$5\r\nsmall\r\n");
}

TEST_F(LargeValuesTest, AReadAsksForMemoryBeforeItAsksAnybody) {
  for (const uint8_t r : {1, 2}) {
    effects_.Clear();
    coordinator_.Start(Now(), 1, ReadOperation{.key = key_, .r = r});
    EndTurnOf(&coordinator_, Now());
    ASSERT_EQ(effects_.memory_wanted.size(), 1U);
    EXPECT_GE(effects_.memory_wanted[0].bytes, kLarge);
    EXPECT_TRUE(effects_.outbox.sends.empty());
    coordinator_.OnMemoryReady(Now(), effects_.memory_wanted[0].id);
    EXPECT_EQ(effects_.memory_wanted.size(), 1U);
    EXPECT_EQ(effects_.answers.size(), r == 1 ? 1U : 0U);
    EXPECT_TRUE(r == 1 || !effects_.outbox.sends.empty());
  }
}

// Nobody reads all of a large record to compare versions.
TEST_F(LargeValuesTest, DamageThatShowsLateSendsTheProgramToTheOtherReplicas) {
  RottingEngine rotting;
  rotting.Put(Ref().position, (*engine_.Get(Ref().position))->image);
  rotting.Rot(Ref().position);
  FullContext context(context_.options, &rotting, Births(0, 0));
  context.state = &state_;
  context.ring.emplace(state_);
  context.liveness.SetMembers(state_.members, 0);
  Coordinator coordinator(&context);
  ProgramOperation program = sim::MakeProgram(key_, {"append", key_.bytes, "!"});
  program.r = program.w = 1;
  coordinator.Start(Now(), 1, std::move(program));
  EndTurnOf(&coordinator, Now());
  ASSERT_EQ(effects_.memory_wanted.size(), 1U);
  EXPECT_TRUE(effects_.outbox.sends.empty());
  coordinator.OnMemoryReady(Now(), effects_.memory_wanted[0].id);
  EXPECT_TRUE(effects_.answers.empty());
  EXPECT_FALSE(effects_.outbox.sends.empty());
}

TEST_F(LargeValuesTest, AReplicaAnnouncesALargeAnswerAndThenSharesItsRecord) {
  ReplicaService service(&context_);
  service.OnRead(Now(), 2, {.request = 7, .key = key_.bytes, .slot = Ref().position.slot});
  ASSERT_EQ(effects_.outbox.sends.size(), 1U);
  EXPECT_LT(effects_.outbox.sends[0].bytes, 100U);
  ASSERT_EQ(effects_.memory_wanted.size(), 1U);
  ResumeParked(&context_, Now(), effects_.memory_wanted[0].id);
  ASSERT_EQ(effects_.outbox.large_frames.size(), 1U);
  const Bytes stored = Stored().bytes;
  bool shares = false;
  effects_.outbox.large_frames[0].ForEach([&](std::string_view piece) {
    shares = shares || (piece.size() >= kLarge && stored.Contains(piece.substr(kLarge / 2, 1)));
  });
  EXPECT_TRUE(shares);
}

TEST_F(LargeValuesTest, APutBesideALargeSiblingWaitsForItAndGetsTimeToStoreIt) {
  PutOperation put{.key = key_, .context = CausalContext(), .bytes = std::string("small")};
  coordinator_.Start(Now(), 1, std::move(put));
  ASSERT_EQ(effects_.memory_wanted.size(), 1U);
  EXPECT_EQ(CountSiblings(), 1U);
  coordinator_.OnMemoryReady(Now(), effects_.memory_wanted[0].id);
  EXPECT_EQ(CountSiblings(), 2U);
  EXPECT_GT(SilenceBorneUs(), 2 * context_.timeouts.ReplicaUs() + TransferUs(kLarge));
}

TEST_F(LargeValuesTest, APutThatReplacesALargeSiblingDoesNotWait) {
  StoredVersion seen;
  ASSERT_TRUE(context_.replica.Load(Ref(), &seen));
  coordinator_.Start(
      Now(), 1,
      PutOperation{.key = key_, .context = seen.object.context, .bytes = std::string("small")});
  EXPECT_TRUE(effects_.memory_wanted.empty());
  EXPECT_EQ(Stored().bytes.view(), "small");
}

TEST_F(LargeValuesTest, AReplicaPreparesALargeSiblingBeforeItMergesBesideIt) {
  Sibling small{.dot = {{2, 1}, 1}, .time = 1, .operation = 2, .bytes = std::string("small")};
  std::string delta;
  EncodeObject(DeltaOf({}, std::move(small)), &delta);
  ReplicaService service(&context_);
  service.OnMerge(Now(), 2, {.request = 7, .stamp = {}, .key = key_.bytes, .object = delta});
  delta.assign(delta.size(), '?');  // the frame is gone after its step
  ASSERT_EQ(effects_.memory_wanted.size(), 1U);
  EXPECT_EQ(effects_.outbox.sends.size(), 1U);  // LargeAnswer
  EXPECT_EQ(CountSiblings(), 1U);
  ResumeParked(&context_, Now(), effects_.memory_wanted[0].id);
  EXPECT_EQ(CountSiblings(), 2U);
}

TEST_F(LargeValuesTest, AMinterPreparesALargeSiblingAndMintsOnlyWhenAskedAgain) {
  std::string context;
  EncodeContext({}, &context);
  MintRequest request{.request = 7,
                      .operation = 2,
                      .plain = false,
                      .patience_us = context_.timeouts.ReplicaUs(),
                      .stamp = context_.StampOf(Now().now),
                      .key = key_.bytes,
                      .context = context,
                      .replaces = {}};
  ReplicaService service(&context_);
  service.OnMint(Now(), 2, request);
  ASSERT_EQ(effects_.memory_wanted.size(), 1U);
  ResumeParked(&context_, Now(), effects_.memory_wanted[0].id);
  EXPECT_EQ(effects_.outbox.sends.size(), 2U);  // LargeAnswer, and "ask again"
  EXPECT_EQ(CountSiblings(), 1U);
  request.warm = true;
  service.OnMint(Now(), 2, request);
  EXPECT_EQ(CountSiblings(), 2U);
}

TEST_F(LargeValuesTest, AProgramThatGoesOnInSlicesKeepsTheTimeForItsValue) {
  Begin({"setbit", key_.bytes, "200000000", "1"});
  NodeStep late = Now();
  late.now.mono_us += 3 * context_.timeouts.ReplicaUs();
  coordinator_.OnMemoryReady(late, effects_.memory_wanted[0].id);
  EXPECT_TRUE(effects_.answers.empty());
}

}  // namespace
}  // namespace cartwheel
