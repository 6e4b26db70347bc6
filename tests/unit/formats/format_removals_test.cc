// The elements of level 3: tombstones, and expiries that name their value.
#include <gtest/gtest.h>

#include <string>

#include "storage/collection/collection.h"
#include "tests/unit/formats/frozen_values.h"
#include "tests/unit/formats/samples.h"

namespace cartwheel::frozen {
namespace {

TEST(FormatOfRemovals, AtLevel3StaysAsFrozen) {
  Samples samples(3, "removals");
  Object object;
  Events events{.next = {{kNodeA, 300}, 1}, .time = kTime, .operation = 7, .notes_removals = true};
  const auto check = [&](const char* name) {
    std::string bytes;
    EncodeObject(object, &bytes);
    samples.Check(name, bytes, [&](const std::string& frozen) {
      Object read;
      return DecodeObject(frozen, &read) && read == object;
    });
    ++events.time;
  };
  Collection hash(ElementKind::kHash, {}, &object, &events);
  hash.Put("set", "5");
  hash.PutSum("set", "7", AmountOf(2));
  hash.PutSum("counted", "3", AmountOf(3));
  hash.SetExpiry(kFarMs);
  check("first_value");
  DeleteAll(0, &object, &events);
  check("removed_fields");
  Collection scores(ElementKind::kSortedSet, {}, &object, &events);
  for (const char* member : {"left", "removed"}) scores.PutScoreSum(member, 1, AmountOf(1));
  scores.Remove("removed");
  check("next_value");
}

}  // namespace
}  // namespace cartwheel::frozen
