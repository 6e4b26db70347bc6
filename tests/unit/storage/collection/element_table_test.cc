#include "storage/collection/element_table.h"

#include <gtest/gtest.h>

#include <iterator>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "base/random.h"

namespace cartwheel {
namespace {

using Name = std::pair<uint64_t, std::string>;
using SortedModel = std::map<Name, std::string>;

Name LabelOf(const ElementKey& key) { return {key.order, std::string(key.rest)}; }

void ExpectSame(const ElementTable& table, const SortedModel& model) {
  ASSERT_EQ(table.size(), model.size());
  auto place = table.AtRank(0);
  for (size_t rank = 0; const auto& [name, data] : model) {
    ASSERT_NE(place, table.end());
    ASSERT_EQ(place, table.AtRank(rank));
    ASSERT_EQ(table.Skip(table.AtRank(rank / 3), rank - rank / 3), place);
    ASSERT_EQ(table.RankOf(place), rank++);
    ASSERT_EQ(LabelOf(table.At(place).key), name);
    ASSERT_EQ(table.At(place).data, data);
    place = table.After(place);
  }
  ASSERT_EQ(place, table.end());
  ASSERT_EQ(table.Skip(table.AtRank(table.size() / 3), SIZE_MAX), place);
}

std::string BytesOfTable(const ElementTable& table) {
  std::string bytes;
  Writer out(&bytes);
  table.Encode(&out);
  out.Flush();
  return bytes;
}

ElementTable Decoded(const std::string& bytes) {
  ElementTable table;
  Reader reader(bytes);
  EXPECT_TRUE(table.Decode(&reader) && reader.done());
  return table;
}

// Elements of all sizes: many in a block, few, and one that is larger than a block.
std::string RandomData(Random* random) {
  const size_t most = random->Chance(1, 50) ? 100'000 : random->Chance(1, 10) ? 3000 : 40;
  return std::string(random->Below(most), static_cast<char>(random->Next()));
}

TEST(ElementTable, IsAMapWhateverIsPutAndErased) {
  for (uint64_t seed = 1; seed <= 60; ++seed) {
    Random random(seed);
    ElementTable table;
    SortedModel model;
    const uint64_t names = 1 + random.Below(400);
    for (int step = 0; step < 800; ++step) {
      // Orders collide, as hashes may.
      const uint64_t number = random.Below(names);
      const std::string rest = std::to_string(number);
      const ElementKey key{number / 3, rest};
      if (random.Below(1000) < (step < 500 ? 700U : 300U)) {
        const std::string data = RandomData(&random);
        table.Put(key, data);
        model[LabelOf(key)] = data;
      } else {
        ASSERT_EQ(table.Erase(key), model.erase(LabelOf(key)) == 1);
      }
      const auto place = table.LowerBound(key);
      const auto expected = model.lower_bound(LabelOf(key));
      ASSERT_EQ(place == table.end(), expected == model.end());
      if (place == table.end()) continue;
      ASSERT_EQ(LabelOf(table.At(place).key), expected->first);
      if (expected != model.begin()) {
        ASSERT_EQ(LabelOf(table.At(table.Before(place)).key), std::prev(expected)->first);
      }
    }
    ExpectSame(table, model);
    const std::string bytes = BytesOfTable(table);
    const ElementTable decoded = Decoded(bytes);
    ASSERT_EQ(decoded.byte_size(), table.byte_size());
    ExpectSame(decoded, model);
  }
}

// One element may fill a block, so these tables have many shelves.
void ChangeAtRandom(Random* random, ElementTable* table, SortedModel* model) {
  const uint64_t kind = random->Below(10);
  ElementKey key{random->Below(2000), "name"};
  if (kind == 0 && !model->empty()) key.order = model->rbegin()->first.first + 1;
  if (kind == 1 && !model->empty()) key.order = model->begin()->first.first;
  if (kind >= 1 && kind <= 3) {
    ASSERT_EQ(table->Erase(key), model->erase(LabelOf(key)) == 1);
    return;
  }
  const std::string data(random->Below(random->Chance(1, 3) ? 5000 : 50), 'v');
  table->Put(key, data);
  (*model)[LabelOf(key)] = data;
}

TEST(ElementTable, CopiesKeepWhatTheyHad) {
  Random random(1);
  std::vector<std::pair<ElementTable, SortedModel>> copies(1);
  for (int copy = 0; copy < 30; ++copy) {
    auto next = copies[random.Chance(1, 5) ? random.Below(copies.size()) : copies.size() - 1];
    for (int step = 0; step < 300; ++step) ChangeAtRandom(&random, &next.first, &next.second);
    copies.push_back(std::move(next));
  }
  for (const auto& [table, model] : copies) ExpectSame(table, model);
}

TEST(ElementTable, ItsChangesTurnAnyOtherTableIntoIt) {
  Random random(2);
  ElementTable table;
  SortedModel model;
  ElementTable follower;  // shares no block with the table
  for (int round = 0; round < 300; ++round) {
    const ElementTable old = round % 10 == 0 ? follower : table;
    const uint64_t steps = random.Below(30);
    for (uint64_t step = 0; step < steps; ++step) ChangeAtRandom(&random, &table, &model);
    std::string changes;
    ASSERT_TRUE(table.EncodeChanges(old, 1 + steps * 5020, &changes));
    Reader reader(changes);
    ASSERT_TRUE(follower.ApplyChanges(&reader) && reader.done());
    if (round % 30 == 29) ExpectSame(follower, model);
  }
  std::string changes;
  EXPECT_FALSE(table.EncodeChanges({}, 1000, &changes));
  EXPECT_LT(changes.size(), 7000U);
}

TEST(ElementTable, ElementsThatComeInOrderFillTheirBlocks) {
  const std::string data(50, 'v');
  for (const bool backwards : {false, true}) {
    ElementTable table;
    for (uint64_t i = 0; i < 10'000; ++i) table.Put({backwards ? 10'000 - i : i, "name"}, data);
    EXPECT_LT(table.byte_size(), 10'000 * (50 + 5 + 10) * 102 / 100);
    const std::string bytes = BytesOfTable(table);
    EXPECT_LT(bytes.size(), table.byte_size() * 102 / 100);
  }
}

TEST(ElementTable, TakesItsOwnBytes) {
  ElementTable table;
  for (uint64_t i = 0; i < 500; ++i) {
    table.Put({i * 2, "a rest that is long enough for the heap"}, std::string(20, 'v'));
    const ElementTable::Element first = table.At({});
    table.Put({i * 2 + 1, first.key.rest}, first.data);
  }
  for (uint64_t i = 0; i < 1000; ++i) {
    ASSERT_EQ(table.At(table.AtRank(i)).data, std::string(20, 'v'));
    ASSERT_EQ(table.At(table.AtRank(i)).key.rest, "a rest that is long enough for the heap");
  }
}

TEST(ElementTable, SparseBlocksJoin) {
  ElementTable table;
  for (uint64_t i = 0; i < 10'000; ++i) table.Put({i, ""}, std::string(50, 'v'));
  for (uint64_t i = 0; i < 10'000; ++i) {
    if (i % 20 != 0) table.Erase({i, ""});
  }
  EXPECT_EQ(table.size(), 500U);
  const std::string bytes = BytesOfTable(table);
  EXPECT_LE(static_cast<int>(bytes[0]), 40) << "blocks";
}

TEST(ElementTable, RefusesWhatItWouldNotWrite) {
  const auto taken = [](const std::string& block) {
    std::string bytes;
    PutVarint(&bytes, 1);
    PutBytes(&bytes, block);
    Reader reader(bytes);
    return ElementTable().Decode(&reader) && reader.done();
  };
  const auto block = [](uint64_t first, uint64_t second, char end, const std::string& elements) {
    std::string bytes("\2\0", 2);
    PutFixed64(&bytes, first);
    PutFixed64(&bytes, second);
    bytes += end;
    bytes += '\0';
    return bytes + elements;
  };
  EXPECT_TRUE(taken(block(1, 2, 2, "\1a\1b")));
  EXPECT_TRUE(taken(block(1, 1, 2, "\1a\1b")));
  EXPECT_FALSE(taken(block(2, 1, 2, "\1a\1b"))) << "unsorted";
  EXPECT_FALSE(taken(block(1, 1, 2, "\1a\1a"))) << "an element twice";
  EXPECT_FALSE(taken(block(1, 2, 5, "\1a\1b"))) << "an end behind the block";
  EXPECT_FALSE(taken(block(1, 2, 1, "\1a\1b"))) << "a rest behind its element";
  EXPECT_FALSE(taken(block(1, 2, 4, "\1a\1b"))) << "an element without bytes";
  EXPECT_FALSE(taken(std::string("\2\0", 2))) << "cut off";
  EXPECT_FALSE(taken(std::string("\0\0", 2))) << "an empty block";
  EXPECT_FALSE(taken("\1"));
  EXPECT_FALSE(taken(block(1, 2, 2, "\1a\1b" + std::string(4080, 'v')))) << "too large";
}

TEST(ElementTable, RefusesTruncatedAndUnsortedBlocks) {
  ElementTable table;
  for (uint64_t i = 0; i < 200; ++i) table.Put({i, "name"}, std::string(50, 'v'));
  const std::string bytes = BytesOfTable(table);
  for (size_t length = 0; length < bytes.size(); length += 7) {
    Reader reader(std::string_view(bytes).substr(0, length));
    EXPECT_FALSE(ElementTable().Decode(&reader));
  }
  ElementTable one;
  one.Put({7, "name"}, "v");
  const std::string block = BytesOfTable(one);
  const std::string twice = '\2' + block.substr(1) + block.substr(1);
  Reader reader(twice);
  EXPECT_FALSE(ElementTable().Decode(&reader));
}

TEST(ElementTableNear, GivesThePlaceOfASearchOrNone) {
  const auto key_of = [](size_t number) {
    return ElementKey{number / 6, std::string_view("abcdef").substr(number % 6, 1)};
  };
  ElementTable table({}, {.block_bytes = 64, .most_on_shelf = 3});
  for (size_t number = 1; number < 60; number += 2) table.Put(key_of(number), "x");
  for (size_t rank = 0; rank < table.size(); ++rank) {
    const ElementTable::Place near = table.AtRank(rank);
    for (size_t number = 0; number <= 60; ++number) {
      const auto place = table.FindNear(near, key_of(number));
      EXPECT_TRUE(!place || *place == table.Find(key_of(number))) << rank << " " << number;
      const size_t own = 2 * rank + 1;
      const bool is_near = number == own || (near.index > 0 && number < own && number + 2 >= own);
      EXPECT_TRUE(place || !is_near) << rank << " " << number;
    }
  }
}

}  // namespace
}  // namespace cartwheel
