// The changes of collections in the log (storage/collection/open_record.h). Each is the image of
// a log record at kChangePosition. A string's renewal (storage/renewal.h) lies at kRenewalPosition.
//
//   logged_change := position:18 bytes (change | renewal)
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "storage/collection/open_record.h"
#include "storage/lmdb/log/log_format.h"
#include "storage/position.h"
#include "storage/record.h"
#include "storage/renewal.h"

namespace cartwheel {

inline constexpr Position kChangePosition{kChangeSlot, 0, 0};
inline constexpr Position kRenewalPosition{kChangeSlot, 0, 1};

// Replaces `out`. Returns false if it would take more than `most` bytes.
inline bool EncodeLoggedChange(const Position& position, const OpenRecord& old,
                               const OpenRecord& next, size_t most, std::string* out) {
  out->resize(kPositionBytes);
  EncodePosition(position, out->data());
  return EncodeChange(old, next, most, out);
}

inline void EncodeLoggedChange(const Position& position, const Object& object, const Edited& edited,
                               std::string* out) {
  out->resize(kPositionBytes);
  EncodePosition(position, out->data());
  EncodeChange(object, edited, out);
}

// `old` and `next` are images. Returns false unless the next one keeps the old one's value.
inline bool EncodeLoggedRenewal(const Position& position, std::string_view old,
                                std::string_view next, std::string* out) {
  // Most other writes fail this quick test.
  constexpr size_t kTestedBytes = 16;
  if (old.size() <= kLeastRenewedBytes || !next.ends_with(old.substr(old.size() - kTestedBytes)))
    return false;
  const auto parent = ParseRecord(old);
  if (!parent || HasOutline(old) || IsPaged(old)) return false;
  const auto renewal = Renewal::Of(next, parent->version_hash, parent->object);
  if (!renewal) return false;
  out->resize(kPositionBytes);
  EncodePosition(position, out->data());
  renewal->Encode(out);
  return true;
}

struct LoggedChange {
  Position position;
  std::string_view change;
};

inline std::optional<LoggedChange> DecodeLoggedChange(std::string_view image) {
  if (image.size() < kPositionBytes) return std::nullopt;
  const Position position = DecodePosition(image.data());
  if (position.slot >= kEngineSlots) return std::nullopt;
  return LoggedChange{position, image.substr(kPositionBytes)};
}

}  // namespace cartwheel
