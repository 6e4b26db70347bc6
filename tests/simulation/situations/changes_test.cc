// A follower reads the stream of changes while clients write, and while nodes come and go.
#include <gtest/gtest.h>

#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "tests/simulation/programs.h"
#include "tests/simulation/world/small_world.h"
#include "values/rdb/dumped_value.h"
#include "values/rdb/rdb_reader.h"

namespace cartwheel::sim {
namespace {

// A string's value, or a set's members, by database and key.
using FollowedKeys = std::map<std::pair<uint32_t, std::string>, std::set<std::string>>;

void RunFollowedCommand(std::string_view text, FollowedKeys* keys) {
  Reader in(text);
  const auto db = static_cast<uint32_t>(in.Varint());
  const std::string_view name = in.Bytes();
  if (name.starts_with("FLUSH")) {
    std::erase_if(*keys,
                  [&](const auto& each) { return name == "FLUSHALL" || each.first.first == db; });
    return;
  }
  const std::pair key(db, std::string(in.Bytes()));
  if (name == "DEL") {
    keys->erase(key);
  } else if (name == "SADD") {
    keys->at(key).emplace(in.Bytes());
  } else if (name == "SREM") {
    EXPECT_EQ(keys->at(key).erase(std::string(in.Bytes())), 1U);
  } else {
    ADD_FAILURE() << name;
  }
}

void ApplyFollowed(std::string_view rdb, FollowedKeys* keys) {
  const auto apply = [keys](const RdbEntry& entry, uint64_t) -> Result<void> {
    if (entry.kind == RdbEntry::Kind::kAux && entry.name == kRdbCommandAux)
      RunFollowedCommand(entry.text, keys);
    if (entry.kind != RdbEntry::Kind::kKey) return {};
    std::set<std::string>& texts = (*keys)[{entry.db, entry.name}] = {};
    auto value = DumpedValue::Read(entry.part.dump, UINT64_MAX);
    if (value->type() == DumpedType::kString) {
      texts.insert(value->text());
    } else {
      value->ForEach([&texts](const DumpedElement& each) { texts.emplace(each.name); });
    }
    return {};
  };
  const Result<uint64_t> read = CheckRdb(SourceOfBytes(rdb), apply, {.part_bytes = UINT64_MAX});
  EXPECT_TRUE(read) << read.error().message;
}

class FollowedRing {
 public:
  static WorldOptions Options(int nodes, uint64_t seed = 1) {
    WorldOptions options;
    options.nodes = nodes;
    options.spares = 1;
    options.seed = seed;
    return options;
  }
  explicit FollowedRing(const WorldOptions& options) : ring(options) {}

  // Calls `meanwhile` each millisecond. Returns nothing if the asked node goes down.
  std::optional<Answer> Ask(AnyOperation operation) {
    if (!ring.world.IsUp(asked)) return std::nullopt;
    const uint64_t id = ring.Begin(asked, {0, std::move(operation)});
    for (int waited = 0; waited < 3000; ++waited) {
      if (auto answers = ring.Take(); answers.contains(id)) return answers[id];
      meanwhile();
      ring.Run(1);
    }
    return std::nullopt;
  }

  std::optional<FollowedKeys> Snapshot() {
    std::string file;
    for (uint64_t backup = 0;;) {
      const std::optional<Answer> answer = Ask(BackupOperation{.backup = backup});
      const BackupAnswer* const part =
          answer ? std::get_if<BackupAnswer>(&answer->result) : nullptr;
      if (part == nullptr) return std::nullopt;
      file += part->bytes;
      backup = part->backup;
      if (!part->signature.empty()) break;
    }
    FollowedKeys found;
    ApplyFollowed(file, &found);
    return found;
  }

  // The whole step behind `place`, or nothing after a failure.
  std::optional<StepAnswer> Read(bool is_sure = false) {
    std::string rdb;
    for (StepOperation operation{.name = "test", .place = place, .is_sure = is_sure};;) {
      std::optional<Answer> answer = Ask(operation);
      StepAnswer* const part = answer ? std::get_if<StepAnswer>(&answer->result) : nullptr;
      if (part == nullptr) return std::nullopt;
      rdb += part->bytes;
      operation = {.kind = StepOperation::Kind::kMore, .step = part->step};
      if (part->place.empty() && part->why_lost.empty()) continue;
      part->bytes = std::move(rdb);
      return *part;
    }
  }

  void Store(const StepAnswer& step) {
    ASSERT_EQ(step.why_lost, "");
    ApplyFollowed(step.bytes, &keys);
    place = step.place;
    bytes = step.bytes.size();
    Ask(StepOperation{StepOperation::Kind::kStored, "test", place});
  }

