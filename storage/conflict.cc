#include "storage/conflict.h"

#include <algorithm>
#include <string>
#include <utility>

#include "base/coding.h"
#include "base/hash.h"
#include "storage/shown.h"

namespace cartwheel {
namespace {

// A shorter value stands for itself, because it may be a number that takes increments.
constexpr size_t kLeastBytesWithStandIn = 48;

bool IsValue(const Sibling& sibling) { return sibling.kind == Kind::kValue; }

bool HasSeveralValues(const Object& object) {
  return std::ranges::count_if(object.siblings, IsValue) > 1 &&
         (!object.elements || object.elements->size() == 0);
}

bool ShowsDifferentValues(const Object& united, const View& view) {
  const Sibling* first = nullptr;
  for (const Sibling& sibling : united.siblings) {
    if (!IsShown(united, sibling, view)) continue;
    if (first != nullptr && first->bytes.view() != sibling.bytes.view()) return true;
    if (first == nullptr) first = &sibling;
  }
  return false;
}

// The length alone tells most values apart, and costs no pass over a large one.
std::string StandInFor(const Sibling& value, const Object& object) {
  const bool has_peer = std::ranges::any_of(object.siblings, [&value](const Sibling& other) {
    return &other != &value && other.bytes.size() == value.bytes.size();
  });
  std::string bytes(1, '\0');  // no number begins so
  PutFixed64(&bytes, value.bytes.size());
  PutFixed64(&bytes, has_peer ? Hash64(value.bytes) : 0);
  return bytes;
}

}  // namespace

bool IsInConflict(const Object& object, const View& view) {
  if (!HasSeveralValues(object)) return false;
  if (!MayUnite(object)) return ShowsDifferentValues(object, view);
  Object united = object;
  UniteSiblings(&united, view);
  return ShowsDifferentValues(united, view);
}

void AddStandIns(const Object& object, Object* outline) {
  if (!HasSeveralValues(object)) return;
  for (size_t i = 0; i < object.siblings.size(); ++i) {
    const Sibling& value = object.siblings[i];
    if (!IsValue(value)) continue;
    const bool is_short = !value.bytes.empty() && value.bytes.size() < kLeastBytesWithStandIn;
    outline->siblings[i].bytes = is_short ? value.bytes : Bytes(StandInFor(value, object));
  }
}

bool ShowsConflict(std::string_view encoded, bool is_outline) {
  Object object;
  if (!DecodeIntactObject(encoded, &object)) return false;
  for (Sibling& value : object.siblings) {
    if (is_outline && IsValue(value) && value.bytes.empty()) value.bytes = ToString(value.dot);
  }
  return IsInConflict(object);
}

}  // namespace cartwheel
