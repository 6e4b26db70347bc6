// The only member of a ring runs commands in place. They must do what they do in a round.
#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "cluster/node/node.h"
#include "storage/memory/memory_engine.h"
#include "tests/simulation/programs.h"
#include "tests/unit/cluster/replica/fragile_engine.h"
#include "tests/unit/commands/random_edits.h"

namespace cartwheel::edits {
namespace {

using Texts = std::vector<std::string>;

class OnlyMember {
 public:
  explicit OnlyMember(StorageEngine* engine) : engine_(engine) {
    NodeOptions options;
    options.id = options.self.id = 1;
    options.bootstrap = true;
    node_ = *Node::Start(options, engine, {}, now_, &effects_);
    while (!node_->cluster().ready()) {
      now_.mono_us = node_->NextDeadline();
      node_->Step(now_, Tick{}, &effects_);
    }
  }

  Position Place(std::string_view key) const { return node_->keys().Place({0, key}); }

  // Returns the replies of the commands that have run.
  Texts InRun(const std::vector<Line>& lines) {
    CommandRun run;
    for (const Line& line : lines) {
      CommandRun::Command& command = run.commands.emplace_back();
      command.row = RowOf(line);
      command.first_word = static_cast<uint32_t>(run.words.size());
      command.words = static_cast<uint32_t>(line.size());
      run.words.insert(run.words.end(), line.begin(), line.end());
      command.keys = KeysOf(*command.row, run.WordsOf(command));
      command.at = Place(run.KeyOf(command));
    }
    Texts replies;
    const auto keep = [&replies](size_t /*index*/, ProgramOutcome* outcome) {
      replies.push_back(outcome->reply);
      return true;
    };
    EXPECT_EQ(node_->keys().PlaceOfRuns(0), RunPlace::kHere);
    const Ran ran = node_->RunHere(now_, run, keep, &effects_);
    EXPECT_EQ(ran.commands, replies.size());
    EXPECT_TRUE(engine_->Flush());
    return replies;
  }

  // A call that may wait always gets a round. Returns nothing while it waits.
  std::string InRound(const Line& line) {
    ProgramCall call;
    call.may_wait = true;
    call.commands.push_back({0, RowOf(line), {line.begin(), line.end()}});
    std::string bytes;
    EncodeCall(call, &bytes);
    const std::string& key = line[KeysOf(*RowOf(line), call.commands[0].words).first];
    ClientOp op;
    op.id = ++clients_;
    op.operation = ProgramOperation{{0, key}, std::move(bytes)};
    effects_.answers.clear();
    node_->Step(now_, std::move(op), &effects_);
    node_->EndTurn(now_, &effects_);
    EXPECT_TRUE(engine_->Flush());
    for (const Answer& answer : effects_.answers) {
      if (answer.id == clients_) return std::get<ProgramAnswer>(answer.result).outcome.reply;
    }
    return {};
  }

  // Checks the record as a peer would.
  void ExpectSound(std::string_view key) {
    const auto found = engine_->Get(Place(key)).value();
    if (!found) return;
    const auto record = ParseRecord(found->image);
    ASSERT_TRUE(record) << key;
    const auto object = DecodeObject(record->object);
    ASSERT_TRUE(object) << key;
    EXPECT_EQ(HeadOf(found->image).version_hash, VersionHash(Place(key), *object)) << key;
    EXPECT_EQ(HeadOf(found->image).has_value, HoldsValue(*object)) << key;
  }