  // Tries until a step succeeds.
  void Step(bool is_sure = false) {
    for (int tries = 0; tries < 300; ++tries) {
      if (const std::optional<StepAnswer> step = Read(is_sure)) return Store(*step);
      ring.Run(50);
    }
    FAIL() << "no step succeeds";
  }

  void Begin() {
    Step();
    keys = Snapshot().value();
    Step();
  }

  void Run(uint32_t db, const std::vector<std::string>& words) {
    const Answer answer =
        ring.Ask(asked, {0, MakeProgram({db, words[1]}, {words.begin(), words.end()})});
    ASSERT_TRUE(std::holds_alternative<ProgramAnswer>(answer.result));
  }
  void Fill(int count) {
    for (int key = 0; key < count; ++key)
      ASSERT_TRUE(ring.Set(asked, "key" + std::to_string(key), std::string(40, 'v')));
    ring.Run(20'000);
  }

  SmallWorld ring;
  int asked = 0;
  std::function<void()> meanwhile = [] {};
  FollowedKeys keys;
  std::string place;
  size_t bytes = 0;  // of the last step
};

// One fault at a time. Each step must have the bank's sum, and the last one all keys.
void PlayFollowedBank(int nodes, bool is_strict, uint64_t seed) {
  SCOPED_TRACE(testing::Message() << nodes << " nodes, seed " << seed);
  WorldOptions options = FollowedRing::Options(nodes, seed);
  if (is_strict) options.strict = {1, 1};
  FollowedRing followed(options);
  World& world = followed.ring.world;
  Random random(seed);
  const uint32_t bank = is_strict ? 1 : 0;
  const auto any = [&random](uint64_t count) { return std::to_string(random.Below(count)); };
  followed.meanwhile = [&] {
    const auto node = static_cast<int>(random.Below(static_cast<uint64_t>(nodes)));
    if (!world.IsUp(node) || random.Below(12) != 0) return;
    const std::vector<std::vector<std::string>> transfer = {{"decr", "@" + any(40)},
                                                            {"incr", "@" + any(40)}};
    const std::string key = "key" + any(200);
    const uint64_t choice = random.Below(5);
    ProgramOperation program =
        choice == 0   ? MakeProgram({0, key}, {"set", key, any(1000)})
        : choice == 1 ? MakeProgram({0, key}, {"del", key})
        : choice == 2
            ? MakeProgram({0, "set"}, {random.Below(2) == 0 ? "sadd" : "srem", "set", any(2000)})
        : is_strict ? MakeTransaction({bank, "@0"}, transfer)
                    : MakeAcross(bank, transfer);
    followed.ring.Begin(node, {0, std::move(program)});
  };
  std::vector<std::string> members = {"sadd", "set"};
  for (int member = 0; member < 1500; ++member) members.push_back(std::to_string(member));
  followed.Run(0, members);
  followed.Begin();
  std::optional<int> down;
  int steps = 0;
  for (int round = 0; round < 40; ++round) {
    const auto victim = static_cast<int>(random.Below(static_cast<uint64_t>(nodes)));
    // The fault may come within the step.
    const int64_t at_us = world.now_us() + static_cast<int64_t>(random.Below(320'000));
    if (round % 10 == 2) {
      down = victim;
      world.Call(at_us, [&world, victim] { world.Crash(victim, Loss::kNothing); });
    } else if (round % 10 == 6) {
      world.Start(*std::exchange(down, std::nullopt));
    } else if (round == 19) {
      world.Start(nodes);
    } else if (round == 29) {
      world.Pause(victim, at_us + 1'500'000);
    }
    for (int ms = 0; ms < 300; ++ms) {
      followed.meanwhile();
      followed.ring.Run(1);
    }
    followed.asked = (down.value_or(victim) + 1) % nodes;
    const std::optional<StepAnswer> step = followed.Read();
    // A follower may die before it has stored a step.
    if (!step || random.Below(5) == 0) continue;
    ASSERT_NO_FATAL_FAILURE(followed.Store(*step));
    ++steps;
    int64_t sum = 0;
    for (const auto& [key, texts] : followed.keys)
      sum += key.second.starts_with('@') ? std::stoll(*texts.begin()) : 0;
    ASSERT_EQ(sum, 0) << "in round " << round;
  }
  EXPECT_GT(steps, 10);
  followed.meanwhile = [] {};
  followed.ring.Run(10'000);
  followed.Step(true);
  EXPECT_GT(followed.keys.size(), 60U);
  EXPECT_EQ(followed.keys, followed.Snapshot().value());
}

TEST(StreamOfChanges, TearsNoTransferUnderFaults) {
  const char* const wanted = std::getenv("CARTWHEEL_CHANGES_SEEDS");
  for (int seed = 1; seed <= (wanted != nullptr ? std::stoi(wanted) : 2); ++seed) {
    for (const auto& [nodes, is_strict] : {std::pair(3, false), {5, false}, {3, true}})
      PlayFollowedBank(nodes, is_strict, static_cast<uint64_t>(seed));
  }
}

TEST(StreamOfChanges, SendsOnlyWhatHasChangedAfterANodesDeath) {
  FollowedRing followed(FollowedRing::Options(3));
  followed.Fill(600);
  followed.Begin();
  for (int key = 0; key < 10; ++key) followed.Run(0, {"del", "key" + std::to_string(key)});
  followed.ring.world.Crash(1, Loss::kNothing);
  followed.Step();
  EXPECT_EQ(followed.keys.size(), 590U);
  EXPECT_LT(followed.bytes, 500U);
}

TEST(StreamOfChanges, HasTheDeletionsOfNineMinutesAfterARestartOfAllNodes) {
  for (const int nodes : {1, 3}) {
    FollowedRing followed(FollowedRing::Options(nodes));
    followed.Fill(20);
    followed.Begin();
    followed.Run(0, {"del", "key0"});
    for (const int minutes : {4, 5}) {
      followed.ring.Run(int64_t{minutes} * 60'000);
      for (int node = 0; node < nodes; ++node) followed.ring.world.Crash(node, Loss::kNothing);
      for (int node = 0; node < nodes; ++node) followed.ring.world.Start(node);
      followed.ring.Run(3000);
      followed.Run(0, {"del", "key" + std::to_string(minutes)});
    }
    followed.Step();
    EXPECT_EQ(followed.keys.size(), 17U);
  }
}

TEST(StreamOfChanges, NeedsANewSnapshotAfterALongAbsence) {
  FollowedRing followed(FollowedRing::Options(1));
  followed.Fill(2);
  followed.Begin();
  followed.Run(0, {"del", "key0"});
  followed.ring.Run(720'000);
  EXPECT_EQ(followed.ring.world.node(0).status().counters().tombstones_dropped, 1U);
  EXPECT_NE(followed.Read().value().why_lost, "");
}

TEST(StreamOfChanges, NeedsANewSnapshotIfItsOnlyNodeHasLostWrites) {
  FollowedRing followed(FollowedRing::Options(1));
  followed.Begin();
  followed.ring.Set(0, "key", "lost");
  followed.Step();
  followed.ring.world.Crash(0, Loss::kTail);
  followed.ring.world.Start(0);
  followed.ring.Run(3000);
  EXPECT_NE(followed.Read().value().why_lost, "");
}

TEST(StreamOfChanges, HasTheFlushOfAStrictDatabaseWhoseHomeHasDied) {
  WorldOptions options = FollowedRing::Options(3);
  options.strict = {1, 1};
  for (const int victim : {0, 1, 2}) {
    FollowedRing followed(options);
    followed.asked = (victim + 1) % 3;
    followed.Run(1, {"set", "old", "value"});
    followed.Begin();
    followed.ring.Ask(followed.asked, {0, FlushOperation{1}});
    followed.Run(1, {"set", "new", "value"});
    followed.ring.world.Crash(victim, Loss::kNothing);
    followed.Step();
    EXPECT_EQ(followed.keys, (FollowedKeys{{{1, "new"}, {"value"}}}));
  }
}

TEST(StreamOfChanges, HasNoPartOfAFlushBeforeTheFlush) {
  for (int delay_ms = 0; delay_ms < 24; delay_ms += 2) {
    FollowedRing followed(FollowedRing::Options(3));
    followed.Begin();
    followed.Fill(300);
    int waited_ms = 0;
    followed.meanwhile = [&] {
      if (waited_ms++ == delay_ms) followed.ring.Begin(1, {0, FlushOperation{}});
      if (waited_ms > delay_ms)
        followed.ring.Begin(2, {0, MakeProgram({0, "late"}, {"incr", "late"})});
    };
    followed.Step();
    const size_t count = followed.keys.size() - followed.keys.count({0, "late"});
    EXPECT_TRUE(count == 0 || count == 300) << count << " keys at " << delay_ms << " ms";
    while (waited_ms <= delay_ms) followed.Step();
    followed.meanwhile = [] {};
    followed.ring.Run(2000);
    followed.Step();
    EXPECT_EQ(followed.keys, followed.Snapshot().value());
  }
}

}  // namespace
}  // namespace cartwheel::sim
