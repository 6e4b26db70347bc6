// What XINFO says of a group's lag, if one side writes the stream and if several do.
#include <gtest/gtest.h>

#include <algorithm>
#include <deque>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/random.h"
#include "commands/streams/stream.h"
#include "storage/collection/events.h"
#include "tests/unit/commands/key_runner.h"

namespace cartwheel {
namespace {

// A node with its copy of the stream "s", whose group is "g".
struct LagSite {
  uint64_t node = 1;
  Object object = {};
  Object delta = {};  // of the last command

  KeyRunner Keys() const {
    KeyRunner keys({{"s", object}, {"t", {}}}, kView, {node, 1});
    keys.settings.max_value_bytes = 1 << 20;
    return keys;
  }
  std::string Run(const Words& words) {
    KeyRunner keys = Keys();
    std::string reply = keys.Run(words);
    object = keys.ObjectOf("s");
    const auto& events = keys.workspace().Find({0, "s"})->events;
    delta = events ? events->delta : Object();
    return reply;
  }
  void Add(uint64_t ms) { Run({"xadd", "s", std::to_string(ms) + "-*", "f", "v"}); }
  void AddMany(uint64_t first_ms, uint64_t count) {
    for (uint64_t i = 0; i < count; ++i) Add(first_ms + i);
  }
  // Returns how many entries the consumer gets. A count of 0 means all.
  int64_t Read(std::string_view count = "0") {
    return std::ranges::count(BulksIn(Run({"xreadgroup", "GROUP", "g", "c", "COUNT", count, "NOACK",
                                           "STREAMS", "s", ">"})),
                              "v");
  }
  void Hear(const Object& other) { MergeInto(&object, Object(other)); }

