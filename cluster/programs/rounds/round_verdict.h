// RoundVerdict says what a round does next. The classes that work on a round return it, and
// RoundDriver carries it out. So none of them calls back into the driver.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "cluster/messages/messages.h"

namespace cartwheel {

struct [[nodiscard]] RoundVerdict {
  enum class Next : uint8_t {
    kGoOn,
    kWait,  // a later event continues the round
    kConfirmAgain,
    kPause,   // the same in a moment
    kRefuse,  // all its programs get `status` and `text`
  };

  static RoundVerdict GoOn() { return {Next::kGoOn}; }
  static RoundVerdict Wait() { return {Next::kWait}; }
  static RoundVerdict ConfirmAgain() { return {Next::kConfirmAgain}; }
  static RoundVerdict Pause() { return {Next::kPause}; }
  static RoundVerdict Refuse(ProgramStatus why, std::string_view message = {}) {
    return {Next::kRefuse, why, std::string(message)};
  }

  bool goes_on() const { return next == Next::kGoOn; }
  ProgramResponse Refusal() const {
    ProgramResponse refusal{
        .status = status, .needed = needed, .answered = answered, .outcome = {}};
    refusal.outcome.reply = text;
    return refusal;
  }

  Next next;
  ProgramStatus status = ProgramStatus::kFailed;
  std::string text = {};
  uint8_t needed = 0;  // these two go with kNoQuorum
  uint8_t answered = 0;
};

}  // namespace cartwheel
