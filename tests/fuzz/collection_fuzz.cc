// Feeds arbitrary bytes to the decoder of collections. Accepted bytes must equal the encoder's
// output. Programs then read and change the collection, and it merges with the other accepted one.
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "base/check.h"
#include "storage/collection/collection.h"
#include "storage/collection/liveness.h"
#include "storage/collection/merge.h"
#include "storage/object.h"

using namespace cartwheel;

namespace {

constexpr ElementKind kKinds[] = {ElementKind::kHash, ElementKind::kSet, ElementKind::kSortedSet,
                                  ElementKind::kList, ElementKind::kStream};
constexpr View kView{.wall_ms = 1000, .flushed_before = 0};

void MustDecode(const Object& object) {
  std::string bytes;
  EncodeObject(object, &bytes);
  const auto again = DecodeObject(bytes);
  CHECK(again.has_value());
  CHECK(*again == object);
  Object intact;
  CHECK(DecodeIntactObject(bytes, &intact) && intact == object);
  CHECK(VersionHash({}, *again) == VersionHash({}, object));
}

// Reads everything that a program can read.
void Walk(ElementKind kind, Object object) {
  Collection collection(kind, kView, &object);
  size_t count = 0;
  for (auto at = collection.First(); !at.AtEnd(); at.Next(), ++count) {
    const std::string name(at.name());
    CHECK(collection.Get(name).has_value() && collection.Find(name).rank() == count);
  }
  CHECK(count == collection.Count());
  if (kind != ElementKind::kSortedSet) return;
  for (auto at = collection.First(Collection::Order::kScore); !at.AtEnd(); at.Next()) --count;
  CHECK(count == 0);
}

// Changes the first element, and adds one.
void Change(ElementKind kind, const Object& given) {
  Object object = given;
  Events events{.next = {{7, 7}, 1'000'000}, .time = 5, .operation = 5};
  Collection collection(kind, kView, &object, &events);
  if (collection.Count() > 0) collection.Remove(std::string(collection.First().name()));
  if (kind == ElementKind::kSet) {
    collection.Put("a new name");
  } else if (kind == ElementKind::kSortedSet) {
    collection.PutScoreSum("a new name", 7, AmountOf(7));
  } else {
    collection.PutSum("a new name", "7", AmountOf(7));
  }
  MustDecode(object);
  MustDecode(events.delta);
  Object merged = given;
  MergeInto(&merged, events.delta);
  MustDecode(merged);
}

void Merge(const Object& a, const Object& b) {
  Object merged = a;
  MergeInto(&merged, b);
  CHECK(merged.context.Covers(a.context) && merged.context.Covers(b.context));
  MustDecode(merged);
  (void)TypeOf(merged, kView);
  (void)LacksNothing(a, b);
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  if (size < 2) return 0;
  const std::string_view input(reinterpret_cast<const char*>(data), size);
  // The first two bytes say where the second object begins.
  const size_t split = 2 + (data[0] + data[1] * size_t{256}) % (size - 1);
  const std::string_view parts[] = {input.substr(2, split - 2), input.substr(split)};
  const auto first = DecodeObject(parts[0]);
  const auto second = DecodeObject(parts[1]);
  for (const auto* decoded : {&first, &second}) {
    if (!*decoded || !(*decoded)->elements) continue;
    std::string bytes;
    EncodeObject(**decoded, &bytes);
    CHECK(bytes == parts[decoded == &first ? 0 : 1]);
    for (const ElementKind kind : kKinds) {
      Walk(kind, **decoded);
      Change(kind, **decoded);
    }
  }
  if (first && second) {
    Merge(*first, *second);
    Merge(*second, *first);
  }
  return 0;
}