 private:
  StorageEngine* engine_;
  Now now_{1, kNowMs};
  Effects effects_;
  std::unique_ptr<Node> node_;
  uint64_t clients_ = 0;
};

std::vector<Line> LinesOf(std::initializer_list<std::string_view> texts) {
  std::vector<Line> lines;
  for (const std::string_view text : texts) lines.push_back(Split(text));
  return lines;
}

// Some commands on one of the keys. A few of them replace it, or have another type.
std::vector<Line> SomeOnAKey(const Texts& keys, Chooser* chooser) {
  Random* const random = chooser->random();
  const std::string& key = keys[random->Below(keys.size())];
  std::vector<Line> lines = chooser->Some(key, 6);
  std::erase_if(lines, [](const Line& line) { return !MayBeInRun(*RowOf(line)); });
  const std::vector<Line> rare = {{"del", key},
                                  {"set", key, "text"},
                                  {"rename", key, key.substr(0, key.find('{')) + "{t}2"},
                                  {"mget", keys.front(), key},
                                  {"lpop", key}};
  if (random->Chance(1, 8)) lines.push_back(rare[random->Below(rare.size())]);
  if (!lines.empty() && lines.back() == rare[1]) lines.push_back({"del", key});
  lines.push_back(ReadOfAll(key));
  return lines;
}

TEST(Runner, RandomCommandsDoWhatTheyDoInRounds) {
  Texts keys = {"string{t}1", "string{t}2"};
  for (const std::string_view kind : kKeys) {
    for (const char* const number : {"{t}1", "{t}2"}) keys.push_back(std::string(kind) + number);
  }
  for (uint64_t seed = 1; seed <= 6; ++seed) {
    SCOPED_TRACE(seed);
    MemoryEngine first(MemoryOptions{.opens_from_bytes = 300});
    MemoryEngine second;
    OnlyMember in_runs(&first);
    OnlyMember in_rounds(&second);
    Chooser chooser(seed, seed % 2 == 0 ? 3 : 40);
    for (int run = 0; run < 60; ++run) {
      std::vector<Line> lines;
      while (lines.size() < 30) {
        for (Line& line : SomeOnAKey(keys, &chooser)) lines.push_back(std::move(line));
      }
      for (size_t done = 0; done < lines.size();) {
        Texts replies = in_runs.InRun({lines.data() + done, lines.data() + lines.size()});
        ASSERT_FALSE(replies.empty()) << lines[done][0];
        for (const std::string& reply : replies) {
          ASSERT_EQ(reply, in_rounds.InRound(lines[done])) << testing::PrintToString(lines[done]);
          ++done;
        }
      }
      for (const std::string& key : keys) {
        in_runs.ExpectSound(key);
        ASSERT_EQ(in_runs.InRound(ReadOfAll(key)), in_rounds.InRound(ReadOfAll(key)));
        ASSERT_EQ(in_runs.InRound({"pttl", key}), in_rounds.InRound({"pttl", key}));
      }
    }
  }
}

class RunnerStops : public testing::Test {
 protected:
  // The command before it holds, and the one behind it has not run.
  void ExpectStopAt(const Line& line) {
    EXPECT_EQ(node_.InRun({{"incr", "before"}, line, {"incr", "behind"}}), Texts{":1\r\n"});
    EXPECT_EQ(node_.InRound({"get", "before"}), "$1\r\n1\r\n");
    EXPECT_EQ(node_.InRound({"exists", "behind"}), ":0\r\n");
  }

  FragileEngine engine_;
  OnlyMember node_{&engine_};
};

TEST_F(RunnerStops, BeforeAColdKey) {
  engine_.cold.insert(node_.Place("key"));
  ExpectStopAt({"incr", "key"});
  EXPECT_EQ(engine_.cold_reads, 0U);
}

TEST_F(RunnerStops, BeforeAnUnreadableKey) {
  engine_.unreadable = node_.Place("key");
  ExpectStopAt({"incr", "key"});
}

TEST_F(RunnerStops, BeforeALargeKey) {
  ASSERT_EQ(node_.InRound({"set", "key", std::string(2 * kLargeObjectBytes, 'v')}), "+OK\r\n");
  ExpectStopAt({"get", "key"});
}

TEST_F(RunnerStops, BeforeAnAwaitedKey) {
  ASSERT_EQ(node_.InRound({"blpop", "key", "0"}), "");
  ExpectStopAt({"rpush", "key", "element"});
}

TEST_F(RunnerStops, BeforeALongCommand) {
  ExpectStopAt({"eval", "for i = 1, 1e9 do end", "1", "key"});
}

TEST_F(RunnerStops, AtAFullDisk) {
  engine_.takes_nothing = true;
  EXPECT_EQ(node_.InRun(LinesOf({"incr key"})), Texts());
  EXPECT_FALSE(engine_.Get(node_.Place("key")).value());
}

TEST(Runner, AScriptThatGivesUpLeavesNoTraceAndEarlierCommandsHold) {
  // The hash is small or lent. The last two scripts end its journal.
  for (const size_t opens_from_bytes : {size_t{1}, size_t{4096}}) {
    for (const std::string_view writes :
         {"redis.call('hset', KEYS[1], 'a', 'lost', 'c', 'lost') redis.call('hdel', KEYS[1], 'b')",
          "redis.call('hdel', KEYS[1], 'a', 'b') redis.call('sadd', KEYS[1], 'lost')",
          "redis.call('hdel', KEYS[1], 'a') redis.call('set', KEYS[1], 'lost')"}) {
      SCOPED_TRACE(writes);
      MemoryEngine engine(MemoryOptions{.opens_from_bytes = opens_from_bytes});
      OnlyMember node(&engine);
      for (const char* const line : {"hset key a first", "hset key a second"})
        node.InRun(LinesOf({line}));
      std::vector<Line> lines = LinesOf({"hset key a 1", "hset key b 2"});
      lines.push_back({"eval", std::string(writes) + " for i = 1, 1e9 do end", "1", "key"});
      EXPECT_EQ(node.InRun(lines), (Texts{":0\r\n", ":1\r\n"}));
      node.ExpectSound("key");
      EXPECT_EQ(sim::TextsOf(node.InRound({"hgetall", "key"})), (Texts{"a", "1", "b", "2"}));
    }
  }
}

}  // namespace
}  // namespace cartwheel::edits
