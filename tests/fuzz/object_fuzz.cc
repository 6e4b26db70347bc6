// Feeds arbitrary bytes to the decoders of objects and records. Accepted bytes must equal the
// encoder's output. This must still hold after a merge with the other accepted object. A cell must
// agree with the object of the same bytes, and an edit with its delta.
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/check.h"
#include "storage/cell.h"
#include "storage/collection/edit.h"
#include "storage/object.h"
#include "storage/record.h"
#include "storage/shown.h"

using namespace cartwheel;

namespace {

void MustDecode(const Object& object) {
  std::string bytes;
  EncodeObject(object, &bytes);
  const auto again = DecodeObject(bytes);
  CHECK(again.has_value());
  CHECK(*again == object);
}

void Merge(const Object& a, const Object& b) {
  Object merged = a;
  MergeInto(&merged, b);
  CHECK(merged.context.Covers(a.context) && merged.context.Covers(b.context));
  MustDecode(merged);
  CHECK(VersionHash({}, merged) != 0);
  const size_t siblings = merged.siblings.size();
  UniteSiblings(&merged, {});
  CHECK(merged.siblings.size() <= siblings && (siblings == 0 || !merged.siblings.empty()));
}

void CheckCell(std::string_view bytes) {
  Cell cell;
  if (!cell.ReadChecked(bytes) || cell.empty()) return;
  const auto object = DecodeObject(bytes);
  CHECK(object.has_value() && object->siblings.size() == 1 && !object->elements);
  const Sibling& sibling = object->siblings[0];
  CHECK(cell.value() == std::string_view(sibling.bytes) && cell.hybrid_time() == sibling.time);
  CHECK(cell.operation() == sibling.operation && cell.expires_at_ms() == sibling.expires_at_ms);
  CHECK(cell.has_value() == (sibling.kind == Kind::kValue));
  CHECK(cell.VersionHash({}) == VersionHash({}, *object));
}

// A replica stores what it makes of an edit, in either way.
void CheckEdit(std::string_view bytes) {
  Edit edit;
  if (!edit.Decode(bytes)) return;
  CHECK(!DecodeObject(bytes).has_value());
  Merge(Object(), edit.Delta());
  Object object;
  Journal journal;
  journal.Reset(false, false);
  if (edit.Apply(&object, &journal)) MustDecode(object);
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  const std::string_view input(reinterpret_cast<const char*>(data), size);
  const auto record = ParseRecord(input);
  CHECK(record.has_value() || !RecordIntact(input));
  if (record) CHECK(record->key.size() + record->object.size() < size);

  std::vector<Replaced> replaces;
  Boxed<Counter> cuts;
  if (DecodeReplaces(input, &replaces, &cuts)) {
    std::string bytes;
    EncodeReplaces(replaces, cuts, &bytes);
    CHECK(bytes == input);
  }

  CheckEdit(input);
  if (size == 0) return 0;
  // The first byte says where the second object begins.
  const size_t split = 1 + data[0] % size;
  const std::string_view parts[] = {input.substr(1, split - 1), input.substr(split)};
  for (const std::string_view part : parts) CheckCell(part);
  const auto first = DecodeObject(parts[0]);
  const auto second = DecodeObject(parts[1]);
  for (const auto* decoded : {&first, &second}) {
    if (!*decoded) continue;
    std::string bytes;
    EncodeObject(**decoded, &bytes);
    CHECK(bytes == parts[decoded == &first ? 0 : 1]);
    Merge(**decoded, **decoded);
  }
  if (first && second) {
    Merge(*first, *second);
    Merge(*second, *first);
  }
  return 0;
}
