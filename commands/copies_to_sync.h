// The first two arguments of WAITAOF, which clients and scripts send.
#pragma once

#include <cstdint>
#include <string_view>

#include "base/decimal.h"
#include "base/status.h"
#include "commands/argument_errors.h"

namespace cartwheel {

inline constexpr std::string_view kNoDiskToSync =
    "ERR WAITAOF cannot be used when numlocal is set but appendonly is disabled.";

struct CopiesToSync {
  int64_t local = 0;
  int64_t replicas = 0;
};

// An error's message is the line of the reply.
inline Result<CopiesToSync> ParseCopiesToSync(std::string_view local, std::string_view replicas) {
  const auto own = ParseInteger(local);
  if (!own) return NotAnInteger();
  if (*own != 0 && *own != 1) {
    return Error(ErrorCode::kInvalid, "ERR value is out of range, value must between 0 and 1");
  }
  const int64_t others = ParseInteger(replicas).value_or(-1);
  if (others < 0) return Error(ErrorCode::kInvalid, "ERR value is out of range, must be positive");
  return CopiesToSync{*own, others};
}

}  // namespace cartwheel
