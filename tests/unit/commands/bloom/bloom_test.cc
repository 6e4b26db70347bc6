#include <fmt/format.h>
#include <gtest/gtest.h>

#include <array>
#include <set>
#include <string>
#include <vector>

#include "base/random.h"
#include "commands/bloom/filter.h"
#include "commands/bloom/whole.h"
#include "tests/unit/commands/key_runner.h"

namespace cartwheel {
namespace {

struct FilterRunner : KeyRunner {
  explicit FilterRunner(const Object& object = {}) : KeyRunner({{"k", object}, {"copy", {}}}) {
    settings = {};
  }
  std::string Do(std::string_view line) { return Run(SplitAt(line, " ")); }
  void AddItems(int count) {
    for (int item = 0; item < count; ++item) Do(fmt::format("bf.add k item:{}", item));
  }
  // The bulk string at the end of the reply.
  std::string Payload(std::string_view line) {
    const std::string reply = Do(line);
    const size_t begin = reply.find('\n', reply.find('$')) + 1;
    return reply.substr(begin, reply.size() - 2 - begin);
  }
};

// The checksums are those of RedisBloom's uncompressed values, in dumps of version 10.
TEST(BloomTest, CountsAndBitsAreThoseOfRedisBloom) {
  const struct {
    std::string_view options;
    int added;
    int counted;
    int false_positives;
    std::string_view checksum;
  } cases[] = {{"0.01 100 EXPANSION 2", 1000, 995, 11, "3d2c98d1489e4ebe"},
               {"0.0001 7 EXPANSION 3", 200, 200, 6, "97be2cfd22e5a9ab"},
               {"0.05 300 NONSCALING", 300, 299, 37, "c956700c98a9fd27"}};
  for (const auto& one : cases) {
    FilterRunner run;
    ASSERT_EQ(run.Do(fmt::format("bf.reserve k {}", one.options)), kOk);
    run.AddItems(one.added);
    EXPECT_EQ(run.Do("bf.card k"), Number(one.counted));
    int found = 0;
    for (int item = 0; item < 1000; ++item) {
      found += run.Do(fmt::format("bf.exists k other:{}", item)) == Number(1) ? 1 : 0;
    }
    EXPECT_EQ(found, one.false_positives);
    const std::string dump = run.Payload("dump k");
    EXPECT_EQ(Hex(dump.substr(dump.size() - 8)), one.checksum);
    EXPECT_EQ(run.Run({"restore", "copy", "50", dump}), kOk);
    EXPECT_EQ(run.Payload("dump copy"), dump);
    EXPECT_EQ(run.Do("pttl copy"), Number(50));
  }
}

TEST(BloomTest, ChunksHaveTheFormOfRedisBloomAndLoadInAnyCut) {
  FilterRunner run;
  run.Do("bf.reserve k 0.05 300 NONSCALING");
  run.AddItems(300);
  const std::string head = run.Payload("bf.scandump k 0");
  EXPECT_EQ(Hex(head),
            "2b01000000000000010000000d00000002000000f00000000000000080070000000000002b010000000000"
            "009a9999999999a93f4af7d49edef01840050000002c0100000000000000");
  const std::string bits = run.Payload("bf.scandump k 1");
  EXPECT_EQ(run.Do("bf.scandump k 1"), "*2\r\n" + Number(241) + Bulk(bits));
  EXPECT_EQ(run.Do("bf.scandump k 241"), "*2\r\n" + Number(0) + Bulk(""));
  EXPECT_EQ(run.Run({"bf.loadchunk", "copy", "1", head}), kOk);
  EXPECT_EQ(run.Run({"bf.loadchunk", "copy", "241", bits.substr(7)}), kOk);
  EXPECT_EQ(run.Run({"bf.loadchunk", "copy", "8", bits.substr(0, 7)}), kOk);
  EXPECT_EQ(run.Do("dump copy"), run.Do("dump k"));
}

TEST(BloomTest, BadArgumentsNameTheirCauseAndWriteNothing) {
  const std::pair<std::string_view, std::string_view> cases[] = {
      {"bf.reserve k 0.1 1", "ERR item exists"},
      {"bf.reserve copy nan 1", "ERR bad error rate"},
      {"bf.reserve copy 1 1", "ERR error rate must"},
      {"bf.reserve copy 0.1 0", "ERR capacity must"},
      {"bf.reserve copy 0.1 1 EXPANSION", "ERR no expansion"},
      {"bf.reserve copy 0.1 1 EXPANSION -1", "ERR expansion must"},
      {"bf.reserve copy 0.1 1 EXPANSION 2 NONSCALING", "Nonscaling"},
      {"bf.reserve copy 1e-300 1073741824", "ERR could not create filter"},
      {"bf.insert copy NOCREATE ITEMS a", "ERR not found"},
      {"bf.insert copy CAPACITY x ITEMS a", "Bad capacity"},
      {"bf.insert copy ERROR 0.1 ITEMS", "ERR wrong number"},
      {"bf.info copy", "ERR not found"},
      {"bf.info k weight", "Invalid information"},
      {"bf.loadchunk copy 1 x", "ERR received bad data"},
      {"bf.loadchunk k 1 x", "ERR invalid offset"},
      {"bf.loadchunk k 146 xy", "ERR invalid chunk"},
      {"sadd k a", "WRONGTYPE"}};
  FilterRunner run;
  run.AddItems(1);
  for (const auto& [line, error] : cases) {
    EXPECT_EQ(run.Do(line).substr(1, error.size()), error);
    EXPECT_FALSE(run.outcome().changed) << line;
  }
  FilterRunner text(Holding("text"));
  EXPECT_EQ(text.Do("bf.add k a"), ErrorLine(kWrongType));
  EXPECT_EQ(text.Do("bf.exists k a"), Number(0));
}

TEST(BloomTest, AFilterStopsAtItsBounds) {
  FilterRunner run;
  EXPECT_EQ(run.Do("bf.insert k CAPACITY 1 NONSCALING ITEMS a a b c"),
            "*3\r\n:1\r\n:0\r\n" + ErrorLine(kFullBloomError));
  EXPECT_EQ(run.Do("bf.info k EXPANSION"), std::string("*1\r\n") + kNull);
  run.settings.max_key_bytes = 10'000;
  EXPECT_EQ(run.Do("bf.reserve copy 0.01 100000"), ErrorLine(kKeyTooLarge));
  run.Do("bf.insert copy CAPACITY 1 EXPANSION 32768 ITEMS a");
  EXPECT_TRUE(run.Do("bf.add copy b").starts_with("-ERR problem inserting"));
  EXPECT_FALSE(run.outcome().changed);
}

TEST(BloomTest, OnlyAChangeIsAnEvent) {
  FilterRunner run;
  EXPECT_EQ(run.EventsOf({"bf.madd", "k", "a", "b"}), "new k, bf.add k");
  EXPECT_EQ(run.EventsOf({"bf.add", "k", "a"}), "");
}

// Runs `write` as one program of a home, and returns its delta.
template <typename Write>
Object WriteFilter(Object* object, uint64_t node, const Write& write) {
  const Actor home{node + 1, 1};
  Events events{.next = {home, object->context.HighestCounter(home) + 1},
                .time = object->LatestTime() + 1,
                .notes_removals = true};
  Collection elements(ElementKind::kBloom, kView, object, &events);
  write(&elements);
  return std::move(events.delta);
}

BloomChain ChainFor(uint64_t capacity) {
  return {true, 2, {{BloomShape::For(capacity, 0.005).value_or(BloomShape())}}};
}

size_t CountFound(Object object, const std::vector<std::string>& items) {
  Collection elements(ElementKind::kBloom, kView, &object);
  const BloomFilter filter(&elements);
  return std::ranges::count_if(
      items, [&](const std::string& item) { return filter.Contains(BloomHash(item)); });
}

// Three homes in two sites. Deltas come late, twice or never, and so do whole copies.
TEST(BloomTest, ThreeSidesConvergeAndMissNoItem) {
  for (uint64_t seed = 1; seed <= 60; ++seed) {
    SCOPED_TRACE(seed);
    Random random(seed);
    std::array<Object, 3> sides;
    std::array<std::vector<std::string>, 3> own;
    std::vector<Object> deltas;
    uint64_t counted = 0;
    for (int step = 0; step < 60; ++step) {
      const size_t at = random.Below(3);
      if (step > 0 && random.Below(2) == 0) {
        MergeInto(&sides[at], random.Below(4) == 0 ? sides[random.Below(3)]
                                                   : deltas[random.Below(deltas.size())]);
        ASSERT_EQ(CountFound(sides[at], own[at]), own[at].size());
        continue;
      }
      deltas.push_back(WriteFilter(&sides[at], at, [&](Collection* elements) {
        BloomFilter filter(elements, static_cast<uint8_t>(at / 2));
        if (!filter.exists()) filter.Create(ChainFor(random.Below(2) == 0 ? 2 : 500));
        const BloomHash hash(own[at].emplace_back(std::to_string(step)));
        counted += filter.Add({&hash, 1}, UINT64_MAX)[0] == BloomFilter::Added::kNew ? 1 : 0;
      }));
    }
    Object merged;
    Object replayed;
    Object copy;
    for (const Object& side : sides) MergeInto(&merged, side);
    for (; !deltas.empty(); deltas.pop_back()) MergeInto(&replayed, deltas.back());
    Collection all(ElementKind::kBloom, kView, &merged);
    WriteFilter(&copy, 0, [&](Collection* empty) { CopyBloom(&all, empty); });
    const std::string dump = FilterRunner(merged).Payload("dump k");
    ASSERT_EQ(FilterRunner(replayed).Payload("dump k"), dump);
    FilterRunner restored;
    ASSERT_EQ(restored.Run({"restore", "k", "0", dump}), kOk);
    for (const Object& end : {merged, copy, restored.ObjectOf("k")}) {
      ASSERT_EQ(FilterRunner(end).Do("bf.card k"), Number(static_cast<int64_t>(counted)));
      for (const auto& items : own) ASSERT_EQ(CountFound(end, items), items.size());
    }
  }
}

// Each step adds enough bits to flush buffers. A fourth side only receives, so it lacks most
// events.
TEST(BloomTest, NoOrderOfDeltasClearsABufferedBit) {
  for (uint64_t seed = 1; seed <= 6; ++seed) {
    SCOPED_TRACE(seed);
    Random random(seed);
    std::array<Object, 4> sides;
    std::array<std::set<std::string>, 4> known;
    std::vector<std::pair<Object, std::set<std::string>>> deltas;
    WriteFilter(&sides[0], 0, [&](Collection* elements) {
      BloomFilter(elements).Create(ChainFor(seed % 2 == 0 ? 2000 : 8000));
    });
    sides.fill(Object(sides[0]));
    for (int step = 0; step < 200; ++step) {
      const size_t at = random.Below(4);
      if (at != 3 && random.Chance(1, 2)) {
        std::set<std::string> added;
        Object delta = WriteFilter(&sides[at], at, [&](Collection* elements) {
          for (uint64_t left = 1 + random.Below(12); left > 0; --left) {
            const std::string item = std::to_string(random.Next());
            if (BloomFilter(elements).Add(std::array{BloomHash(item)}, UINT64_MAX)[0] ==
                BloomFilter::Added::kNew)
              added.insert(item);
          }
        });
        known[at].insert(added.begin(), added.end());
        deltas.emplace_back(std::move(delta), std::move(added));
      } else if (const size_t from = random.Below(3); deltas.empty() || random.Chance(1, 8)) {
        MergeInto(&sides[at], Object(sides[from]));
        known[at].merge(std::set(known[from]));
      } else {
        const auto& [delta, added] =
            deltas[deltas.size() - 1 - random.Below(std::min<size_t>(deltas.size(), 8))];
        MergeInto(&sides[at], delta);
        known[at].insert(added.begin(), added.end());
      }
      if (step % 2 != 0) continue;
      ASSERT_EQ(CountFound(sides[at], {known[at].begin(), known[at].end()}), known[at].size());
    }
    Object merged;
    Object copy;
    for (const Object& side : sides) MergeInto(&merged, side);
    Collection all(ElementKind::kBloom, kView, &merged);
    WriteFilter(&copy, 0, [&](Collection* empty) { CopyBloom(&all, empty); });
    ASSERT_EQ(FilterRunner(copy).Payload("dump k"), FilterRunner(merged).Payload("dump k"));
    for (const auto& items : known)
      ASSERT_EQ(CountFound(copy, {items.begin(), items.end()}), items.size());
  }
}

size_t CountBuffers(Object object) {
  Collection elements(ElementKind::kBloom, kView, &object);
  size_t count = 0;
  for (auto at = elements.First(); !at.AtEnd(); at.Next()) count += at.hash() >> 62 == 1 ? 1 : 0;
  return count;
}

// Single adds go straight into the blocks of the plain filter, which has no room for buffers.
TEST(BloomTest, BuffersAndBatchesChangeNoReplyAndNoBit) {
  for (const auto& [options, room] : {std::pair("0.2 500 EXPANSION 3", 8000U),
                                      {"0.1 3000 NONSCALING", 8000U},
                                      {"1e-40 9000", 300'000U}}) {
    SCOPED_TRACE(options);
    Random random(1);
    FilterRunner plain;
    FilterRunner buffered;
    plain.settings.max_key_bytes = room;
    for (FilterRunner* const run : {&plain, &buffered})
      ASSERT_EQ(run->Do(fmt::format("bf.reserve k {}", options)), kOk);
    size_t most_buffers = 0;
    for (int round = 0; round < 80; ++round) {
      std::string line = "bf.madd k";
      std::string replies;
      const uint64_t count = random.Chance(1, 2) ? 1 : 1 + random.Below(150);
      for (uint64_t i = 0; i < count; ++i) {
        const std::string item = fmt::format(" {}", random.Below(4000));
        line += item;
        replies += plain.Do("bf.add k" + item);
      }
      ASSERT_EQ(buffered.Do(line), fmt::format("*{}\r\n{}", count, replies));
      most_buffers = std::max(most_buffers, CountBuffers(buffered.ObjectOf("k")));
      if (round % 8 == 0) {
        ASSERT_TRUE(buffered.Do("dump k") == plain.Do("dump k"));
      }
    }
    EXPECT_EQ(CountBuffers(plain.ObjectOf("k")), 0U);
    EXPECT_GE(most_buffers, 2U);
    EXPECT_TRUE(buffered.Do("dump k") == plain.Do("dump k"));
    EXPECT_TRUE(buffered.Do("bf.scandump k 78") == plain.Do("bf.scandump k 78"));
  }
}

TEST(BloomTest, ABufferedItemWritesAboutOneElement) {
  Object object;
  WriteFilter(&object, 0, [](Collection* empty) { BloomFilter(empty).Create(ChainFor(100'000)); });
  for (int batch = 0; batch < 200; ++batch) {
    std::vector<BloomHash> hashes;
    while (hashes.size() < 100) hashes.emplace_back(fmt::format("{} {}", batch, hashes.size()));
    WriteFilter(&object, 0,
                [&](Collection* elements) { BloomFilter(elements).Add(hashes, UINT64_MAX); });
  }
  EXPECT_LT(object.context.HighestCounter({1, 1}), 20'000U);
}

TEST(BloomTest, AFilterNearTheBoundOfAKeyTakesNoBuffers) {
  FilterRunner run;
  run.settings.max_key_bytes = 10'000;
  ASSERT_EQ(run.Do("bf.reserve k 0.01 4000"), kOk);
  run.AddItems(100);
  EXPECT_EQ(run.Do("bf.card k"), Number(100));
  EXPECT_EQ(CountBuffers(run.ObjectOf("k")), 0U);
}

TEST(BloomTest, ADelBeatsAConcurrentAddAlsoInTheNextFilter) {
  FilterRunner run;
  run.AddItems(1);
  Object other = run.ObjectOf("k");
  WriteFilter(&other, 0, [](Collection* elements) {
    BloomFilter(elements).Add(std::array{BloomHash("late")}, UINT64_MAX);
  });
  run.Do("del k");
  run.Do("bf.add k next");
  MergeInto(&other, run.ObjectOf("k"));
  EXPECT_EQ(FilterRunner(other).Do("bf.mexists k item:0 late next"), "*3\r\n:0\r\n:0\r\n:1\r\n");
}

TEST(BloomTest, ASecondSiteFillsItsOwnLayer) {
  FilterRunner run;
  run.AddItems(2);
  run.settings.site = 1;
  run.AddItems(4);
  EXPECT_EQ(run.Do("bf.info k FILTERS"), "*1\r\n:2\r\n");
  EXPECT_EQ(run.Do("bf.card k"), Number(4));
}

TEST(BloomTest, AFilterWithMalformedElementsStillTakesItems) {
  FilterRunner small;
  FilterRunner buffered;
  small.AddItems(3);
  buffered.Do("bf.reserve k 0.01 1000");
  buffered.AddItems(12);
  Random random(1);
  for (int round = 0; round < 400; ++round) {
    Object object = (round < 200 ? small : buffered).ObjectOf("k");
    WriteFilter(&object, 0, [&](Collection* elements) {
      auto at = elements->AtRandom(&random);
      std::array<std::string, 2> texts = {std::string(at.name()), std::string(at.value())};
      std::string& text = texts[random.Below(2)];
      text[random.Below(text.size())] = static_cast<char>(random.Below(256));
      if (random.Below(3) == 0) text.resize(8 + random.Below(200));
      elements->Put(texts[0], texts[1]);
    });
    FilterRunner run(object);
    run.Do("bf.add k new");
    EXPECT_EQ(run.Run({"restore", "copy", "0", run.Payload("dump k")}), kOk);
    EXPECT_EQ(run.Do("bf.exists copy new"), Number(1));
  }
}

}  // namespace
}  // namespace cartwheel
