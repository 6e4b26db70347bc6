// Renewal: a cell (storage/cell.h) without the bytes of its value, because the version before it
// has the same. EXPIRE makes such cells. Renewals exist only in votes and in the log
// (docs/internals/runs.md).
//
//   renewal := 0xff 0xff 0xff 0xff 0x7b parent:fixed64 value_bytes:varint front
//
// It begins as an offer does (storage/collection/parts.h). `parent` is a version hash. `front` is
// the new cell up to its value. In the log it is the new record up to there.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace cartwheel {

// A shorter value costs less than the look at its parent.
inline constexpr size_t kLeastRenewedBytes = 256;

inline constexpr std::string_view kRenewalMagic = "\xff\xff\xff\xff\x7b";
inline bool IsRenewal(std::string_view bytes) { return bytes.starts_with(kRenewalMagic); }

// The value of an encoded object. Empty unless that is a cell which ends with a long value.
std::string_view RenewableValue(std::string_view object);

struct Renewal {
  uint64_t parent = 0;
  uint64_t value_bytes = 0;
  std::string_view front;

  // `whole` is a cell or its record. Returns nothing unless it has the value of the parent, which
  // is an encoded object with that hash. The results of both functions keep a view of the bytes.
  static std::optional<Renewal> Of(std::string_view whole, uint64_t hash, std::string_view parent);
  static std::optional<Renewal> Decode(std::string_view bytes);

  void Encode(std::string* out) const;
  // Appends the whole cell or record, unchecked. Returns false if the object is not the parent.
  [[nodiscard]] bool Restore(uint64_t hash, std::string_view object, std::string* out) const;
};

}  // namespace cartwheel
