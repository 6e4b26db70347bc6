// SORT. The answers are those of redis-server 7.0.15.
#include <gtest/gtest.h>

#include <string>
#include <utility>
#include <vector>

#include "tests/unit/commands/key_runner.h"
#include "values/rdb/dump_writer.h"

namespace cartwheel {
namespace {

constexpr char kNoNumber[] = "-ERR One or more scores can't be converted into double\r\n";

std::string DumpedSet(const Words& members) {
  DumpWriter out(kDumpedSet);
  out.Count(members.size());
  for (const std::string_view member : members) out.String(member);
  return out.Finish();
}

std::string List(const std::vector<std::optional<std::string>>& texts) {
  std::string reply = "*" + std::to_string(texts.size()) + "\r\n";
  for (const auto& text : texts) reply += text ? Bulk(*text) : kNull;
  return reply;
}

class SortTest : public testing::Test {
 protected:
  SortTest() {
    Run({"restore", "numbers", "0", DumpedSet({"3", "1", "2", "10"})});
    Run({"restore", "s", "0", DumpedSet({"x", "y", "z"})});
    DumpWriter scores(kDumpedSortedSet);
    scores.Count(4);
    for (const auto& [name, score] :
         std::vector<std::pair<const char*, double>>{{"a", 3}, {"b", 1}, {"c", 2}, {"a2", 1}}) {
      scores.String(name);
      scores.Score(score);
    }
    Run({"restore", "z", "0", scores.Finish()});
    Run({"mset", "w_x", "3", "w_y", "1", "w_z", "2", "o_x", "ox", "e_x", "", "w_x->", "0"});
    Run({"hset", "H_x", "f", "9", "g", "gx"});
    Run({"hset", "H_y", "f", "8"});
    Run({"set", "H_z", "1"});
  }

  // Runs the command as the home does: again with the keys that it named late.
  std::string Run(const Words& words) {
    const ProgramCall call = CallOf(words);
    call.ForEachKey([&](const KeyName& key) { Add(key); });
    while (true) {
      if (const auto reply = keys_.Run(call)) return *reply;
      for (const Key& key : keys_.workspace().TakeMissing()) Add(key);
    }
  }
  void Add(const KeyName& key) {
    if (keys_.workspace().Find(key) == nullptr) keys_.workspace().Add(key, kView, {});
  }
  // SORT of a key with options.
  std::string Sort(Words words) {
    words.insert(words.begin(), "sort");
    return Run(words);
  }

