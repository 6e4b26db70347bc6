// A cell must do exactly what an Object does.
#include "storage/cell.h"

#include <gtest/gtest.h>

#include <string>
#include <utility>
#include <vector>

#include "base/random.h"
#include "storage/shown.h"
#include "storage/sibling_copy.h"
#include "tests/unit/storage/random_objects.h"

namespace cartwheel {
namespace {

constexpr Position kCellPlace = {7, 8, 9};

std::string EncodedForCell(const Object& object) {
  std::string bytes;
  EncodeObject(object, &bytes);
  return bytes;
}

// A tombstone, a text, a plain number or a counted one, by one of so many actors.
Sibling NextOfCell(const Object& old, uint64_t actors, Random* random) {
  const Actor actor{1 + random->Below(actors / 2), 1 + random->Below(2)};
  Sibling next{.dot = {actor, old.context.HighestCounter(actor) + 1},
               .time = old.LatestTime() + 1,
               .operation = random->Next() | 1,
               .bytes = {}};
  const uint64_t form = random->Below(6);
  if (form == 0) {
    next.kind = Kind::kTombstone;
    return next;
  }
  if (random->Chance(1, 2)) next.expires_at_ms = static_cast<int64_t>(random->Below(300));
  next.bytes = form == 1 ? std::string(random->Below(300), 'v') : std::to_string(random->Below(99));
  if (form < 3) return next;
  if (!old.siblings.empty()) next.counter = CounterOf(old.siblings[0]);
  if (!next.counter) next.counter = NewCounter(old, {});
  next.counter->Add(next.dot, 1 + static_cast<Amount>(random->Below(1000)));
  return next;
}

Object Overwritten(Object object, const Sibling& next) {
  PutInto(&object, CausalContext(object.context), next);
  return object;
}

void ExpectCellShows(const Cell& cell, const Object& object, const View& view) {
  EXPECT_EQ(cell.VersionHash(kCellPlace), VersionHash(kCellPlace, object));
  EXPECT_EQ(cell.NewCounter(view), NewCounter(object, view));
  std::vector<SiblingCopy> copies;
  if (cell.LiveAt(view)) copies.push_back(cell.Copy());
  EXPECT_EQ(copies, CopiesOf(object, view));
}

TEST(Cell, RandomWritesGiveTheBytesAndTheHashOfAnObject) {
  for (uint64_t seed = 1; seed <= 100 && !HasFailure(); ++seed) {
    SCOPED_TRACE(seed);
    Random random(seed);
    Object object;
    std::string stored;
    Cell cell;
    EXPECT_EQ(cell.NewCounter({5, 6}), NewCounter(object, {5, 6}));
    for (int write = 0; write < 60; ++write) {
      const Sibling next = NextOfCell(object, seed % 2 == 0 ? 2 : Cell::kMostActors, &random);
      object = Overwritten(std::move(object), next);
      const SiblingCopy version{next.expires_at_ms, next.bytes};
      cell.Replace(next.dot, next.time, next.operation,
                   next.kind == Kind::kValue ? &version : nullptr);
      EXPECT_EQ(cell.VersionHash(kCellPlace), VersionHash(kCellPlace, object));
      stored.clear();
      Writer out(&stored);
      cell.Encode(next.counter ? &*next.counter : nullptr, &out);
      out.Flush();
      ASSERT_EQ(stored, EncodedForCell(object));
      ASSERT_TRUE(cell.ReadChecked(stored));
      ExpectCellShows(cell, object, {static_cast<int64_t>(random.Below(300)), random.Below(70)});
    }
  }
}

TEST(Cell, TheActorBeyondItsBoundGivesAnObject) {
  Object object;
  std::string stored;
  Cell cell;
  for (uint64_t birth = Cell::kMostActors + 1; birth > 0; --birth) {
    const Sibling next{
        .dot = {{1, birth}, 1}, .time = 100 - birth, .operation = birth, .bytes = {}};
    object = Overwritten(std::move(object), next);
    const SiblingCopy version;
    cell.Replace(next.dot, next.time, next.operation, &version);
    EXPECT_EQ(cell.VersionHash(kCellPlace), VersionHash(kCellPlace, object));
    stored.clear();
    Writer out(&stored);
    cell.Encode(nullptr, &out);
    out.Flush();
    ASSERT_EQ(stored, EncodedForCell(object));
    ASSERT_EQ(cell.Read(stored), birth > 1);
  }
}

TEST(Cell, SupersedesOnlyIfTheMergeIsTheCell) {
  Random random(1);
  int superseded = 0;
  for (int round = 0; round < 100; ++round) {
    // Each actor writes over its own last version, or over a later one. So no dot repeats.
    std::vector<Object> versions(1);
    CausalContext minted;
    while (versions.size() < 12) {
      const Object old = versions[random.Below(versions.size())];
      const Sibling next = NextOfCell(old, 8, &random);
      if (minted.Contains(next.dot)) {
        versions.push_back(old);
        continue;
      }
      minted.Add(next.dot);
      versions.push_back(Overwritten(old, next));
    }
    for (const Object& next : versions) {
      for (const Object& old : versions) {
        const std::string next_bytes = EncodedForCell(next);
        const std::string old_bytes = EncodedForCell(old);
        Cell next_cell;
        Cell old_cell;
        if (!next_cell.Read(next_bytes) || !old_cell.Read(old_bytes)) continue;
        ASSERT_TRUE(next_cell.Supersedes(Cell()));
        const bool supersedes = next_cell.Supersedes(old_cell);
        ASSERT_EQ(supersedes, next != old && Merged(old, next) == next);
        superseded += supersedes ? 1 : 0;
      }
    }
  }
  EXPECT_GT(superseded, 100);
}

void ExpectNoMoreThanDecodeObject(const std::string& bytes, int* accepted) {
  Cell cell;
  if (!cell.ReadChecked(bytes)) return;
  ++*accepted;
  const auto object = DecodeObject(bytes);
  ASSERT_TRUE(object) << testing::PrintToString(bytes);
  ExpectCellShows(cell, *object, {100, 10});
}

TEST(Cell, AcceptsNoBytesThatAnObjectRefuses) {
  Random random(1);
  int accepted = 0;
  Object object;
  for (int round = 0; round < 100'000 && !HasFailure(); ++round) {
    if (round % 20 == 0) object = {};
    object = Overwritten(object, NextOfCell(object, 4, &random));
    std::string bytes = EncodedForCell(object);
    const size_t at = random.Below(bytes.size());
    const auto byte = static_cast<char>(random.Chance(1, 2) ? random.Below(12) : random.Next());
    const size_t removed = random.Chance(1, 8) ? random.Below(9) : 1;
    bytes.replace(at, removed, random.Chance(1, 8) ? random.Below(9) : 1, byte);
    ExpectNoMoreThanDecodeObject(bytes, &accepted);
  }
  EXPECT_GT(accepted, 1000);
}

TEST(Cell, ReadsNoSiblingsCloudsOrRetriesWrongly) {
  int accepted = 0;
  for (uint64_t seed = 1; seed <= 50; ++seed) {
    for (const Object& object : History(seed, true).Objects(60)) {
      ExpectNoMoreThanDecodeObject(EncodedForCell(object), &accepted);
    }
  }
  EXPECT_GT(accepted, 50);
}

}  // namespace
}  // namespace cartwheel