  static std::optional<int64_t> FactIn(const std::string& reply, const std::string& name) {
    const size_t at = reply.find(Bulk(name) + ":");
    if (at == std::string::npos) return std::nullopt;
    return std::stoll(reply.substr(at + Bulk(name).size() + 1));
  }
  std::optional<int64_t> Fact(const std::string& name) const {
    return FactIn(Keys().Run({"xinfo|stream", "stream", "s", "FULL", "COUNT", "1"}), name);
  }
  std::optional<int64_t> Lag() const {
    return FactIn(Keys().Run({"xinfo|groups", "groups", "s"}), "lag");
  }
  // Reads from a copy, to learn what the group would still deliver.
  testing::AssertionResult HasTrueLag() const {
    const int64_t left = LagSite(*this).Read();
    if (Lag() == left && Fact("lag") == left) return testing::AssertionSuccess();
    return testing::AssertionFailure() << "node " << node << " has " << left
                                       << " entries left, and the lag " << Lag().value_or(-1);
  }
};

// Their group has read the only entry.
std::vector<LagSite> LagSites(uint64_t count) {
  LagSite first;
  first.Add(1);
  first.Run({"xgroup|create", "create", "s", "g", "0"});
  first.Read();
  std::vector<LagSite> sites(count, first);
  for (uint64_t i = 0; i < count; ++i) sites[i].node = i + 1;
  return sites;
}

// The group has read 5 entries of this side. 3 of the other side are late, and 1 is ahead.
LagSite SiteAfterPartition() {
  auto sites = LagSites(2);
  sites[0].AddMany(20, 5);
  sites[0].Read();
  sites[1].AddMany(10, 3);
  sites[1].Add(30);
  sites[0].Hear(sites[1].object);
  return sites[0];
}

TEST(StreamLags, NoLagRemainsOnceTheLateEntriesAreRead) {
  auto sites = LagSites(2);
  LagSite& site = sites[0];
  site.AddMany(5000, 100);
  EXPECT_EQ(site.Read(), 100);
  sites[1].AddMany(10, 1814);
  site.Hear(sites[1].object);
  EXPECT_EQ(site.Lag(), 1814);
  EXPECT_EQ(site.Fact("entries-read"), 101);
  EXPECT_EQ(site.Read("14"), 14);
  EXPECT_EQ(site.Lag(), 1800);
  EXPECT_EQ(site.Read(), 1800);
  EXPECT_EQ(site.Lag(), 0);
  EXPECT_EQ(site.Fact("entries-read"), 1915);
  EXPECT_EQ(site.Fact("entries-added"), 1915);
  site.AddMany(6000, 2);
  EXPECT_EQ(site.Lag(), 2);
}

TEST(StreamLags, AnEntryThatBothSidesHaveReadCountsOnce) {
  auto sites = LagSites(2);
  sites[0].AddMany(10, 9);
  sites[1].Hear(sites[0].object);
  sites[0].Read("2");
  sites[1].Read("3");
  sites[0].Hear(sites[1].object);
  EXPECT_EQ(sites[0].Lag(), 6);
  sites[0].Read("1");
  EXPECT_EQ(sites[0].Lag(), 5);
  EXPECT_EQ(sites[0].Fact("entries-read"), 5);
}

TEST(StreamLags, EntriesThatTheOtherSideHasTrimmedAreNoLag) {
  auto sites = LagSites(2);
  sites[0].Add(20);
  sites[0].Read();
  sites[1].AddMany(10, 3);
  sites[1].Run({"xtrim", "s", "MAXLEN", "0"});
  sites[0].Hear(sites[1].object);
  sites[0].Add(21);
  EXPECT_EQ(sites[0].Lag(), 1);
}

TEST(StreamLags, AHomeThatLacksTheLastWritesOfAnEarlierOneHasTheTrueLag) {
  auto sites = LagSites(3);
  sites[0].Add(7);
  sites[1].Hear(sites[0].delta);
  sites[1].Add(11);
  sites[2].Hear(sites[1].delta);
  EXPECT_EQ(sites[2].Lag(), 1);
  EXPECT_EQ(sites[2].Read(), 1);
  sites[2].Hear(sites[0].delta);
  EXPECT_EQ(sites[2].Lag(), 1);
  EXPECT_EQ(sites[2].Read(), 1);
  EXPECT_EQ(sites[2].Lag(), 0);
}

TEST(StreamLags, ADeltaThatHasComeLateForksNoStream) {
  auto sites = LagSites(2);
  sites[0].AddMany(2, 3);
  const Object earlier = sites[0].object;
  sites[0].Run({"xdel", "s", "3-0"});
  sites[1].Hear(sites[0].delta);
  sites[1].Hear(earlier);
  sites[1].Add(9);
  EXPECT_EQ(sites[1].Lag(), std::nullopt);
}

TEST(StreamLags, HomesThatTakeTurnsShowTheEstimatesOfRedis) {
  LagSite site = LagSites(1)[0];
  const auto run = [&site](const Words& words) {
    ++site.node;
    EXPECT_FALSE(site.Run(words).starts_with('-'));
  };
  for (const char* id : {"2-0", "3-0", "4-0", "5-0"}) run({"xadd", "s", id, "f", "v"});
  EXPECT_EQ(site.Lag(), 4);
  run({"xtrim", "s", "MAXLEN", "3"});
  EXPECT_EQ(site.Lag(), 3);
  run({"xgroup|setid", "setid", "s", "g", "3-0", "ENTRIESREAD", "1"});
  EXPECT_EQ(site.Lag(), 4);
  for (const int64_t added : {50, 70, 60, 3}) {
    run({"xsetid", "s", "5-0", "ENTRIESADDED", std::to_string(added)});
    EXPECT_EQ(site.Fact("entries-added"), added);
    EXPECT_EQ(site.Lag(), added - 1);
  }
  run({"xdel", "s", "4-0"});
  EXPECT_EQ(site.Lag(), std::nullopt);
  EXPECT_EQ(site.Fact("entries-read"), 1);
}

TEST(StreamLags, EntriesThatATrimHasTakenAreNoLag) {
  LagSite site = LagSites(1)[0];
  site.AddMany(10, 100);
  site.Run({"xtrim", "s", "MAXLEN", "10"});
  do {
    ASSERT_TRUE(site.HasTrueLag());
  } while (site.Read("3") > 0);
  EXPECT_EQ(site.Fact("entries-read"), 101);
}

TEST(StreamLags, XsetidCountsNoEntryTwice) {
  auto sites = LagSites(3);
  sites[0].Add(2);
  for (const size_t i : {1, 2}) sites[i].Run({"xsetid", "s", "5-0", "ENTRIESADDED", "100"});
  sites[1].Hear(sites[2].object);
  EXPECT_EQ(sites[1].Fact("entries-added"), 100);
  sites[1].Hear(sites[0].object);
  EXPECT_EQ(sites[1].Fact("entries-added"), 101);
  EXPECT_EQ(sites[1].Lag(), 1);
}

TEST(StreamLags, ACopyHasTheTrueLag) {
  for (const bool writes_first : {false, true}) {
    LagSite site = SiteAfterPartition();
    if (writes_first) site.Read("1");
    KeyRunner keys = site.Keys();
    keys.Run({"rename", "s", "t"});
    LagSite copy{.object = keys.ObjectOf("t")};
    EXPECT_EQ(copy.Lag(), site.Lag());
    while (copy.Read("1") > 0) EXPECT_TRUE(copy.HasTrueLag());
  }
}

TEST(StreamLags, ARestoredDumpHasTheTrueLag) {
  LagSite site = SiteAfterPartition();
  site.Read("3");
  const std::string reply = site.Run({"dump", "s"});
  const size_t begin = reply.find('\n') + 1;
  LagSite restored;
  ASSERT_EQ(restored.Run({"restore", "s", "0", reply.substr(begin, reply.size() - begin - 2)}),
            kOk);
  EXPECT_EQ(restored.Lag(), 1);
}

// The value of the head, after the stream's next write.
std::string HeadAfterXadd(LagSite site) {
  site.Add(100);
  Collection elements(ElementKind::kStream, kView, &site.object);
  return std::string(elements.Get(StreamHeadName()).value_or(""));
}

TEST(StreamLags, AHeadThatIsCutShortStopsNoCommand) {
  const std::string head = HeadAfterXadd(SiteAfterPartition());
  for (size_t length = 0; length < head.size(); ++length) {
    LagSite site = SiteAfterPartition();
    Events events{.next = {{7, 1}, 1}, .time = site.object.LatestTime() + 1};
    Collection(ElementKind::kStream, kView, &site.object, &events)
        .Put(StreamHeadName(), head.substr(0, length));
    EXPECT_FALSE(site.Run({"xinfo|groups", "groups", "s"}).starts_with('-'));
    EXPECT_EQ(site.Run({"xsetid", "s", "99-0", "ENTRIESADDED", "50"}), kOk);
    EXPECT_EQ(site.Fact("entries-added"), 50);
  }
}

// One command that adds or reads. If `does_all`, it may also remove entries, or set numbers.
void RunRandomStreamCommand(Random* random, uint64_t step, bool does_all, LagSite* site) {
  const std::string id = std::to_string(2 + random->Below(step / 2 + 4)) + "-0";
  const std::string number = std::to_string(random->Below(30));
  const uint64_t dice = random->Below(does_all ? 16 : 10);
  if (dice < 6) return site->Add(2 + step / 2 + random->Below(4));
  if (dice < 10) {
    site->Read(std::to_string(random->Below(4)));
    return;
  }
  const Words commands[] = {{"xdel", "s", id},
                            {"xtrim", "s", "MAXLEN", number},
                            {"xgroup|setid", "setid", "s", "g", id, "ENTRIESREAD", number},
                            {"xsetid", "s", id, "ENTRIESADDED", number},
                            {"xreadgroup", "GROUP", "g", "d", "COUNT", "2", "STREAMS", "s", ">"},
                            {"xautoclaim", "s", "g", "c", "0", "0"}};
  site->Run(commands[dice - 10]);
}

TEST(StreamLags, TheLagIsTrueWhateverTheOrderOfDeltas) {
  for (uint64_t seed = 0; seed < 80; ++seed) {
    Random random(seed);
    auto sites = LagSites(2 + seed % 2);
    // Until a stream is forked, it has Redis's estimates for XDEL and the like.
    const bool does_all = seed % 4 >= 2;
    if (does_all) {
      LagSite forked = SiteAfterPartition();
      forked.Run({"xtrim", "s", "MAXLEN", "0"});
      forked.Run({"xsetid", "s", "1-0"});
      forked.Run({"xgroup|setid", "setid", "s", "g", "0"});
      for (LagSite& site : sites) site.object = forked.object;
    }
    std::vector<Object> deltas = {Object()};
    for (uint64_t step = 0; step < 150; ++step) {
      LagSite& site = sites[random.Below(sites.size())];
      if (random.Chance(1, 20)) {
        site.Hear(sites[random.Below(sites.size())].object);
      } else if (random.Chance(1, 2)) {
        const uint64_t back = std::min<uint64_t>(deltas.size(), random.Chance(1, 4) ? 100 : 6);
        site.Hear(deltas[deltas.size() - 1 - random.Below(back)]);
      } else {
        RunRandomStreamCommand(&random, step, does_all, &site);
        deltas.push_back(site.delta);
      }
      ASSERT_TRUE(site.HasTrueLag()) << "seed " << seed << ", step " << step;
    }
    for (LagSite& site : sites) {
      for (const Object& delta : deltas) site.Hear(delta);
      ASSERT_TRUE(site.HasTrueLag()) << "seed " << seed;
      site.Read();
      ASSERT_EQ(site.Lag(), 0) << "seed " << seed;
    }
  }
}

// Two sites add `rounds` entries each. The first `readers` of them read at the same rate.
void RunSteadySites(uint64_t per_second, size_t readers, uint64_t rounds) {
  constexpr uint64_t kDelayMs = 35;
  const uint64_t period_ms = 1000 / per_second;
  auto sites = LagSites(2);
  std::deque<std::pair<uint64_t, Object>> arriving[2];
  for (uint64_t ms = 0; ms <= rounds * period_ms + kDelayMs; ++ms) {
    for (size_t i = 0; i < 2; ++i) {
      LagSite& site = sites[i];
      for (; !arriving[i].empty() && arriving[i].front().first <= ms; arriving[i].pop_front()) {
        site.Hear(arriving[i].front().second);
        ASSERT_TRUE(site.HasTrueLag()) << ms;
      }
      if (ms >= rounds * period_ms) continue;
      if (ms % period_ms == i) {
        site.Add(2 + ms);
      } else if (ms % period_ms == 3 && i < readers) {
        site.Read("2");
      } else {
        continue;
      }
      arriving[1 - i].emplace_back(ms + kDelayMs, site.delta);
      ASSERT_TRUE(site.HasTrueLag()) << ms;
    }
  }
  for (LagSite& site : sites) {
    site.Read();
    EXPECT_EQ(site.Lag(), 0);
    EXPECT_EQ(site.Fact("entries-added"), 1 + 2 * rounds);
    EXPECT_EQ(site.Fact("entries-read"), 1 + 2 * rounds);
  }
}

TEST(StreamLags, TheLagIsTrueIfEachDeltaComesLate) {
  for (const uint64_t per_second : {1, 50, 200}) {
    for (const size_t readers : {1, 2}) {
      SCOPED_TRACE(testing::Message() << per_second << " a second, " << readers << " readers");
      RunSteadySites(per_second, readers, 200);
    }
  }
}

}  // namespace
}  // namespace cartwheel