  KeyRunner keys_{{}};
};

TEST_F(SortTest, NumbersAndTexts) {
  EXPECT_EQ(Sort({"numbers"}), List({"1", "2", "3", "10"}));
  EXPECT_EQ(Sort({"numbers", "desc"}), List({"10", "3", "2", "1"}));
  EXPECT_EQ(Sort({"numbers", "DESC", "asc"}), List({"1", "2", "3", "10"}));
  EXPECT_EQ(Sort({"numbers", "alpha"}), List({"1", "10", "2", "3"}));
  EXPECT_EQ(Sort({"s", "alpha", "desc"}), List({"z", "y", "x"}));
  EXPECT_EQ(Sort({"s"}), kNoNumber);
  EXPECT_EQ(Sort({"z"}), kNoNumber);
  EXPECT_EQ(Sort({"z", "alpha"}), List({"a", "a2", "b", "c"}));
  EXPECT_EQ(Sort({"nosuch"}), List({}));
}

TEST_F(SortTest, NumbersAreWhatStrtodTakes) {
  const struct {
    Words members;
    std::string reply;
  } cases[] = {
      {{"inf", "5", "-inf"}, List({"-inf", "5", "inf"})},
      {{"", " 5", "+3", "-2.5e1", "0x10"}, List({"-2.5e1", "", "+3", " 5", "0x10"})},
      {{"1.0", "1", "01"}, List({"01", "1", "1.0"})},
      {{std::string_view("5\0x", 3), "6"}, List({std::string("5\0x", 3), "6"})},
      {{"nan", "5"}, kNoNumber},
      {{"5 "}, kNoNumber},
      {{"1e400"}, kNoNumber},
  };
  for (const auto& [members, reply] : cases) {
    Run({"restore", "n", "0", DumpedSet(members), "replace"});
    EXPECT_EQ(Sort({"n"}), reply) << members[0];
  }
}

TEST_F(SortTest, Limits) {
  EXPECT_EQ(Sort({"numbers", "limit", "1", "2"}), List({"2", "3"}));
  EXPECT_EQ(Sort({"numbers", "limit", "-5", "2"}), List({"1", "2"}));
  EXPECT_EQ(Sort({"numbers", "limit", "1", "-1"}), List({"2", "3", "10"}));
  EXPECT_EQ(Sort({"numbers", "limit", "10", "2"}), List({}));
  EXPECT_EQ(Sort({"numbers", "limit", "0", "0"}), List({}));
  EXPECT_EQ(Sort({"numbers", "limit", "2", "9223372036854775807"}), List({"3", "10"}));
  EXPECT_EQ(Sort({"numbers", "limit", "0", "1", "limit", "1", "1"}), List({"2"}));
}

TEST_F(SortTest, ByWhatOtherKeysSay) {
  EXPECT_EQ(Sort({"s", "by", "w_*"}), List({"y", "z", "x"}));
  EXPECT_EQ(Sort({"s", "by", "w_*", "desc"}), List({"x", "z", "y"}));
  EXPECT_EQ(Sort({"s", "by", "w_*", "limit", "0", "1"}), List({"y"}));
  // An element without a weight weighs 0. Equal weights are sorted by name.
  EXPECT_EQ(Sort({"s", "by", "nosuch_*", "desc"}), List({"z", "y", "x"}));
  EXPECT_EQ(Sort({"s", "by", "o_*"}), kNoNumber);
  EXPECT_EQ(Sort({"s", "by", "e_*"}), List({"x", "y", "z"}));
  // A missing text sorts before an empty one.
  EXPECT_EQ(Sort({"s", "by", "e_*", "alpha"}), List({"y", "z", "x"}));
  EXPECT_EQ(Sort({"s", "by", "H_*->f"}), List({"z", "y", "x"}));
  EXPECT_EQ(Sort({"s", "by", "w_*->"}), List({"x", "y", "z"}));
}

TEST_F(SortTest, GetsWhatOtherKeysSay) {
  EXPECT_EQ(Sort({"s", "alpha", "get", "#", "get", "w_*", "get", "o_*"}),
            List({"x", "3", "ox", "y", "1", {}, "z", "2", {}}));
  EXPECT_EQ(Sort({"s", "by", "w_*", "get", "H_*->g"}), List({{}, {}, "gx"}));
  EXPECT_EQ(Sort({"s", "by", "w_*", "get", "H_*"}), List({{}, "1", {}}));
  EXPECT_EQ(Sort({"s", "alpha", "get", "w_*->"}), List({"0", {}, {}}));
  EXPECT_EQ(Sort({"s", "alpha", "get", "w_x"}), List({{}, {}, {}}));
}

TEST_F(SortTest, ASortedSetHasAnOrderOfItsOwn) {
  EXPECT_EQ(Sort({"z", "by", "nosort"}), List({"a2", "b", "c", "a"}));
  EXPECT_EQ(Sort({"z", "by", "nosort", "desc"}), List({"a", "c", "b", "a2"}));
  EXPECT_EQ(Sort({"z", "by", "nosort", "limit", "1", "2"}), List({"b", "c"}));
  EXPECT_EQ(Sort({"z", "by", "nosort", "desc", "limit", "1", "2"}), List({"c", "b"}));
  EXPECT_EQ(Sort({"z", "by", "nosort", "limit", "7", "1"}), List({}));
  EXPECT_EQ(Sort({"z", "by", "nosort", "get", "w_*", "limit", "0", "1"}), List({{}}));
}

TEST_F(SortTest, Errors) {
  const std::string syntax = ErrorLine("ERR syntax error");
  for (const Words& words : std::vector<Words>{{"s", "foo"},
                                               {"s", "by"},
                                               {"s", "get"},
                                               {"s", "store"},
                                               {"s", "limit", "1"},
                                               {"H_x", "foo"}}) {
    EXPECT_EQ(Sort(words), syntax) << words[1];
  }
  EXPECT_EQ(Run({"sort_ro", "s", "store", "x"}), syntax);
  EXPECT_EQ(Run({"sort_ro", "numbers", "by", "w_*", "get", "#"}), List({"1", "10", "2", "3"}));
  EXPECT_EQ(Sort({"s", "limit", "x", "1", "foo"}), ErrorLine(kNotAnInteger));
  EXPECT_EQ(Sort({"H_x"}), ErrorLine(kWrongType));
  EXPECT_EQ(Sort({"w_x", "store", "s"}), ErrorLine(kWrongType));
  EXPECT_EQ(Run({"exists", "s"}), Number(1));
}

TEST_F(SortTest, StoreMakesAList) {
  EXPECT_EQ(Sort({"numbers", "store", "w_x"}), Number(4));
  EXPECT_EQ(Run({"lrange", "w_x", "0", "-1"}), List({"1", "2", "3", "10"}));
  EXPECT_EQ(Sort({"w_x", "desc", "limit", "0", "2"}), List({"10", "3"}));
  EXPECT_EQ(Sort({"w_x", "by", "nosort", "limit", "1", "2"}), List({"2", "3"}));
  EXPECT_EQ(Sort({"w_x", "by", "nosort", "desc", "limit", "1", "2"}), List({"3", "2"}));
  EXPECT_EQ(Sort({"numbers", "limit", "9", "1", "store", "w_x"}), Number(0));
  EXPECT_EQ(Run({"exists", "w_x"}), Number(0));
}

}  // namespace
}  // namespace cartwheel
