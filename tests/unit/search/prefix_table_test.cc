#include "cluster/search/prefix_table.h"

#include <gtest/gtest.h>

#include <set>
#include <string>
#include <vector>

#include "base/random.h"

namespace cartwheel::searching {
namespace {

TEST(PrefixTableTest, FindsWhatATestOfEachPrefixFinds) {
  Random random(1);
  const auto text = [&random] {
    std::string drawn(random.Below(5), 'a');
    for (char& byte : drawn) byte = "ab\xff"[random.Below(3)];
    return drawn;
  };
  for (size_t count = 0; count < 100; ++count) {
    std::vector<std::string> prefixes(count);
    std::vector<PrefixTable<size_t>::Row> rows(count);
    for (size_t i = 0; i < count; ++i)
      rows[i] = {static_cast<uint32_t>(random.Below(3)), prefixes[i] = text(), i};
    const PrefixTable<size_t> table(rows);
    for (uint32_t round = 0; round < 100; ++round) {
      const std::string key = text();
      std::multiset<size_t> expected;
      std::multiset<size_t> found;
      for (const auto& row : rows) {
        if (row.db == round % 4 && key.starts_with(row.prefix)) expected.insert(row.index);
      }
      table.ForEachCovering(round % 4, key, [&found](size_t index) { found.insert(index); });
      ASSERT_EQ(found, expected);
    }
  }
}

}  // namespace
}  // namespace cartwheel::searching
