// Programs that run in slices, while other clients write and the ring changes.
#include <gtest/gtest.h>

#include <map>
#include <string>
#include <vector>

#include "tests/simulation/programs.h"
#include "tests/simulation/world/small_world.h"

namespace cartwheel::sim {
namespace {

// Appends '+' to the key. Between its read and its write it works for ARGV[1] simulated ms.
constexpr char kSlowAppend[] =
    "local old = redis.call('get', KEYS[1]) or '' for i = 1, ARGV[1] * 2500 do end "
    "redis.call('set', KEYS[1], old .. '+') return old";
constexpr char kEndless[] = "redis.call('set', KEYS[1], 'trace') while true do end";

class LongPrograms : public testing::Test {
 protected:
  static WorldOptions Options(bool anti_entropy) {
    WorldOptions options;
    options.anti_entropy = anti_entropy;
    options.nodes = 3;
    options.spares = 1;
    options.programs = {.busy_reply_threshold_ms = 3000, .inline_work = 10'000, .slice_work = 2000};
    return options;
  }
  explicit LongPrograms(bool anti_entropy = true) : ring_(Options(anti_entropy)) {
    const Node& node = ring_.world.node(0);
    home_ = ring_.world.IndexOf(node.cluster().ring().PreferenceList(node.keys().SlotOf(key_))[0]);
    other_ = (home_ + 1) % 3;
    CHECK(ring_.Set(0, "k", "old"));
  }

  uint64_t Begin(int node, const std::vector<std::string_view>& words) {
    const uint64_t id = ring_.Begin(node, {0, MakeProgram(key_, words)});
    ring_.Run(50);
    return id;
  }
  uint64_t Eval(std::string_view script, std::string_view ms = "") {
    return Begin(other_, {"eval", script, "1", "k", ms});
  }
  uint64_t Put(int node, const std::string& value, std::optional<CausalContext> context = {}) {
    return ring_.Begin(node, {0, PutOperation{key_, std::move(context), Kind::kValue, value}});
  }
  std::string Await(uint64_t id, int most_ms = 5000) {
    for (; most_ms > 0 && !answers_.contains(id); --most_ms) {
      ring_.Run(1);
      answers_.merge(ring_.Take());
    }
    if (!answers_.contains(id)) return "waits";
    const auto& result = answers_.at(id).result;
    if (const auto* done = std::get_if<ProgramAnswer>(&result)) return TextOf(done->outcome.reply);
    if (const auto* status = std::get_if<Status>(&result)) {
      return status->code == ErrorCode::kBusy ? "busy" : status->message;
    }
    return std::holds_alternative<PutAnswer>(result) ? "OK" : "failed";
  }
  void ExpectThatASetWaits() {
    for (const int node : {home_, other_}) {
      ASSERT_TRUE(ring_.Set(node, "k", "old"));
      const uint64_t script = Eval(kSlowAppend, "1500");
      EXPECT_EQ(Await(Put(node, "new")), "OK");
      EXPECT_EQ(Await(script), "old");
      EXPECT_EQ(ring_.Get(node, "k"), "new");
    }
  }
  ScriptsAnswer Kill(ScriptKind kind) {
    return std::get<ScriptsAnswer>(ring_.Ask(other_, {0, ScriptsOperation{kind}}).result);
  }

  const Key key_{0, "k"};
  SmallWorld ring_;
  int home_ = 0;
  int other_ = 0;
  std::map<uint64_t, Answer> answers_;
};

TEST_F(LongPrograms, OnlyTheirSlotWaitsAndNoOutcomeIsUnknown) {
  const uint64_t script = Eval(kSlowAppend, "2500");
  const uint64_t first = Begin(other_, {"append", "k", "a"});
  const uint64_t second = Begin(home_, {"append", "k", "b"});
  for (char name = 'a'; name < 'k'; ++name) {
    const Key key{0, {name}};
    EXPECT_EQ(Await(ring_.Begin(home_, {0, MakeProgram(key, {"incr", key.bytes})}), 20), "1");
  }
  EXPECT_EQ(Await(first, 1500), "waits");
  EXPECT_EQ(ring_.Get(home_, "k"), "old");
  EXPECT_EQ(Await(script), "old");
  EXPECT_EQ(Await(first), "5");
  EXPECT_EQ(Await(second), "6");
}

TEST_F(LongPrograms, APlainSetWaits) { ExpectThatASetWaits(); }

// A home that has not compared with its peers passes other plain writes on to the next replica.
class LongProgramsAfterAStart : public LongPrograms {
 protected:
  LongProgramsAfterAStart() : LongPrograms(false) {}
};

TEST_F(LongProgramsAfterAStart, APlainSetWaits) {
  ExpectThatASetWaits();
  EXPECT_GT(ring_.world.node(home_).status().counters().mints_passed_on, 0U);
}

TEST_F(LongPrograms, AChainOfThemStarvesNoSet) {
  uint64_t last = 0;
  for (int i = 0; i < 8; ++i) last = Eval(kSlowAppend, "300");
  EXPECT_EQ(Await(Put(other_, "new"), 400), "OK");
  EXPECT_TRUE(Await(last).starts_with("new+"));
}

TEST_F(LongPrograms, RunAgainAfterAMerge) {
  const uint64_t script = Eval(kSlowAppend, "300");
  EXPECT_EQ(Await(Put(other_, "new", CausalContext()), 20), "OK");
  EXPECT_EQ(Await(script), "new");
  EXPECT_EQ(ring_.Get(home_, "k"), "new+");
}

// The home has missed the write, so its guess of the late key is wrong.
TEST_F(LongProgramsAfterAStart, RunAgainIfALateKeyWasOutOfDate) {
  for (const char* const late : {"{k}read", "{k}written"}) {
    for (const int node : {other_, 3 - home_ - other_})
      ring_.world.network().Swallow(node, home_, true);
    ring_.Set(other_, late, "41");
    for (const int node : {other_, 3 - home_ - other_})
      ring_.world.network().Swallow(node, home_, false);
    ring_.Run(2000);
  }
  const std::string work = "for i = 1, 25000 do end ";
  EXPECT_EQ(Await(Eval(work + "return redis.call('get', '{k}read')")), "41");
  EXPECT_EQ(Await(Eval(work + "return redis.call('incr', '{k}written')")), "42");
}

TEST_F(LongPrograms, RunAgainAfterAFlush) {
  const uint64_t script = Eval(kSlowAppend, "300");
  ring_.Ask(other_, {0, FlushOperation{}});
  EXPECT_EQ(Await(script), "");
  EXPECT_EQ(ring_.Get(home_, "k"), "+");
}

TEST_F(LongPrograms, MayNameKeysLate) {
  constexpr char kLate[] =
      "redis.call('rpush', '{k}list', 1) for i = 1, 1e4 do end return redis.call('incr', ARGV[1])";
  EXPECT_EQ(Await(Eval(kLate, "{k}late")), "1");
  EXPECT_EQ(Await(Eval(kLate, "another slot")), "failed");
  EXPECT_EQ(Await(Begin(home_, {"llen", "{k}list"})), "1");
}

TEST_F(LongPrograms, ABusyScriptIsKilledWithoutATrace) {
  const uint64_t script = Eval(kEndless);
  EXPECT_FALSE(Kill(ScriptKind::kScript).killed);
  EXPECT_EQ(Await(Begin(other_, {"append", "k", "a"})), "busy");
  for (const int node : {home_, other_}) EXPECT_EQ(Await(Put(node, "new")), "busy");
  EXPECT_TRUE(Kill(ScriptKind::kFunction).oldest.is_busy);
  EXPECT_TRUE(Kill(ScriptKind::kScript).killed);
  EXPECT_TRUE(Await(script).starts_with("Script killed"));
  EXPECT_EQ(Await(Begin(other_, {"get", "k"})), "old");
  EXPECT_TRUE(ring_.world.node(home_).services().slicer->empty());
}

TEST_F(LongPrograms, AScriptLeavesAHomeThatStops) {
  const uint64_t script = Eval(kSlowAppend, "1500");
  ring_.world.End(home_);
  ring_.Run(500);
  EXPECT_FALSE(ring_.world.IsUp(home_));
  EXPECT_EQ(Await(script), "old");
  EXPECT_EQ(ring_.Get(other_, "k"), "old+");
}

// A second run would block the slot at another home, or get -BUSY behind the first.
TEST_F(LongPrograms, AScriptRunsAtOneHomeAfterAStall) {
  for (const int64_t pause_us : {200'000, 900'000}) {
    for (const int before_ms : {0, 1, 2, 50}) {
      SCOPED_TRACE(testing::Message() << pause_us << " us after " << before_ms << " ms");
      const uint64_t script =
          ring_.Begin(other_, {0, MakeProgram(key_, {"eval", kEndless, "1", "k"})});
      ring_.Run(before_ms);
      ring_.world.Pause(home_, ring_.world.now_us() + pause_us);
      EXPECT_EQ(Await(script, 4500), "waits");
      int runs = 0;
      for (int node = 0; node < 3; ++node)
        runs += !ring_.world.node(node).services().slicer->empty();
      EXPECT_EQ(runs, 1);
      EXPECT_TRUE(Kill(ScriptKind::kScript).killed);
      EXPECT_TRUE(Await(script).starts_with("Script killed"));
      EXPECT_EQ(Await(Begin(other_, {"append", "k", ""})), "3");
    }
  }
}

TEST_F(LongPrograms, AScriptOutlivesItsHome) {
  const uint64_t script = Eval(kSlowAppend, "1500");
  ring_.world.Crash(home_, Loss::kNothing);
  EXPECT_EQ(Await(script), "old");
  EXPECT_EQ(ring_.Get(other_, "k"), "old+");
}

TEST_F(LongPrograms, AScriptEndsWithItsCoordinator) {
  Eval(kEndless);
  ring_.world.Crash(other_, Loss::kNothing);
  ring_.Run(5000);
  EXPECT_EQ(Await(Begin(home_, {"get", "k"})), "old");
}

TEST_F(LongPrograms, AScriptMakesWayForAJoin) {
  const uint64_t script = Eval(kEndless);
  ring_.world.Start(3);
  EXPECT_EQ(Await(script, 8000), "waits");
  EXPECT_EQ(ring_.world.node(home_).cluster().state().members.size(), 4U);
  EXPECT_FALSE(ring_.world.node(home_).cluster().ring().in_motion());
  EXPECT_LT(Kill(ScriptKind::kNone).oldest.duration_us, 8'000'000) << "it has begun again";
}

TEST_F(LongPrograms, CommandsOfOneKeyKeepTheirOrder) {
  std::vector<std::string_view> words = {"rpush", "{k}list"};
  words.resize(502, "element");
  std::vector<uint64_t> ids;
  for (int i = 0; i < 3; ++i) {
    ids.push_back(ring_.Begin(other_, {0, MakeProgram(key_, words)}));
    ids.push_back(ring_.Begin(other_, {0, MakeProgram(key_, {"rpush", "{k}list", "one"})}));
  }
  EXPECT_EQ(Await(ids[0], 30), "waits");
  std::string lengths;
  for (const uint64_t id : ids) lengths += Await(id) + " ";
  EXPECT_EQ(lengths, "500 501 1001 1002 1502 1503 ");
}

}  // namespace
}  // namespace cartwheel::sim
