#include "base/sort.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <vector>

#include "base/random.h"

namespace cartwheel {
namespace {

struct Ranked {
  uint64_t rank = 0;
  size_t arrival = 0;
  bool operator==(const Ranked&) const = default;
};

TEST(Sort, GivesTheStandardsOrderAlsoAmongEqualElements) {
  Random random(1);
  for (size_t size = 0; size < 200; ++size) {
    std::vector<Ranked> given;
    given.reserve(size);
    for (size_t i = 0; i < size; ++i) given.push_back({random.Below(size / 3 + 1), i});

    std::vector<Ranked> ours = given;
    std::vector<Ranked> theirs = given;
    Sort(&ours, {}, &Ranked::rank);
    std::ranges::sort(theirs, {}, &Ranked::rank);
    ASSERT_EQ(ours, theirs) << size;

    ours = theirs = given;
    StableSort(&ours, std::greater(), &Ranked::rank);
    std::ranges::stable_sort(theirs, std::greater(), &Ranked::rank);
    ASSERT_EQ(ours, theirs) << size;
  }
}

}  // namespace
}  // namespace cartwheel
