// Status and Result report a failed operation. Our own bugs use CHECK instead. Answers such as "not
// found" or "no quorum yet" are ordinary values.
#pragma once

#include <expected>
#include <string>
#include <utility>

namespace cartwheel {

enum class ErrorCode {
  kInvalid,     // the bytes or the arguments make no sense
  kCorrupt,     // the stored bytes have changed since their write
  kDamaged,     // one key's record was corrupt, and is set aside
  kIo,          // the operating system refused
  kFull,        // no room: disk, memory or a bound of ours
  kBadContext,  // a causal context that is damaged or of another key
  kTooMany,     // siblings-max or object-max-bytes reached
  kCollection,  // the key holds a collection, which has no single value
  kCollision,   // two keys with one position
  kBusy,        // a long program holds the slot: nothing was done
};

struct [[nodiscard]] Status {
  ErrorCode code;
  std::string message;  // one line, with the path or address it is about
};

template <typename T>
using Result = std::expected<T, Status>;

[[gnu::cold]] inline std::unexpected<Status> Error(ErrorCode code, std::string message) {
  return std::unexpected<Status>(Status{code, std::move(message)});
}

}  // namespace cartwheel
