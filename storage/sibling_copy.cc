#include "storage/sibling_copy.h"

#include <algorithm>
#include <utility>

#include "base/coding.h"
#include "storage/shown.h"

namespace cartwheel {
namespace {

constexpr size_t kLeastCopyBytes = 2;

std::unexpected<Status> Malformed() {
  return Error(ErrorCode::kInvalid, "malformed copies of siblings");
}

}  // namespace

SiblingCopy CopyOf(const Sibling& version) {
  SiblingCopy copy{version.expires_at_ms, version.bytes, CounterOf(version)};
  copy.stands_apart = version.stands_apart;
  copy.origin = version.OwnOrigin();
  if (std::exchange(copy.origin.is_orphan, false)) {
    copy.origin.dot = {};             // the next merge would make an orphan of a copy with that dot
    copy.origin.from_nothing = true;  // so it still ends with its increments
  }
  return copy;
}

std::vector<SiblingCopy> CopiesOf(const Object& object, const View& view) {
  std::vector<SiblingCopy> copies;
  for (const Sibling* const sibling : InShownOrder(object)) {
    if (IsShown(object, *sibling, view)) copies.push_back(CopyOf(*sibling));
  }
  return copies;
}

Rope EncodeCopies(std::span<const SiblingCopy> copies) {
  Rope out;
  PutVarint(out.tail(), copies.size());
  for (const SiblingCopy& copy : copies) {
    PutVarint(out.tail(), static_cast<uint64_t>(copy.expires_at_ms));
    PutVarint(out.tail(), copy.bytes.size());
    out.Append(copy.bytes);
  }
  return out;
}

Result<std::vector<SiblingCopy>> DecodeCopies(const Bytes& bytes) {
  Reader reader(bytes);
  const uint64_t count = reader.Varint();
  const uint64_t most = std::min(kMostCopies, reader.rest().size() / kLeastCopyBytes);
  if (count == 0 || count > most) return Malformed();
  std::vector<SiblingCopy> copies(static_cast<size_t>(count));
  for (SiblingCopy& copy : copies) {
    const uint64_t expires_at_ms = reader.Varint();
    if (expires_at_ms > INT64_MAX) return Malformed();
    copy.expires_at_ms = static_cast<int64_t>(expires_at_ms);
    copy.bytes = bytes.Keep(reader.Bytes());
  }
  if (!reader.done()) return Malformed();
  return copies;
}

}  // namespace cartwheel
