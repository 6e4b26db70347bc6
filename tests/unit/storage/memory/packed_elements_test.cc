#include <gtest/gtest.h>

#include <string>

#include "base/random.h"
#include "storage/collection/collection.h"
#include "storage/memory/held_record.h"
#include "storage/record.h"

namespace cartwheel {
namespace {

Events EventsOfWriter(uint64_t node, const Object& object, uint64_t later) {
  const Actor actor{node, 7};
  return {.next = {actor, object.context.HighestCounter(actor) + 1},
          .time = object.LatestTime() + later};
}

void ChangeSomeElement(ElementKind kind, Random* random, Object* object) {
  Events events =
      EventsOfWriter(random->Chance(1, 100) ? 2 : 1, *object, uint64_t{1} << random->Below(40));
  Collection collection(kind, {}, object, &events);
  const std::string name(random->Below(8) * random->Below(20), 'n');
  const std::string value(random->Below(12) * random->Below(14), 'v');
  if (kind == ElementKind::kList) return collection.PushBack(value);
  if (random->Chance(1, 3) && collection.Remove(name)) return;
  if (kind == ElementKind::kHash) return collection.Put(name, value, random->Chance(1, 30) ? 9 : 0);
  kind == ElementKind::kSet ? collection.Put(name) : collection.PutScore(name, 1.5);
}

TEST(PackedElements, EveryCollectionComesBackAsItCame) {
  Random random(1);
  RecordPacker packer;
  std::string buffer;
  for (const ElementKind kind :
       {ElementKind::kHash, ElementKind::kSet, ElementKind::kSortedSet, ElementKind::kList}) {
    int packed = 0;
    for (int history = 0; history < 200; ++history) {
      Object object;
      for (int step = 0; step < 20; ++step) {
        ChangeSomeElement(kind, &random, &object);
        const std::string image = EncodeRecord({}, 0, "key", object, step % 2 == 0 ? 7 : 0);
        const HeldRecord record = packer.Pack({}, image);
        ASSERT_EQ(packer.ImageOf({}, record, &buffer), image);
        packed += record.Is(HeldRecord::kPackedElements) ? 1 : 0;
      }
    }
    EXPECT_EQ(packed > 1000, kind != ElementKind::kList) << packed;
  }
}

TEST(PackedElements, AFieldNeedsSixBytesBesideItsNameAndValue) {
  const auto bytes_with = [](int fields) {
    Object object;
    Events events = EventsOfWriter(1, object, 1);
    Collection hash(ElementKind::kHash, {}, &object, &events);
    for (int i = 0; i < fields; ++i) hash.Put("field" + std::to_string(i), "12345678");
    return RecordPacker().Pack({}, EncodeRecord({}, 0, "key", object, 7)).bytes().size();
  };
  EXPECT_LE(bytes_with(10) - bytes_with(5), 5U * (6 + 8 + 6));
}

}  // namespace
}  // namespace cartwheel
