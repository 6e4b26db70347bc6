// Tells from the reply to a replayed command whether it has had an effect. Redis passes on a write
// only if that has changed a key, but Cartwheel may answer the same words with nil or 0. Pure
// functions.
//
// A command that names its whole result is not checked. If DEL or SADD answers 0, that result is
// there already.
#pragma once

#include <cstdint>

#include "migration/command_stream.h"
#include "protocol/reply_parser.h"

namespace cartwheel {

enum class ReplayEffect : uint8_t {
  kApplied,
  kIdle,  // none here, and perhaps none at the source: modules also pass on some idle commands
  kLost,  // none here, although the source has written
};

struct EffectCheck {
  // The reply of a command without an effect.
  enum class Sign : uint8_t {
    kNone,
    kNil,         // nil, or an array without another element
    kZero,        // also a number below 1, or an array of such numbers
    kNilsAsText,  // a JSON array without a number
  };

  Sign sign = Sign::kNone;
  ReplayEffect means = ReplayEffect::kLost;

  // The reply must be no error.
  ReplayEffect Judge(const Reply& reply) const;
};

// It may change the command's options, so that the reply tells more.
EffectCheck PrepareEffectCheck(OwnedCommand* command);

}  // namespace cartwheel
