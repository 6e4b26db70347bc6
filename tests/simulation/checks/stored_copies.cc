#include "tests/simulation/checks/stored_copies.h"

#include "base/check.h"
#include "storage/collection/chunks.h"
#include "storage/due.h"
#include "storage/record.h"

namespace cartwheel::sim {

std::string Comparable(const SimEngine& engine, const Position& position, Object* object) {
  std::string image;
  CHECK(engine
            .Scan(position, position,
                  [&](const Position&, ScannedRecord& met) {
                    image = met.Image().value_or(met.stored_image());
                    return true;
                  })
            .has_value());
  *object = Object();
  if (image.empty()) return image;
  const auto record = ReadIntact(image);
  if (!record) return "a damaged record";
  *object = *DecodeObject(record->object);
  Unchunk(object);
  Object plain = *object;
  for (Sibling& sibling : plain.siblings) {
    if (sibling.expires_at_ms == 0) continue;
    sibling.kind = Kind::kTombstone;
    sibling.bytes.clear();
  }
  // Equal elements may be cut into different blocks.
  const uint64_t elements = plain.elements ? plain.elements->Hash() : 0;
  plain.elements = {};
  std::string encoded;
  EncodeObject(plain, &encoded);
  return encoded + std::to_string(elements);
}

bool IsPruned(std::string_view old, std::string_view image) {
  if (old.size() <= image.size()) return false;
  const auto before = DecodeObject(ParseRecord(old)->object);
  const auto after = DecodeObject(ParseRecord(image)->object);
  return before->context.size() > kLongContext && after->context.size() < before->context.size();
}

}  // namespace cartwheel::sim
